#include "operator/perimeter/gate/gate_plan.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>
#include "operator/rules/deletion_policies.h"
#include "operator/rules/merged_rules.h"
#include "operator/rules/parameter_copy.h"
#include "operator/rules/pause_policies.h"

namespace rempart::perimeter {
namespace {

struct Wanted {
  api::GateKind kind;
  std::string name;
  Json object;
};

std::vector<Wanted> WantedObjects(const GateObservation& observed, rules::PolicyContext context) {
  context.rules.staged_releases = observed.releases.staged;
  context.governed = observed.namespaces;
  context.merges = true;
  std::vector<Wanted> wanted;
  Json parameters =
      rules::ParametersOf(*observed.region, observed.qualified_nodes, observed.releases.released, observed.namespaces);
  rules::AddReleaseParameters(*observed.region, observed.releases, parameters);
  rules::ParameterCopy copy = rules::CopyOfParameters(*observed.region, parameters);
  context.too_long_to_copy = std::move(copy.too_long);
  // The copy first: whoever sees a value in the PerimeterParameters expects the policies to have it.
  wanted.push_back({api::GateKind::kBinding, observed.region->meta.key.name, std::move(copy.binding)});
  wanted.push_back({api::GateKind::kParameters, observed.region->meta.key.name, std::move(parameters)});
  if (observed.mutation_served) {
    for (auto& [name, policy, binding] : rules::MutationsOf(*observed.region, context)) {
      wanted.push_back({api::GateKind::kMutation, name, std::move(policy)});
      wanted.push_back({api::GateKind::kMutationBinding, name, std::move(binding)});
    }
  }
  // First, so that they are bound before the others stop denying when the region leaves Enforce.
  auto policies = rules::CordonPoliciesOf(*observed.region, context, observed.cordoned_nodes);
  std::ranges::move(rules::PoliciesOf(*observed.region, context), std::back_inserter(policies));
  std::ranges::move(rules::TemplatePoliciesOf(*observed.region, context, observed.mutation_served),
                    std::back_inserter(policies));
  std::ranges::move(rules::ReleasePoliciesOf(*observed.region, context), std::back_inserter(policies));
  if (!observed.mutation_served)
    for (const auto instead : {rules::DaemonSetPolicyOf, rules::RegistrationPolicyOf})
      if (auto policy = instead(*observed.region, context)) policies.push_back(*std::move(policy));
  for (rules::Policy& policy : policies) rules::MarkPausable(policy, observed.paused);
  if (observed.paused)
    std::ranges::move(rules::PausePoliciesOf(*observed.region, context, observed.qualified_nodes),
                      std::inserter(policies, policies.begin()));
  policies.push_back(rules::DeletionPolicyOf(*observed.region));
  if (!observed.keys_namespace.empty())
    policies.push_back(rules::KeyDeletionPolicyOf(*observed.region, observed.keys_namespace, observed.pin_secrets));
  for (auto& [name, policy, binding] : policies) wanted.push_back({api::GateKind::kPolicy, name, std::move(policy)});
  for (auto& [name, policy, binding] : policies) wanted.push_back({api::GateKind::kBinding, name, std::move(binding)});
  return wanted;
}

void OrderMergedPolicies(const api::SovereignRegion& region, std::vector<GatePlan::Write>& writes) {
  for (const auto& [first, later] : rules::WriteOrderOfMerges(region))
    for (GatePlan::Write& write : writes)
      if (write.name == later) write.needs.push_back(first);
  // A policy can need one and be needed by another, so each moves to the end while something that it needs follows it.
  for (auto write = writes.begin(); write != writes.end();) {
    const auto is_needed = [&](const GatePlan::Write& other) {
      const bool is_its_policy = other.name == write->name && other.kind == api::GateKind::kPolicy;
      return is_its_policy || std::ranges::count(write->needs, other.name) > 0;
    };
    if (std::any_of(std::next(write), writes.end(), is_needed))
      std::rotate(write, std::next(write), writes.end());
    else
      ++write;
  }
}

}  // namespace

std::vector<GateObjectPtr> PlanRemoval(std::vector<GateObjectPtr> objects, bool keep_key_protection) {
  std::erase_if(objects, [&](const GateObjectPtr& one) {
    return !one->managed || one->meta.deleting ||
           (keep_key_protection && one->meta.key.name == rules::KeyDeletionPolicyName(one->region));
  });
  std::ranges::stable_sort(objects, std::greater<>(),
                           [](const auto& object) { return std::pair(!object->IsParametersOrCopy(), object->kind); });
  return objects;
}

GatePlan PlanGate(const GateObservation& observed, const GateMemory& memory, const rules::PolicyContext& context) {
  GatePlan plan;
  if (!SpecProblem(*observed.region).empty()) return plan;
  std::set<std::pair<api::GateKind, std::string>> names;
  for (auto& [kind, name, object] : WantedObjects(observed, context)) {
    names.insert({kind, name});
    const auto existing = std::ranges::find_if(
        observed.objects, [&](const auto& o) { return o->kind == kind && o->meta.key.name == name; });
    const api::GateObject* stored = existing == observed.objects.end() ? nullptr : existing->get();
    if (stored != nullptr && stored->meta.deleting) continue;  // made anew once it is gone
    const std::string digest = DigestOf(object.dump());
    const auto before = memory.written.find({kind, name});
    const bool same_wish = before != memory.written.end() && before->second.wanted_digest == digest;
    if (same_wish && stored != nullptr && stored->digest == before->second.stored_digest) continue;
    if (stored != nullptr) object["metadata"]["resourceVersion"] = std::to_string(stored->meta.resource_version);
    plan.writes.push_back({kind, name, object.dump(), digest, stored == nullptr, same_wish});
  }
  OrderMergedPolicies(*observed.region, plan.writes);
  for (const api::GateKind kind : {api::GateKind::kPolicy, api::GateKind::kBinding}) {
    names.insert({kind, rules::TokenExpiryPolicyName(observed.region->meta.key.name)});  // support accounts may remain
    names.insert({kind, rules::KeyDeletionPolicyName(observed.region->meta.key.name)});  // so may the keys' volume
  }
  for (const auto& object : observed.objects)
    if (!object->meta.deleting && !names.contains({object->kind, object->meta.key.name}))
      plan.removes.push_back(object);
  // A binding without its policy does nothing, a policy without a binding neither: bindings go first.
  std::ranges::stable_sort(plan.removes, std::greater<>(), [](const auto& object) { return object->kind; });
  return plan;
}

}  // namespace rempart::perimeter
