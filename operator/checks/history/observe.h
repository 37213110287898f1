// Says what the history records of a region at one moment. Pure; any thread.
#pragma once

#include "operator/checks/checks.h"
#include "operator/checks/history/span.h"

namespace rempart::history {

// `verdicts` are those of `in`.
Observation Observe(const checks::Context& in, const checks::Verdicts& verdicts);

}  // namespace rempart::history
