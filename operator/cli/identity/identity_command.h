// `kubectl rempart identity`: prints the API server's settings for a region's issuers, says whether the region would
// admit the caller's login, and switches the identity rules to Enforce. Blocks; the plugin's main thread calls it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "src/kube/api.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct IdentityArguments {
  enum class Action : std::uint8_t { kConfig, kCheck, kEnforce } action = Action::kCheck;
  std::string region, file;  // one of them
  std::string provider, issuer;
  std::string ns{};                          // where `check` tries the login if the region cannot be read
  std::vector<std::string> required_claims;  // CLAIM=VALUE
  bool mappings_only = false, yes = false, dry_run = false;
};
CLI::App* AddIdentityCommand(CLI::App& app, IdentityArguments& arguments);

// Calls `connect` at most once, and not for the settings of a file. Exit code 1: somebody would be denied, or
// a sync would revert the switch. 2: an error.
CommandResult RunIdentity(const IdentityArguments& arguments, const std::function<Result<kube::Api*>()>& connect);
CommandResult RunIdentityCommand(IdentityArguments arguments, CommandContext& context);

}  // namespace rempart::cli
