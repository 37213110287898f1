// One object, for callers that may list its kind but not get it by name.
#pragma once

#include <cstdint>
#include <stop_token>

#include "src/base/json.h"
#include "src/base/result.h"
#include "src/kube/api.h"
#include "src/kube/object.h"

namespace rempart::kube {

// Returns the current object without apiVersion and kind, which list items lack. Errors: kNotFound if it is absent.
// With `not_older_than`, a resource version, the API server answers from its cache. Otherwise it first waits for etcd's
// progress, up to 100 ms.
Result<Json> ListOne(Api& api, const Resource& resource, const ObjectKey& key, std::stop_token stop,
                     std::uint64_t not_older_than = 0);

}  // namespace rempart::kube
