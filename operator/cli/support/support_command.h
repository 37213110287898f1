// `kubectl rempart support`: its arguments, and what it needs. docs/support.md is the manual. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/api.h"
#include "src/kube/kubeconfig_user.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct SupportArguments {
  enum class Action : std::uint8_t { kRequest, kApprove, kRevoke, kList, kKubeconfig };
  Action action = Action::kList;
  std::string ns, name;
  std::string person, reason, country, level;  // of `request`; the level as it is typed
  Duration duration{};
  bool yes = false, restart_pods = false, all_namespaces = false, dry_run = false;
  std::string file;  // --out
  std::string format = "table";
};
CLI::App* AddSupportCommand(CLI::App& app, SupportArguments& arguments);

struct SupportDeps {
  kube::Api& api;
  std::function<WallTime()> now;                                   // used only if the API server sends no time
  std::function<void(const std::string&)> show;                    // at once, before a question
  std::function<std::optional<bool>(const std::string&)> confirm;  // nothing without a terminal
  std::function<Result<kube::UserConfig>()> connection;            // what `api` was made from
  std::function<Result<std::string>(const std::string& path)> read;
  std::function<Status(const std::string& path, std::string_view content)> write;  // with mode 0600
};

// Exit code 0: done. 1: refused, or not confirmed. 2: an error.
CommandResult RunSupport(const SupportArguments& arguments, const SupportDeps& deps);

}  // namespace rempart::cli
