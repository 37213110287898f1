// `kubectl rempart key backup` and `key restore`. One thread.
#pragma once

#include "operator/cli/keys/key_command.h"

namespace rempart::cli {

void AddBackupOptions(CLI::App& command, KeyArguments& arguments);
void AddRestoreOptions(CLI::App& command, KeyArguments& arguments);

CommandResult BackUpKeys(const KeyArguments& arguments, const KeyCommandDeps& deps);
CommandResult RestoreKeys(const KeyArguments& arguments, const KeyCommandDeps& deps);

}  // namespace rempart::cli
