// The conditions of a SovereignRegion, with their messages in the region's language. Pure; any thread.
#pragma once

#include <cstddef>
#include <string>

#include "operator/api/conditions.h"
#include "operator/api/kstatus.h"
#include "operator/perimeter/gate/gate_status.h"
#include "operator/perimeter/nodes/emergency_status.h"
#include "operator/perimeter/nodes/region_plan.h"
#include "operator/perimeter/qualification/attestation_check.h"
#include "operator/perimeter/qualification/profile_check.h"

namespace rempart::perimeter {

inline constexpr std::size_t kMaxRegionMessage = 600;  // bytes

inline constexpr char kExpiring[] = "AttestationsExpiring";
inline constexpr char kPodsOutside[] = "PodsOutside";
inline constexpr char kWatchFailing[] = "WatchFailing";
inline constexpr char kNodeNotRemoved[] = "NodeNotRemoved", kNodesNotLabelled[] = "NodesNotLabelled";

// What the conditions are worked out from.
struct RegionFacts {
  const RegionObservation& observed;
  const api::SovereignRegion& region;
  const api::HostingProfile* profile;  // null for none
  Trouble trouble;
  Verdict time;  // of the profile
  WallTime now;
  RegionView view;
  GateView gate;
  Outlook outlook;  // of the nodes that are in it
  Hold hold;
  api::Language language() const { return region.rules.language; }
};

// Pods on nodes outside the region: those that stay there because the region does not enforce, and the others.
std::size_t LeftOutside(const RegionFacts& facts);
std::size_t MovedFromOutside(const RegionFacts& facts);
bool AnyOutside(const RegionFacts& facts);
std::string DescribePodsOutside(const RegionFacts& facts);

std::string TroubleReason(const Trouble& trouble);

api::Condition ReadyUnlessHeld(const RegionFacts& facts);
api::Condition RegionReconciling(const RegionFacts& facts, const api::Health& health);
api::Condition RegionStalled(const RegionFacts& facts, const api::Health& health);
api::Condition PodsOutsideCondition(const RegionFacts& facts);
api::Condition ExpiringCondition(const RegionFacts& facts);

}  // namespace rempart::perimeter
