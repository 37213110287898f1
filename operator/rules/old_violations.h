// An update is denied only for a violation that it adds. Otherwise a rule would freeze the objects that are older than
// it: nobody could debug such a pod, or resize such a claim. Pure; any thread.
#pragma once

#include <initializer_list>
#include <string_view>

#include "operator/rules/rule.h"

namespace rempart::rules {

// Whether the request is an update, and the object violated the rule with It() before, in the same way and as often.
// Always false for a rule that reads oldObject itself, or is about who makes the request.
Bool IsOldViolation(const Rule& rule);

// The same as `rule.holds || IsOldViolation(rule)`, and shorter for some rules.
Bool HoldsOrIsOldViolation(const Rule& rule);

// Whether an update leaves these members of `spec` as they are, for Rule::same_use.
Bool KeepsInSpec(std::initializer_list<std::string_view> members);

}  // namespace rempart::rules
