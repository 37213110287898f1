// Writes the values that a rule looks up in the PerimeterParameters into the rule. A policy without parameters works
// right after an API server restart, and without their CRD. Pure; any thread.
#pragma once

#include <cstdint>

#include "operator/rules/expr.h"
#include "src/base/json.h"
#include "src/base/result.h"

namespace rempart::rules {

enum class AbsentParameter : std::uint8_t { kIsUnknown, kIsEmpty };

// Errors: kInvalid, with the reason, if a value is unknown, or the values are too large for a CEL expression.
Result<Bool> InlineParameters(const Bool& holds, const Json& parameters,
                              AbsentParameter absent = AbsentParameter::kIsUnknown);

}  // namespace rempart::rules
