#include "operator/cli/enforce/impact.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "operator/checks/context.h"
#include "operator/perimeter/gate/guard_plan.h"
#include "operator/rules/pod_security.h"
#include "operator/rules/purposes.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/base/text.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxNameBytes = 600, kMaxMessageBytes = 700;
constexpr std::size_t kMaxNamed = 5, kMaxWithoutNode = 50;
constexpr std::string_view kStaticPodRule = "RP-105", kNamespaceLabelRule = "RP-705";

// "Deployment acme/web" for the pods of that Deployment.
std::string WorkloadOf(const kube::Resource& resource, const Json& object) {
  const Json& metadata = ValueAt(object, {"metadata"});
  std::string kind(resource.kind), name = MemberText(metadata, "name");
  if (const Json& owners = ValueAt(metadata, {"ownerReferences"}); kind == "Pod" && owners.is_array()) {
    for (const Json& owner : owners) {
      if (ValueAt(owner, {"controller"}) != true || MemberText(owner, "kind") == "Node") continue;
      kind = MemberText(owner, "kind");
      name = MemberText(owner, "name");
    }
    // A Deployment names its ReplicaSets after itself and this label.
    const std::string suffix = "-" + TextOrEmpty(ValueAt(metadata, {"labels", "pod-template-hash"}));
    if (kind == "ReplicaSet" && suffix.size() > 1 && name.ends_with(suffix)) {
      kind = "Deployment";
      name.resize(name.size() - suffix.size());
    }
  }
  const std::string ns = MemberText(metadata, "namespace");
  return Printable(fmt::format("{} {}{}{}", kind, ns, ns.empty() ? "" : "/", name), kMaxNameBytes);
}

std::string OnNodes(const std::map<std::string, std::size_t>& pods_by_node) {
  std::size_t pods = 0;
  for (const std::size_t count : pods_by_node | std::views::values) pods += count;
  std::vector<std::string> nodes;
  for (const std::string& node : pods_by_node | std::views::keys | std::views::take(kMaxNamed)) nodes.push_back(node);
  if (nodes.size() < pods_by_node.size()) nodes.push_back(fmt::format("{} more", pods_by_node.size() - nodes.size()));
  return fmt::format("{} on {}", Counted(pods, "pod"), fmt::join(nodes, ", "));
}

// Returns the egress rules of the region's default-deny NetworkPolicy; null if it has none.
Json EnforcedEgress(const api::SovereignRegion& region) {
  const auto& rules = region.rules;
  if (rules.enforcement != api::RegionRules::Enforcement::kEnforce || !rules.network || !rules.network->egress)
    return {};
  return perimeter::NetworkPolicyOf(region, "")["spec"]["egress"];
}

std::vector<std::string> RisksOfEdit(const audit::AuditTarget& before, const audit::AuditTarget& after) {
  std::vector<std::string> risks, leaving;
  std::ranges::set_difference(before.namespaces.governed, after.namespaces.governed, std::back_inserter(leaving));
  if (!leaving.empty())
    risks.push_back(fmt::format("{} would leave the region: {}.", Counted(leaving.size(), "namespace"),
                                checks::Examples(leaving, kMaxNamed)));
  const auto mode = after.region->rules.enforcement;
  if (before.region->rules.enforcement == api::RegionRules::Enforcement::kEnforce &&
      mode != before.region->rules.enforcement)
    risks.push_back(fmt::format("The region would stop enforcing: spec.enforcement is {}.", api::NameOf(mode)));
  const Json allowed = EnforcedEgress(*before.region), allows = EnforcedEgress(*after.region);
  const auto stays = [&](const Json& rule) { return std::find(allows.begin(), allows.end(), rule) != allows.end(); };
  if (!allows.is_null() && (allowed.is_null() || !std::ranges::all_of(allowed, stays) ||
                            !std::ranges::includes(before.namespaces.governed, after.namespaces.governed)))
    risks.emplace_back("The default-deny NetworkPolicy may block traffic that flows today: check spec.network.egress.");
  return risks;
}

std::string Omitted(std::size_t all, std::size_t shown) {
  return all > shown ? fmt::format("  and {} more: --all lists them\n", all - shown) : "";
}

std::string DescribeJoined(const Impact::Edit& edit, const Page& page, std::size_t max_entries) {
  std::string text;
  for (const auto& [node, location] : edit.joined | std::views::take(static_cast<std::ptrdiff_t>(max_entries)))
    text += Wrapped("  ", Printable(fmt::format("{}: {}", node, location), kMaxMessageBytes), 4, page.width);
  return text + Omitted(edit.joined.size(), max_entries);
}

std::string DescribeLost(const Impact::Edit& edit, const Page& page, std::size_t max_entries) {
  std::string text;
  for (const auto& [node, loss] : edit.lost | std::views::take(static_cast<std::ptrdiff_t>(max_entries)))
    text += Wrapped("  ", Printable(node + ": " + loss.why, kMaxMessageBytes), 4, page.width);
  text += Omitted(edit.lost.size(), max_entries);
  if (edit.held)
    text += "  Evictions would wait until an admin confirms this mass loss, but keys would be denied there at once.\n";
  return text;
}

}  // namespace

