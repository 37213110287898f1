#include "operator/keys/destruction/waiting_clock.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rempart::keys {
namespace {

// "" if there was none.
std::string FindInterruption(const WaitingClock& clock, const ClusterContact& contact) {
  if (clock.epoch == 0) return "the key service lost its count of the waiting period";
  if (contact.restored || contact.revision < clock.revision) return "etcd was restored from a backup";
  if (!contact.doubt.empty()) return contact.doubt;
  if (std::chrono::abs(contact.now - clock.last_contact) <= kMaxDestructionGap &&
      contact.elapsed.value_or(Duration(0)) <= kMaxDestructionGap)
    return "";
  return fmt::format(
      "the key service was down or could not reach the API server, or its clock jumped, for more than {} minutes "
      "(from {} to {})",
      kMaxDestructionGap.count(), FormatTime(clock.last_contact), FormatTime(contact.now));
}

}  // namespace

WaitingClock AdvanceWaitingClock(WaitingClock clock, const ClusterContact& contact, std::int64_t next_epoch) {
  if (std::string interruption = FindInterruption(clock, contact); !interruption.empty()) {
    clock.epoch = next_epoch;
    clock.interruption = std::move(interruption);
  }
  clock.counted += std::clamp<Duration>(contact.elapsed.value_or(Duration(0)), Duration(0), kMaxCountedStep);
  clock.last_contact = contact.now;
  clock.revision = contact.revision;
  return clock;
}

}  // namespace rempart::keys
