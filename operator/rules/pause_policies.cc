#include "operator/rules/pause_policies.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "operator/api/gate_object.h"
#include "operator/rules/merged_rules.h"
#include "operator/rules/old_violations.h"
#include "operator/rules/policy_parts.h"

namespace rempart::rules {
namespace {

constexpr std::string_view kPausedPrefix = "paused";

// Returns "pods.rempart.dev" for "france.pods.rempart.dev".
std::string_view WithoutRegion(std::string_view name) { return name.substr(api::RegionOfGateObject(name).size() + 1); }

// Policies about nodes, about who administers the region or reaches its data, and about support access.
bool StaysInPause(std::string_view name) {
  static constexpr auto kPrefixes =
      std::to_array<std::string_view>({"node", "registration", "cordoned", "rempart", "access", "identity", "support"});
  return std::ranges::any_of(kPrefixes, [&](std::string_view one) { return WithoutRegion(name).starts_with(one); });
}

}  // namespace

void MarkPausable(Policy& policy, bool paused) {
  if (StaysInPause(policy.name)) return;
  const auto mark = [paused](Json& object, bool is_binding) {
    object["metadata"]["labels"][std::string(kPausableLabel)] = "true";
    object.merge_patch(PausePatch(is_binding, paused));
  };
  if (policy.binding["spec"]["validationActions"][0] == "Deny") mark(policy.binding, true);
  if (policy.policy["spec"].contains("paramKind") && policy.policy["spec"]["failurePolicy"] == "Fail")
    mark(policy.policy, false);
}

Json PausePatch(bool is_binding, bool paused) {
  if (is_binding) return {{"spec", {{"validationActions", Json::array({paused ? "Warn" : "Deny", "Audit"})}}}};
  return {{"spec", {{"failurePolicy", paused ? "Ignore" : "Fail"}}}};
}

std::vector<Policy> PausePoliciesOf(api::SovereignRegion region, const PolicyContext& context,
                                    const std::vector<std::string>& nodes) {
  std::vector<Policy> policies;
  if (region.rules.enforcement != api::RegionRules::Enforcement::kEnforce) return policies;
  region.rules.pod_security = PausedPodSecurity(region.rules.pod_security);
  std::vector<Rule> all = RulesOf(region, context.rules);
  for (Rule& rule : all) rule.holds = HoldsOrIsOldViolation(rule);
  const Json parameters = ParametersOf(region, nodes);
  for (const Gate gate : {Gate::kPods, Gate::kBindings, Gate::kAttachments, Gate::kNamespace}) {
    std::vector<const Rule*> kept;
    for (const Rule& rule : all)
      if (rule.gate == gate && !rule.audit_only &&
          (rule.id == "RP-101" || rule.id == "RP-102" || rule.id.starts_with("RP-7")))
        kept.push_back(&rule);
    const std::vector<Rule> merged = RulesMergedInto(gate, all, region);
    for (const Rule& rule : merged) kept.push_back(&rule);
    if (kept.empty()) continue;
    GateRequests requests = RequestsOf(gate);
    const std::string name = fmt::format("{}{}", kPausedPrefix, requests.name);
    requests.name = name;
    policies.push_back(InlinedPolicyOf(requests, kept, region, context, parameters));
  }
  return policies;
}

bool IsPausePolicy(std::string_view name) {
  return !api::RegionOfGateObject(name).empty() && WithoutRegion(name).starts_with(kPausedPrefix);
}

api::RegionRules::PodSecurity PausedPodSecurity(api::RegionRules::PodSecurity level) {
  using enum api::RegionRules::PodSecurity;
  return level == kRestricted ? kBaseline : level;
}

}  // namespace rempart::rules
