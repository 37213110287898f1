// What a region's generation still waits for before it is in effect at the API server. Pure; any thread.
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>

#include "operator/perimeter/gate/policy_state.h"
#include "operator/perimeter/gate/write_failures.h"
#include "operator/perimeter/qualification/qualification.h"
#include "src/base/json.h"

namespace rempart::perimeter {

// How long a loaded generation waits for the labels of nodes and namespaces. One that keeps changing must not keep the
// region from being Ready.
inline constexpr Duration kLabelsFollow = std::chrono::minutes(1);

// Whether the status already shows this generation in effect. Nodes that join later do not take that back.
bool WasInEffect(const api::SovereignRegion& region, const Json& status);

struct LagObservation {
  const api::SovereignRegion& region;
  const LoadedPolicies& loaded;
  const RegionView& nodes;
  const WriteFailures::View& unwritten;  // these have their own reasons, and are not awaited
  std::size_t unlabelled_namespaces = 0;
};
// Returns a message for the status, or "" if nothing is awaited.
std::string DescribeLag(const LagObservation& observed, WallTime now);

}  // namespace rempart::perimeter
