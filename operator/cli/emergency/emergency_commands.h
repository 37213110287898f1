// `kubectl rempart pause`, `resume` and `confirm-loss`: see docs/emergency.md. Blocks; the plugin's main thread calls
// it.
#pragma once

#include <cstdint>
#include <string>

#include "operator/cli/enforce/enforce_command.h"

namespace rempart::cli {

struct EmergencyArguments {
  enum class Action : std::uint8_t { kNone, kPause, kResume, kConfirmLoss } action = Action::kNone;
  std::string region, duration, reason;
  bool dry_run = false, yes = false;
};
void AddEmergencyCommands(CLI::App& app, EmergencyArguments& arguments);

// Exit code 0: done. 1: not confirmed, or a GitOps tool would undo it. 2: an error.
CommandResult RunEmergency(const EmergencyArguments& arguments, const EnforceDeps& deps);
CommandResult RunEmergencyCommand(const EmergencyArguments& arguments, CommandContext& context);

}  // namespace rempart::cli
