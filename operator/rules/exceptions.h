// Which rules a region's spec.exceptions can waive, and which objects an exception covers. Pure; any thread.
#pragma once

#include <span>
#include <vector>

#include "operator/rules/rule.h"

namespace rempart::rules {

// False for placement, for the rules that protect the region itself, and for those on cluster-scoped objects.
bool IsWaivable(const Rule& rule);

// Sets Rule::exceptions.
void AddExceptions(const std::vector<api::RuleException>& exceptions, std::vector<Rule>& rules);

// Whether `object` is in the scope of one of these exceptions to the rule.
Bool IsExcepted(const Rule& rule, std::span<const api::RuleException> exceptions);

}  // namespace rempart::rules
