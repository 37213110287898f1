#include "operator/rules/merged_rules.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "operator/api/gate_object.h"
#include "operator/rules/policy_parts.h"

namespace rempart::rules {
namespace {

struct Merge {
  Gate from, into;
};
constexpr auto kMerges = std::to_array<Merge>(
    {{Gate::kSupportPods, Gate::kPods}, {Gate::kIdentity, Gate::kPods}, {Gate::kIdentity, Gate::kAttachments}});

bool BothDeny(const Merge& merge, const api::SovereignRegion& region) {
  return std::ranges::all_of(std::array{merge.from, merge.into}, [&](Gate gate) {
    return EnforcementOfGate(RequestsOf(gate), region.rules) == api::RegionRules::Enforcement::kEnforce;
  });
}

bool Applies(const Merge& merge, const std::vector<Rule>& all, const api::SovereignRegion& region) {
  return BothDeny(merge, region) &&
         std::ranges::any_of(all, [&](const Rule& rule) { return rule.gate == merge.into && !rule.audit_only; });
}

}  // namespace

std::vector<Rule> RulesMergedInto(Gate gate, const std::vector<Rule>& all, const api::SovereignRegion& region) {
  std::vector<Rule> merged;
  for (const Merge& merge : kMerges) {
    if (merge.into != gate || !Applies(merge, all, region)) continue;
    Bool is_not_its_operation = Truth(false);
    for (const std::string_view operation : RequestsOf(gate).operations)
      if (std::ranges::count(RequestsOf(merge.from).operations, operation) == 0)
        is_not_its_operation = is_not_its_operation || Request()["operation"].AsText() == operation;
    for (const Rule& rule : all) {
      if (rule.gate != merge.from) continue;
      merged.emplace_back(rule).holds = is_not_its_operation || rule.holds;
      merged.back().merged = true;
    }
  }
  return merged;
}

void ExcludeMergedRequests(Gate gate, const std::vector<Rule>& all, const api::SovereignRegion& region,
                           Policy& policy) {
  for (const Merge& merge : kMerges) {
    if (merge.from != gate || !Applies(merge, all, region)) continue;
    for (const Json& requests : ResourceRules(RequestsOf(merge.into)))
      policy.policy["spec"]["matchConstraints"]["excludeResourceRules"].push_back(requests);
  }
}

std::vector<WriteOrder> WriteOrderOfMerges(const api::SovereignRegion& region) {
  const auto name = [&](Gate gate) { return api::GateObjectName(region.meta.key.name, RequestsOf(gate).name); };
  std::vector<WriteOrder> order;
  order.reserve(kMerges.size());
  for (const Merge& merge : kMerges)
    order.push_back(BothDeny(merge, region) ? WriteOrder{name(merge.into), name(merge.from)}
                                            : WriteOrder{name(merge.from), name(merge.into)});
  return order;
}

bool MayHaveRulesOf(std::string_view policy, const std::set<std::string>& unwritten) {
  const auto name = [&](Gate gate) {
    return api::GateObjectName(api::RegionOfGateObject(policy), RequestsOf(gate).name);
  };
  return std::ranges::any_of(
      kMerges, [&](const Merge& merge) { return policy == name(merge.into) && unwritten.contains(name(merge.from)); });
}

}  // namespace rempart::rules
