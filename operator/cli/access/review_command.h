// `kubectl rempart access review`: who can reach a namespace's data, and through which binding.
// Blocks; the plugin's main thread calls it.
#pragma once

#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"
#include "src/kube/api.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct AccessReviewArguments {
  std::string ns;  // the caller fills in the context's namespace
  bool all_namespaces = false;
  bool all = false;  // Kubernetes' own controllers too
  std::string format = "table";
  std::vector<std::string> subjects;  // empty: everybody
  std::string propose{};              // a region
};
CLI::App* AddAccessReviewCommand(CLI::App& access, AccessReviewArguments& arguments);

// Exit code 0: all RBAC objects were read. 1: the review is incomplete. 2: an error.
CommandResult RunAccessReview(const AccessReviewArguments& arguments, kube::Api& api, WallTime now);
CommandResult RunAccessReviewCommand(AccessReviewArguments arguments, CommandContext& context);

}  // namespace rempart::cli
