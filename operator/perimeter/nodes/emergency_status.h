// What a region's status says of a hold and of a pause. A part of PlanRegion. Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "operator/api/conditions.h"
#include "operator/perimeter/qualification/qualification.h"

namespace rempart::perimeter {

inline constexpr char kLossHeldCondition[] = "LossHeld";
inline constexpr char kPausedCondition[] = "Paused";

struct Hold {
  std::size_t nodes = 0;
  WallTime last_loss{};     // the value of spec.hosting.onLoss.confirmedUntil that confirms all of them
  bool has_others = false;  // other lost nodes are in their grace period, and may have to join the hold
};
Hold HoldOf(const api::SovereignRegion& region, const std::vector<NodePtr>& nodes, WallTime now);

api::Condition LossHeldCondition(const api::SovereignRegion& region, const Hold& hold);
api::Condition PausedCondition(const api::SovereignRegion& region, WallTime now);

}  // namespace rempart::perimeter
