// The releases whose rollback has not ended, for `kubectl rempart status`: it may wait for somebody to run Helm.
// Blocks; any thread.
#pragma once

#include <string>
#include <vector>

#include "src/kube/api.h"

namespace rempart::cli {

struct UnfinishedRollback {
  std::string region, what, command;  // ready to print
};

// Empty if Releases cannot be listed.
std::vector<UnfinishedRollback> ListUnfinishedRollbacks(kube::Api& api);

}  // namespace rempart::cli
