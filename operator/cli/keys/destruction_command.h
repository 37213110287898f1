// `kubectl rempart key destroy`, `key certificate` and `key verify-certificate`: their arguments, and what they need.
// docs/key-destruction.md is the manual. One thread.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"
#include "src/base/random.h"
#include "src/kube/api.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct DestructionArguments {
  enum class Action { kNone, kDestroy, kCertificate, kVerifyCertificate };
  Action action = Action::kNone;
  std::string ns, name;
  std::string request;  // "" for any
  bool approve = false, cancel = false, yes = false, dry_run = false;
  Duration timeout = std::chrono::minutes(1);
  std::string file;  // --out, or the certificate to verify
  std::vector<std::string> keys, ledger;
  std::string format = "text";
};
// Adds the three commands to the subcommand `key`.
void AddDestructionCommands(CLI::App& key, DestructionArguments& arguments);

struct DestructionDeps {
  kube::Api& api;
  Random& random;
  std::function<MonoTime()> now;
  std::function<void(Duration)> pause;
  std::function<void(const std::string&)> show;                       // at once, before a question or a wait
  std::function<std::optional<std::string>(const std::string&)> ask;  // a typed line; nothing without a terminal
};

// Exit code 0: the key service confirmed it. 1: refused, not confirmed by the user, or too late. 2: an error, or the
// key service did not confirm it in time.
CommandResult DestroyKey(const DestructionArguments& arguments, const DestructionDeps& deps);
// Exit code 0: written. 1: there is no certificate. 2: an error.
CommandResult GetCertificate(const DestructionArguments& arguments, kube::Api& api);
// Offline. Exit code 0: proven. 1: not proven. 2: unknown.
CommandResult VerifyCertificateFile(const DestructionArguments& arguments);

}  // namespace rempart::cli
