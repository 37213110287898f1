#include "operator/api/release_state.h"

#include <algorithm>
#include <array>
#include <utility>

namespace rempart::api {
namespace {

using NamedReleaseState = std::pair<ReleaseState, std::string_view>;
constexpr auto kReleaseStates = std::to_array<NamedReleaseState>({
    {ReleaseState::kPending, "Pending"},
    {ReleaseState::kWaiting, "Waiting"},
    {ReleaseState::kRollingOut, "RollingOut"},
    {ReleaseState::kPaused, "Paused"},
    {ReleaseState::kRolledOut, "RolledOut"},
    {ReleaseState::kRollingBack, "GoingBack"},
    {ReleaseState::kRolledBack, "WentBack"},
    {ReleaseState::kStopped, "Stopped"},
    {ReleaseState::kAborted, "Aborted"},
    {ReleaseState::kSuperseded, "Superseded"},
});

}  // namespace

std::string_view ToString(ReleaseState state) {
  return std::ranges::find(kReleaseStates, state, &NamedReleaseState::first)->second;
}

std::optional<ReleaseState> ParseReleaseState(std::string_view text) {
  const auto* const found = std::ranges::find(kReleaseStates, text, &NamedReleaseState::second);
  return found == kReleaseStates.end() ? std::nullopt : std::optional(found->first);
}

bool IsFinal(ReleaseState state) {
  using enum ReleaseState;
  return state == kRolledOut || state == kRolledBack || state == kStopped || state == kAborted || state == kSuperseded;
}

bool IsWithdrawn(ReleaseState state) {
  using enum ReleaseState;
  return state == kRollingBack || state == kRolledBack || state == kAborted;
}

}  // namespace rempart::api
