// One state of a region's admission policies and parameters: as the operator has stored it, or as the API server has
// loaded it. An immutable value once it is shared.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/release_admission.h"
#include "src/base/clock.h"

namespace rempart::perimeter {

struct PolicyState {
  std::string uid;                                    // the region's
  std::int64_t generation = 0;                        // the region's; 0 if a policy could not be written
  std::string revision{}, mutating_revision{};        // see rules::MarkerState; the second is "" if none are served
  std::uint64_t copy_version = 0;                     // resourceVersion of the rules::ParameterCopy
  std::optional<std::uint64_t> parameters_version{};  // of the PerimeterParameters, if a policy reads them
  std::vector<std::string> nodes{};                   // that the parameters list, sorted
  api::ReleaseAdmission releases{};
  bool operator==(const PolicyState&) const = default;
};
using PolicyStatePtr = std::shared_ptr<const PolicyState>;

struct LoadedPolicies {
  PolicyStatePtr state;         // null: the API server has confirmed none since this process began
  std::int64_t generation = 0;  // the last one that it loaded whole
  WallTime since{};             // when it first did
};

}  // namespace rempart::perimeter
