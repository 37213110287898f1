// `kubectl rempart key stores`, `key remove-store` and `key list --deleted`. One thread.
#pragma once

#include "operator/cli/keys/key_command.h"

namespace rempart::cli {

CommandResult ShowKeyStores(const KeyArguments& arguments, const KeyCommandDeps& deps);
CommandResult RemoveKeyStore(const KeyArguments& arguments, const KeyCommandDeps& deps);

}  // namespace rempart::cli
