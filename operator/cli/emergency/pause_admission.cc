#include "operator/cli/emergency/pause_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/api/conditions.h"
#include "operator/cli/common/field_managers.h"
#include "operator/perimeter/audit/on_demand.h"
#include "operator/perimeter/gate/guard_plan.h"
#include "operator/rules/pause_policies.h"
#include "src/kube/list.h"

namespace rempart::cli {
namespace {

// The region's policies, or its bindings.
struct StoredPolicies {
  const kube::Resource& resource;
  bool bindings;
  std::vector<std::string> of_pause{}, to_patch{};
};

Status ReadStoredPolicies(kube::Api& api, const api::SovereignRegion& region, StoredPolicies& stored) {
  const auto add = [&](kube::View object) {
    const std::string name(object["metadata"]["name"].Str());
    if (rules::IsPausePolicy(name)) stored.of_pause.push_back(name);
    if (!object["metadata"]["labels"][rules::kPausableLabel].exists()) return;
    const bool denies = stored.bindings ? object["spec"]["validationActions"].Minified().contains("Deny")
                                        : object["spec"]["failurePolicy"].Str() == "Fail";
    if (denies == region.pause.has_value()) stored.to_patch.push_back(name);
  };
  const std::string selector = fmt::format("{}={}", api::kRegionLabel, region.meta.key.name);
  return kube::ForEachListed(api, stored.resource, {.query = "labelSelector=" + kube::Escape(selector)}, add, {});
}

Status Tolerating(ErrorKind kind, const Result<kube::Reply>& reply) {
  return reply || reply.error().kind == kind ? Status() : Fail(reply.error());
}

Status MergeInto(kube::Api& api, const kube::Resource& resource, const std::string& name, const Json& patch) {
  return Tolerating(ErrorKind::kNotFound, api.Patch(resource, {"", name}, kube::PatchType::kMerge, patch.dump(), false,
                                                    {}, {}, kPluginManagerQuery));
}

Status SyncStoredPolicies(kube::Api& api, const StoredPolicies& stored, const std::vector<rules::Policy>& wanted,
                          bool paused) {
  Status done;
  for (const auto& [name, policy, binding] : wanted)
    if (done && std::ranges::count(stored.of_pause, name) == 0)
      done = Tolerating(
          ErrorKind::kConflict,
          api.Create(stored.resource, "", (stored.bindings ? binding : policy).dump(), {}, kPluginManagerQuery));
  for (const std::string& name : stored.to_patch)
    if (done) done = MergeInto(api, stored.resource, name, rules::PausePatch(stored.bindings, paused));
  for (const std::string& name : stored.of_pause)
    if (done && !paused) done = Tolerating(ErrorKind::kNotFound, api.Delete(stored.resource, {"", name}, "{}", {}));
  return done;
}

Status SyncPodSecurity(kube::Api& api, const api::SovereignRegion& region, const rules::PolicyContext& context) {
  auto membership = audit::ReadMembership(api);
  if (!membership) return Fail(membership.error());
  api::SortByAge(membership->regions);
  Status all;  // another policy may deny the update of one namespace
  for (const auto& ns : membership->namespaces) {
    perimeter::Governor governor = perimeter::GovernorOf(ns, membership->regions, context);
    if (!governor.region || governor.region->meta.uid != region.meta.uid) continue;
    governor.paused = region.pause.has_value();
    const Json patch = perimeter::PlanGuards(ns, governor, nullptr, {}).namespace_patch;
    if (patch.is_null()) continue;
    if (Status done = MergeInto(api, api::kNamespaces, ns->meta.key.name, patch); !done && all) all = std::move(done);
  }
  return all;
}

}  // namespace

Status SyncAdmissionWithPause(kube::Api& api, const perimeter::RegionPtr& region,
                              const std::vector<std::string>& nodes) {
  const bool paused = region->pause.has_value();
  const rules::PolicyContext context{.rules = {},
                                     .own_namespace = api::OperatorNamespace(api::StatusBefore(region->status_json))};
  const auto wanted = paused ? rules::PausePoliciesOf(*region, context, nodes) : std::vector<rules::Policy>();
  StoredPolicies policies{api::kAdmissionPolicies, false}, bindings{api::kAdmissionPolicyBindings, true};
  // In this order, some policy enforces placement at every moment.
  for (StoredPolicies* stored : {paused ? &policies : &bindings, paused ? &bindings : &policies}) {
    Status done = ReadStoredPolicies(api, *region, *stored);
    if (done) done = SyncStoredPolicies(api, *stored, wanted, paused);
    if (!done) return done;
  }
  return SyncPodSecurity(api, *region, context);
}

}  // namespace rempart::cli
