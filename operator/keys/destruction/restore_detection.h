// Tells a restart of the key service from a restore of its volume and of etcd. After both were restored, neither knows
// of a cancellation, so a waiting period must not go on. One thread at a time.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>

#include "src/base/result.h"
#include "src/kube/api.h"

namespace rempart::keys {

// A marker is an empty file whose name is its own time of birth, which no copy keeps. Restores that copy files show
// this way; those of whole disks do not.
//
// Whether `folder` has a marker that was copied.
bool HasCopiedMarker(const std::string& folder);
// Creates a marker, and removes the others. So a restore over the folder has to recreate the one that it had saved.
Status RenewMarker(const std::string& folder);

// Whether the API server has run since etcd was at `revision`. An etcd restore needs its restart, and its watch cache
// begins at the revision at which it started. Takes about a second. Errors: those of the API server.
Result<bool> ApiServerRanSince(kube::Api& api, std::uint64_t revision, const std::stop_token& stop);

}  // namespace rempart::keys