void Impact::Add(const kube::Resource& resource, const Json& object, const std::vector<rules::Violation>& violations) {
  ++objects_;
  AddViolations(resource, object, violations);
}

void Impact::AddViolations(const kube::Resource& resource, const Json& object,
                           const std::vector<rules::Violation>& violations) {
  const bool is_pod = resource.kind == "Pod";
  if (violations.empty() || ValueAt(object, {"metadata", "deletionTimestamp"}).is_string()) return;
  const std::string workload = WorkloadOf(resource, object);
  const bool is_static = std::ranges::any_of(violations, [](const auto& one) { return one.rule == kStaticPodRule; });
  bool denied = false;
  for (const rules::Violation& violation : violations) {
    // The scheduler wrote this node name, so the pod's replacement is not denied for it.
    if (is_pod && !is_static && violation.rule == rules::kNodeNameRule) {
      const bool is_first = !outside_.contains(workload);
      if (is_first && !nodes_.inside.empty() && !FitsAnyNode(ValueAt(object, {"spec"}), nodes_.inside))
        unschedulable_.insert(workload);
      ++outside_[workload][Printable(TextOrEmpty(ValueAt(object, {"spec", "nodeName"})), kMaxNameBytes)];
      continue;
    }
    denied = true;
    const std::string field = violation.field.empty() ? "" : violation.field + ": ";
    denied_[workload].messages.try_emplace({violation.rule, violation.field},
                                           Printable(field + violation.message, kMaxMessageBytes));
  }
  if (denied && is_pod) ++denied_[workload].pods;
}

void Impact::AddFuturePod(const kube::Resource& resource, const Json& pod) {
  const Json& spec = ValueAt(pod, {"spec"});
  if (!nodes_.inside.empty() && !FitsAnyNode(spec, nodes_.inside) && FitsAnyNode(spec, nodes_.closing))
    without_node_.push_back(WorkloadOf(resource, pod));
}

void Impact::AddOnDemandPod(const OnDemandPod& pod) {
  const std::vector<std::string>& governed = target_.namespaces.governed;
  const std::string name =
      Printable(fmt::format("{} ({} of Deployment {})", pod.purpose, pod.setting, pod.controller), kMaxNameBytes);
  const audit::ObjectEvaluator evaluator(*target_.region, setup_, governed);
  // Namespaces differ only by their exceptions.
  for (const std::string& ns : governed | std::views::take(std::ssize(setup_.context.rules.exceptions) + 1)) {
    const Json object = {{"metadata", {{"namespace", ns}}},
                         {"spec", {{"containers", Json::array({{{"name", "main"}, {"image", pod.image}}})}}}};
    for (const rules::Violation& one : evaluator.Evaluate(rules::Gate::kPods, object))
      if (rules::FamilyOf(one.rule) == rules::RuleFamily::kImages)  // only its image is known
        later_[name].messages.try_emplace({one.rule, ""}, Printable(one.message, kMaxMessageBytes));
  }
}

void Impact::AddNamespace(const api::Namespace& ns) {
  if (std::ranges::count(target_.namespaces.governed, ns.meta.key.name) == 0) return;
  if (namespace_rules_.empty()) namespace_rules_ = rules::RulesOf(*target_.region, setup_.context.rules);
  const Json object = {{"metadata", {{"name", ns.meta.key.name}, {"labels", ns.labels}}}};
  const Json request = {{"operation", "CREATE"}, {"userInfo", {{"username", "someone"}}}};
  for (const rules::Violation& one : rules::Judge(namespace_rules_, target_.region->rules.language, Json::object(),
                                                  {rules::Gate::kNamespace, &object, nullptr, &request}))
    if (one.rule == kNamespaceLabelRule)
      later_[fmt::format("Namespace {}, when its labels are applied again", ns.meta.key.name)].messages.try_emplace(
          {one.rule, ""}, Printable(one.message, kMaxMessageBytes));
}

std::string Impact::DescribeDenied(const std::map<std::string, Denied>& all, const Page& page,
                                   std::size_t max_entries) {
  std::string text;
  for (const auto& [workload, denied] : all | std::views::take(static_cast<std::ptrdiff_t>(max_entries))) {
    text += Wrapped("  ", workload + (denied.pods > 1 ? " (" + Counted(denied.pods, "pod") + ")" : ""), 4, page.width);
    for (const auto& [key, message] : denied.messages)
      text += Wrapped(fmt::format("    {}  ", key.first), message, 12, page.width);
  }
  return text + Omitted(all.size(), max_entries);
}

bool Impact::Evicts() const { return target_.region->on_loss == api::SovereignRegion::OnLoss::kEvict; }

