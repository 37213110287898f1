// `kubectl rempart release deploy`: installs a namespace's release with the user's own Helm. It needs only the RBAC
// permissions of the ClusterRole `edit` in that namespace. Blocks; the plugin's main thread calls it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct DeployArguments {
  std::string channel, version, ns, airlock, name;
  std::vector<std::string> helm_flags;
  Duration timeout{};  // zero: no limit
  bool follow = false, dry_run = false;
};
CLI::App* AddDeployCommand(CLI::App& release, DeployArguments& arguments);

// The `helm` on the user's PATH, with the user's environment.
struct UserHelm {
  enum class Exit : std::uint8_t { kSucceeded, kFailed, kInterrupted };

  // Returns its standard output.
  std::function<Result<std::string>(const std::vector<std::string>& words)> query;
  // On the user's terminal, without a time limit.
  std::function<Result<Exit>(const std::vector<std::string>& words)> run;
  // Returns the path of a private file with this content, which lasts until `run` returns.
  std::function<Result<std::string>(const std::string& content)> save;
};

// Exit code 1: Helm failed, or the version failed in its rollout. 2: an error.
CommandResult Deploy(DeployArguments arguments, CommandContext& context, const UserHelm& helm);

}  // namespace rempart::cli
