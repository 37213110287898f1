// Finds who can write in a region's namespaces today, and would be denied once its identity rules are enforced. Blocks;
// the plugin's main thread calls it.
#pragma once

#include <string>

#include "src/base/json.h"
#include "src/kube/api.h"

namespace rempart::cli {

struct DeniedWriters {
  std::string text;                 // for the admin
  bool needs_confirmation = false;  // somebody would be denied for certain, or a list failed
};
// `region` has spec.access.identity. Of Secrets, only the metadata is read.
DeniedWriters FindDeniedWriters(kube::Api& api, const Json& region);

}  // namespace rempart::cli