std::vector<std::string> Impact::Risks() const {
  std::vector<std::string> risks;
  if (edit_ != nullptr) risks = RisksOfEdit(edit_->before, target_);
  risks.append_range(added_risks_);
  if (setup_.qualified_nodes.empty()) risks.emplace_back("The region has no qualified node: no pod could start.");
  for (const std::string& workload : without_node_ | std::views::take(kMaxWithoutNode))
    risks.push_back(workload +
                    ": its next pods would stay Pending. Only nodes outside the region match its node selector, "
                    "affinity and tolerations.");
  if (without_node_.size() > kMaxWithoutNode)
    risks.push_back(fmt::format("The same holds for {} more.", without_node_.size() - kMaxWithoutNode));
  const auto& network = target_.region->rules.network;
  if (edit_ == nullptr && network && network->egress && !target_.namespaces.governed.empty())
    risks.push_back(fmt::format(
        "{} would get a default-deny NetworkPolicy. Traffic cannot be evaluated: check spec.network.egress, and that "
        "tenants' policies admit your ingress controller.",
        Counted(target_.namespaces.governed.size(), "namespace")));
  // Correcting such a label afterwards would enforce the namespace without this check.
  const auto mislabelled =
      edit_ == nullptr ? target_.namespaces.mislabelled : std::vector<perimeter::MislabelledNamespace>();
  for (const auto& [name, label] : mislabelled | std::views::take(kMaxNamed))
    risks.push_back(
        fmt::format("Not evaluated: namespace {} has the label rempart.dev/region={}, but no such region selects it.",
                    name, Printable(label, kMaxNameBytes)));
  if (mislabelled.size() > kMaxNamed)
    risks.push_back(fmt::format("{} more are mislabelled.", mislabelled.size() - kMaxNamed));
  if (!left_out_.empty()) risks.push_back("Not evaluated: " + Printable(left_out_, kMaxMessageBytes));
  return risks;
}

bool Impact::IsEmpty() const {
  return denied_.empty() && later_.empty() && outside_.empty() && Risks().empty() &&
         (edit_ == nullptr || edit_->lost.empty());
}

std::string Impact::Describe(const Page& page, std::size_t max_entries) const {
  const auto heading = [&](std::string_view text) { return "\n" + Painted(Ink::kStrong, text, page.color) + "\n"; };
  std::string text = fmt::format("Region {}: evaluated {} in {}, with {}.\n", target_.region->meta.key.name,
                                 Counted(objects_, "object"), Counted(target_.namespaces.governed.size(), "namespace"),
                                 Counted(setup_.qualified_nodes.size(), "qualified node"));
  if (edit_ != nullptr && !edit_->joined.empty())
    text += heading("Nodes that would join, and could get tenants' data:") + DescribeJoined(*edit_, page, max_entries);
  if (edit_ != nullptr && !edit_->lost.empty())
    text += heading("Nodes that would be lost:") + DescribeLost(*edit_, page, max_entries);
  if (!outside_.empty())
    text += heading(Evicts() ? "Would be evicted from nodes outside the region:"
                             : "Would stay outside the region (spec.hosting.onLoss.action: Cordon):");
  for (const auto& [workload, pods] : outside_ | std::views::take(static_cast<std::ptrdiff_t>(max_entries))) {
    std::string line = fmt::format("{}: {}", workload, OnNodes(pods));
    if (Evicts() && denied_.contains(workload))
      line += ". Replacements would be denied, see below";
    else if (Evicts() && workload.starts_with("Pod "))
      line += ". No controller replaces it";
    else if (Evicts() && unschedulable_.contains(workload))
      line += ". No node of the region matches its node selector, affinity and tolerations, so it would stop running";
    text += Wrapped("  ", line, 4, page.width);
  }
  text += Omitted(outside_.size(), max_entries);
  if (!denied_.empty()) text += heading("Would be denied when next created or changed:");
  text += DescribeDenied(denied_, page, max_entries);
  if (!later_.empty()) text += heading("Would be denied later:");
  text += DescribeDenied(later_, page, max_entries);

  const std::vector<std::string> risks = Risks();
  if (!risks.empty()) text += heading(edit_ == nullptr ? "Check before you switch:" : "Check before you apply it:");
  for (const std::string& risk : risks) text += Wrapped("  ", risk, 4, page.width);
  if (IsEmpty()) text += fmt::format("Nothing would be {}denied or evicted.\n", edit_ == nullptr ? "" : "newly ");

  if (target_.namespaces.governed.empty())
    text +=
        Wrapped("warning: ",
                "the region governs no namespace yet. One that joins later is enforced at once, without this check.", 2,
                page.width);
  const auto& network = target_.region->rules.network;
  if (network && !network->load_balancer_classes.empty() && !setup_.context.rules.other_balancers &&
      setup_.outside_nodes > 0)
    text += Wrapped(
        "note: ", Counted(setup_.outside_nodes, "node") + " outside the region would be excluded from load balancers.",
        2, page.width);
  return text;
}

}  // namespace rempart::cli
