// A Release's status.state, for controllers, checks and the plugin. Pure; any thread.
#pragma once

#include <optional>
#include <string_view>

namespace rempart::api {

enum class ReleaseState {
  kPending,  // not verified and approved yet
  kWaiting,  // behind another release
  kRollingOut,
  kPaused,
  kRolledOut,
  kRollingBack,
  kRolledBack,  // failed, and was rolled back
  kStopped,     // failed, and there is no release to roll back to
  kAborted,     // aborted by a user
  kSuperseded,  // a newer one was ready before its turn came
};
std::string_view ToString(ReleaseState state);  // as status.state has it
std::optional<ReleaseState> ParseReleaseState(std::string_view text);
// The attempt is over, and nothing changes that but an abort.
bool IsFinal(ReleaseState state);
// It was aborted or rolled back.
bool IsWithdrawn(ReleaseState state);

}  // namespace rempart::api
