// The region's own registry. Airlock::registry is its host, followed by its prefix if it has one. Pure; any thread.
#pragma once

#include <string_view>

#include "operator/api/airlock.h"

namespace rempart::api {

RegistryAddress RegionRegistryOf(const Airlock& airlock);

// Returns an image's repository as releases name it: without the host, and without the prefix of the airlock's
// registry. `airlock` may be null.
std::string_view ReleaseRepositoryOf(std::string_view image, const Airlock* airlock);

}  // namespace rempart::api
