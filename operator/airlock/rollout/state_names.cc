// The states of waves.h as a status spells them.
#include <algorithm>
#include <array>
#include <utility>

#include "operator/airlock/rollout/waves.h"

namespace rempart::airlock {
namespace {

template <class E, std::size_t N>
using Names = std::array<std::pair<E, std::string_view>, N>;

constexpr Names<WaveState, 6> kWaveStates{{{WaveState::kWaiting, "Waiting"},
                                           {WaveState::kEmpty, "Empty"},
                                           {WaveState::kUpdating, "Updating"},
                                           {WaveState::kSoaking, "Soaking"},
                                           {WaveState::kDone, "Done"},
                                           {WaveState::kBroken, "Broken"}}};
constexpr Names<Standing, 3> kStandings{
    {{Standing::kFailed, "Failed"}, {Standing::kBlocking, "Blocking"}, {Standing::kLeftOut, "LeftOut"}}};

template <class E, std::size_t N>
std::string_view NameOf(const Names<E, N>& names, E value) {
  return std::ranges::find(names, value, &std::pair<E, std::string_view>::first)->second;
}
template <class E, std::size_t N>
std::optional<E> ValueOf(const Names<E, N>& names, std::string_view text) {
  const auto it = std::ranges::find(names, text, &std::pair<E, std::string_view>::second);
  return it == names.end() ? std::nullopt : std::optional(it->first);
}

}  // namespace

std::string_view ToString(WaveState state) { return NameOf(kWaveStates, state); }
std::optional<WaveState> ParseWaveState(std::string_view text) { return ValueOf(kWaveStates, text); }
std::string_view ToString(Standing standing) { return NameOf(kStandings, standing); }
std::optional<Standing> ParseStanding(std::string_view text) { return ValueOf(kStandings, text); }

}  // namespace rempart::airlock
