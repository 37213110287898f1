// Decides whether a loss of nodes is so large that the paperwork is more likely wrong than the nodes. Pure; any thread.
#pragma once

#include <chrono>
#include <vector>

#include "operator/perimeter/qualification/qualification.h"

namespace rempart::perimeter {

// Losses add up for this long, so that attestations that expire one by one are counted together.
inline constexpr Duration kLossWindow = std::chrono::hours(24);

// Whether the facts of a lost node itself place it elsewhere. If not, only the paperwork changed: the region or its
// profile was edited, something expired, or labels vanished.
bool HasMoved(const api::Node& node, const api::SovereignRegion& region, const Evidence& evidence);

// Whether spec.hosting.onLoss.confirmedUntil covers the node's loss. A time in the future confirms nothing.
bool IsLossConfirmed(const api::Node& node, const api::SovereignRegion& region, WallTime now);

// Whether a loss is held already, or fewer than spec.hosting.onLoss.holdBelowPercent of the region's present and
// recently lost nodes qualify. It evaluates the nodes, so the result does not depend on which were reconciled first.
bool IsMassLoss(const api::SovereignRegion& region, const std::vector<RegionPtr>& claimants,
                const std::vector<NodePtr>& nodes, const Evidence& evidence);

}  // namespace rempart::perimeter
