// Repeats a command's read, decide and write when somebody else wrote the object in between. The operator's status
// updates change an object's resourceVersion too, so a conflict is ordinary, and no error of the user's.
#pragma once

#include "operator/cli/common/command_result.h"
#include "src/base/result.h"

namespace rempart::cli {

inline constexpr int kMaxConflictAttempts = 10;

// `attempt` returns a Result, and must read the object again each time. Returns its last result.
template <class Attempt>
auto RetryOnConflict(const Attempt& attempt) {
  for (int made = 1;; ++made) {
    auto result = attempt();
    if (result || result.error().kind != ErrorKind::kConflict || made == kMaxConflictAttempts) return result;
  }
}

// The same for an `attempt` that returns a Result<CommandResult>. Its last error ends the command with exit status 2.
template <class Attempt>
CommandResult RunRetryingConflicts(const Attempt& attempt) {
  const Result<CommandResult> result = RetryOnConflict(attempt);
  return result ? *result : Unusable(result.error());
}

}  // namespace rempart::cli
