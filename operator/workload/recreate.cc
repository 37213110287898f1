#include "operator/workload/recreate.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string_view>

#include "operator/api/names.h"
#include "operator/workload/child.h"
#include "operator/workload/claims.h"
#include "src/base/json_members.h"

namespace rempart::workload {
namespace {

using api::Say;

// Claim templates' sizes by their names.
std::map<std::string, std::string> SizesOf(const Json* spec) {
  std::map<std::string, std::string> sizes;
  const Json* templates = FindNonNull(spec, "volumeClaimTemplates");
  if (!templates || !templates->is_array()) return sizes;
  for (const Json& one : *templates) {
    sizes[MemberText(FindNonNull(one, "metadata"), "name")] = StorageOf(one);
  }
  return sizes;
}

Json SelectorOf(const Json* spec) {
  const Json* selector = FindNonNull(spec, "selector");
  return selector ? *selector : Json();
}

// "data-web-0 data-web-1": the claims of a template, see StatefulSet's naming of them.
std::string ClaimsOf(const api::TenantWorkload& workload, std::string_view claim_template, std::int32_t replicas) {
  constexpr std::size_t kMaxBytes = 1'000;
  const std::int64_t first = FirstOrdinal(workload);
  std::string names;
  for (std::int32_t i = 0; i < replicas && names.size() < kMaxBytes; ++i)
    names += fmt::format("{}{}-{}-{}", names.empty() ? "" : " ", claim_template, workload.meta.key.name, first + i);
  return names;
}

std::string HowToRecreateStatefulSet(const api::TenantWorkload& workload, const RecreateSteps& steps,
                                     api::Language language) {
  const std::string &name = workload.meta.key.name, &ns = workload.meta.key.ns;
  std::string text;
  if (steps.claims_go) {
    constexpr std::string_view kRetain =
        R"({"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Retain"}}})";
    text = Say(language,
               "First keep its volume claims from being deleted with it (kubectl patch statefulset {} -n {} "
               "--type=merge -p '{}'). ",
               "D'abord, empêchez que ses volumes soient supprimés avec lui (kubectl patch statefulset {} -n {} "
               "--type=merge -p '{}'). ",
               name, ns, kRetain);
  }
  text += Say(language,
              "Delete it without its pods and volume claims (kubectl delete statefulset {} -n {} --cascade=orphan); it "
              "is recreated from the workload, and takes them over",
              "Supprimez-le sans ses pods ni ses volumes (kubectl delete statefulset {} -n {} --cascade=orphan) ; il "
              "sera recréé d'après la charge, et les reprendra",
              name, ns);
  if (steps.pods_too && !steps.rolls)
    text += Say(language, ". Its updateStrategy does not update its pods: delete them one at a time",
                ". Son updateStrategy laisse ses pods tels quels : supprimez-les l'un après l'autre");
  if (steps.pods_too && steps.rolls)
    text += Say(language,
                ". Its pods are not updated: restart them one at a time (kubectl wait statefulset/{0} -n {1} "
                "--for=create --timeout=60s && kubectl rollout restart statefulset/{0} -n {1})",
                ". Ses pods restent tels quels : redémarrez-les l'un après l'autre (kubectl wait statefulset/{0} -n "
                "{1} --for=create --timeout=60s && kubectl rollout restart statefulset/{0} -n {1})",
                name, ns);
  for (const auto& [claim_template, size] : steps.sizes) {
    const std::string claims = ClaimsOf(workload, claim_template, steps.replicas.value_or(workload.replicas));
    if (claims.empty()) continue;
    text += Say(language, ". Existing volume claims keep their size: expand them ({})",
                ". Les PVC existants gardent leur taille : agrandissez-les ({})", EnlargeCommand(ns, claims, size));
  }
  return text;
}

// Restores the template labels that the selector needs. The API server validated them, so they contain no quote.
std::string KeepTheSelector(const api::TenantWorkload& workload, const RecreateSteps& steps, api::Language language) {
  Json patch;
  patch["spec"][std::string(ChildField(workload.kind))]["selector"] = nullptr;
  const Json kept = ParseJson(steps.kept_selector).value_or(Json());
  if (const Json* labels = FindNonNull(kept, "matchLabels")) patch["spec"]["template"]["metadata"]["labels"] = *labels;
  return Say(
      language,
      "Its selector is immutable: remove spec.{0}.selector from the workload to keep the current selector and all pods "
      "(kubectl patch tenantworkload {1} -n {2} --type=merge -p '{3}'), or create a workload with another name",
      "Son sélecteur est immuable : retirez spec.{0}.selector de la charge pour garder le sélecteur actuel et tous les "
      "pods (kubectl patch tenantworkload {1} -n {2} --type=merge -p '{3}'), ou créez une charge d'un autre nom",
      ChildField(workload.kind), workload.meta.key.name, workload.meta.key.ns, CompactJson(patch));
}

}  // namespace

bool IsPlainWord(std::string_view text) {
  constexpr std::size_t kMost = 253;
  return !text.empty() && text.size() <= kMost && std::ranges::all_of(text, [](const unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '+';
  });
}

RecreateSteps CompareStatefulSets(const Json& present, const Json& wanted) {
  const Json *old_spec = FindNonNull(present, "spec"), *new_spec = FindNonNull(wanted, "spec");
  if (!old_spec || !new_spec) return {};
  const auto before = SizesOf(old_spec);
  RecreateSteps steps{
      .claims_go = MemberText(FindNonNull(old_spec, "persistentVolumeClaimRetentionPolicy"), "whenDeleted") == "Delete",
      .pods_too = MemberText(old_spec, "serviceName") != MemberText(new_spec, "serviceName"),
      .selector = SelectorOf(old_spec) != SelectorOf(new_spec)};
  if (const Json* replicas = FindNonNull(old_spec, "replicas"); replicas && replicas->is_number_integer())
    steps.replicas = replicas->get<std::int32_t>();
  const Json* strategy = FindNonNull(new_spec, "updateStrategy");
  const Json* partition = FindNonNull(FindNonNull(strategy, "rollingUpdate"), "partition");
  steps.rolls = MemberText(strategy, "type") != "OnDelete" && (!partition || *partition == 0);
  for (const auto& [name, size] : SizesOf(new_spec)) {
    const auto old = before.find(name);
    if (old == before.end()) {
      steps.pods_too = true;  // a pod that exists does not have this volume, and cannot get it
    } else if (ReadQuantity(old->second) < ReadQuantity(size) && IsPlainWord(name) && IsPlainWord(size)) {
      steps.sizes.emplace(name, size);
    }
  }
  return steps;
}

std::string HowToRecreate(const api::TenantWorkload& workload, const RecreateSteps& steps, api::Language language) {
  if (workload.kind == api::ChildKind::kStatefulSet)
    return steps.selector ? KeepTheSelector(workload, steps, language)
                          : HowToRecreateStatefulSet(workload, steps, language);
  const std::string& name = workload.meta.key.name;
  // In a Deployment or DaemonSet, only the selector is immutable.
  const bool selector_alone =
      workload.kind == api::ChildKind::kDeployment || workload.kind == api::ChildKind::kDaemonSet;
  if (selector_alone) return KeepTheSelector(workload, steps, language);
  const std::string_view plural = api::ResourceOf(workload.kind).plural;  // kubectl takes it as well as the singular
  return Say(language, "Delete it with its pods (kubectl delete {} {} -n {}); it is recreated from the workload",
             "Supprimez-le avec ses pods (kubectl delete {} {} -n {}) ; il sera recréé d'après la charge",
             plural.substr(0, plural.size() - 1), name, workload.meta.key.ns);
}

}  // namespace rempart::workload
