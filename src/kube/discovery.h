// What the API server serves.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "src/base/result.h"
#include "src/kube/api.h"
#include "src/kube/object.h"

namespace rempart::kube {

// Whether the server serves the resource in this version (discovery of the group's version, which everybody who is
// authenticated may read).
Result<bool> IsServed(Api& api, const Resource& resource, std::stop_token stop);

// Returns 36 for Kubernetes 1.36.
Result<int> MinorVersion(Api& api, const std::stop_token& stop);

// Returns each "GROUP/VERSION" and "GROUP/VERSION/Kind", as Helm's .Capabilities.APIVersions has them. An unavailable
// API gives no kinds.
Result<std::vector<std::string>> ListApiVersions(Api& api, const std::stop_token& stop);

}  // namespace rempart::kube
