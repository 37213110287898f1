// The API server converts an object again for each policy that matches, which costs more than the rules. So where their
// modes agree, the policies for pods also evaluate the identity and support rules, whose own policies then exclude
// those requests. Pure; any thread.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "operator/rules/policies.h"

namespace rempart::rules {

// Returns the rules of other gates that the policy of `gate` evaluates too.
std::vector<Rule> RulesMergedInto(Gate gate, const std::vector<Rule>& all, const api::SovereignRegion& region);

// Makes `policy`, which is that of `gate`, exclude the requests for which another policy has its rules.
void ExcludeMergedRequests(Gate gate, const std::vector<Rule>& all, const api::SovereignRegion& region, Policy& policy);

// Two policies of which `later` may only be written after `first` and its binding. Else neither would have some rules.
struct WriteOrder {
  std::string first, later;
};
std::vector<WriteOrder> WriteOrderOfMerges(const api::SovereignRegion& region);

// Whether the policy may be the only one with rules of a policy that could not be written. It must not be deleted then.
bool MayHaveRulesOf(std::string_view policy, const std::set<std::string>& unwritten);

}  // namespace rempart::rules
