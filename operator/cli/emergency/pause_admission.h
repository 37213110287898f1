// Applies a region's pause, or its end, to the admission policies and Pod Security labels, with the caller's
// permissions. The operator does the same, but may be down. Blocks; any thread.
#pragma once

#include <string>
#include <vector>

#include "operator/perimeter/qualification/qualification.h"
#include "src/kube/api.h"

namespace rempart::cli {

// Writes only what differs, so call it again after an error. `nodes`: where the region's pods may run during the pause.
Status SyncAdmissionWithPause(kube::Api& api, const perimeter::RegionPtr& region,
                              const std::vector<std::string>& nodes);

}  // namespace rempart::cli
