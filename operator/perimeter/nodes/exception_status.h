// What a region's status and metrics say of its exceptions. A part of PlanRegion. Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "operator/api/conditions.h"
#include "operator/api/sovereign_region.h"
#include "operator/perimeter/gate/audit_summary.h"

namespace rempart::perimeter {

inline constexpr char kExceptionsEndingCondition[] = "ExceptionsEnding";

// Reads status.audit.waived.
WaivedObjects WaivedBy(const api::RuleException& exception, const Json& status);

// True while an exception that existing objects need ends within api::kExceptionWarning. It names these objects.
api::Condition ExceptionsEndingCondition(const api::SovereignRegion& region, const Json& status, WallTime now);

// Returns when that condition may change without an event.
std::optional<WallTime> NextExceptionChange(const api::SovereignRegion& region, WallTime now);

}  // namespace rempart::perimeter
