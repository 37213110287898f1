// `kubectl rempart exception add`, `list` and `remove`: see docs/exceptions.md. Blocks; the plugin's main thread calls
// it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/cli/enforce/enforce_command.h"

namespace rempart::cli {

struct ExceptionArguments {
  enum class Action : std::uint8_t { kAdd, kList, kRemove } action = Action::kList;
  std::string region, name, rule, ns, workload, reason;
  std::string binding{}, subject{};  // instead of a rule
  std::vector<std::string> checks{};
  Duration duration{};
  std::string format = "table";
  bool dry_run = false;
};
void AddExceptionCommands(CLI::App& parent, ExceptionArguments& arguments);

// Exit code 0: done. 1: stored, but the operator has not applied it. 2: an error.
CommandResult RunException(const ExceptionArguments& arguments, const EnforceDeps& deps);
CommandResult RunExceptionCommand(ExceptionArguments arguments, CommandContext& context);

}  // namespace rempart::cli
