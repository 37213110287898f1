#include "operator/checks/facts/region_view.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/names.h"
#include "operator/api/sovereign_region.h"
#include "operator/rules/policies.h"
#include "src/base/json_members.h"
#include "src/kube/label_selector.h"

namespace rempart::checks {
namespace {

void FindGoverned(RegionView& view) {
  if (view.spec.meta.key.name.empty()) return;
  const auto selector = kube::LabelSelector::Of(rules::NamespaceSelectorOf(view.spec, {{}, view.operator_namespace}));
  for (const api::Namespace& ns : view.facts->namespaces)
    if (selector && selector->Matches(ns.labels)) view.governed.insert(ns.meta.key.name);
}

// All pods of the region's namespaces, whoever created them.
void CountPods(RegionView& view) {
  std::map<std::string_view, const NodeFacts*> nodes;
  for (const NodeFacts& node : view.facts->nodes) nodes.emplace(node.name, &node);
  for (const auto& [ns, by_node] : view.facts->pods) {
    if (!view.governed.contains(ns)) continue;
    TenantPods& tenant = view.tenants.emplace_back(TenantPods{.ns = ns});
    for (const auto& [node, count] : by_node) {
      const auto found = nodes.find(node);
      if (found == nodes.end()) {
        view.pods_on_unknown_nodes += count;
        continue;
      }
      const bool outside = found->second->region != view.status.name;
      (outside ? tenant.outside[node] : tenant.by_zone[found->second->zone]) += count;
      tenant.pods += count;
      if (outside) tenant.pods_outside += count;
      view.pods_by_node[node] += count;
    }
    view.pods += tenant.pods;
    view.pods_outside += tenant.pods_outside;
  }
  std::ranges::stable_partition(view.tenants, [](const TenantPods& tenant) { return tenant.pods_outside > 0; });
}

}  // namespace

bool RegionView::KnowsPlacement() const {
  return facts->lists_all_pods && facts->WasRead(api::kNodes) && facts->WasRead(api::kNamespaces) &&
         facts->WasRead(api::kPods);
}

RegionView ViewRegion(const Json& region, const Facts& facts) {
  const auto parsed = kube::ParseOnThread(region.dump());
  auto spec = parsed ? api::DecodeSovereignRegion(*parsed) : Fail(Error(parsed.error()));
  return ViewRegion(std::move(spec).value_or(api::SovereignRegion()), region, facts);
}

RegionView ViewRegion(api::SovereignRegion spec, const Json& region, const Facts& facts) {
  RegionView view{.facts = &facts, .status = ReadRegionStatus(region), .spec = std::move(spec)};
  view.operator_namespace = api::OperatorNamespace(ValueAt(region, {"status"}));
  view.nodes = view.Own(facts.nodes);
  view.airlocks = view.Own(facts.airlocks);
  for (const EvaluationFacts& one : facts.evaluations)
    if (std::ranges::count(view.airlocks, one.airlock, &AirlockFacts::name) > 0) view.evaluations.push_back(&one);
  view.exempt = {"kube-system", view.operator_namespace};
  view.exempt.insert(view.spec.rules.exempt_namespaces.begin(), view.spec.rules.exempt_namespaces.end());
  FindGoverned(view);
  CountPods(view);
  return view;
}

}  // namespace rempart::checks
