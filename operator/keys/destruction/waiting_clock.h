// The clock that waiting periods run on. It counts monotonic time, and only while the key service can reach the API
// server, because only then can somebody cancel. Pure; any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "src/base/clock.h"

namespace rempart::keys {

// A longer gap looks the same as a restored snapshot of both the volume and etcd, which may predate a cancellation.
inline constexpr std::chrono::minutes kMaxDestructionGap{30};
// At most this much of the time between two contacts is counted.
inline constexpr std::chrono::minutes kMaxCountedStep{1};

struct WaitingClock {
  // Changes at each interruption. A waiting period is valid only within the epoch that it began in. 0: never started.
  std::int64_t epoch = 0;
  Duration counted{0};
  WallTime last_contact{};
  std::uint64_t revision = 0;  // etcd's, at the last contact
  std::string interruption;    // why this epoch began
  bool operator==(const WaitingClock&) const = default;
};

// A moment at which the caches of the cluster are current.
struct ClusterContact {
  WallTime now{};
  std::optional<Duration> elapsed;  // monotonic, since the last contact; nothing for a process's first
  std::uint64_t revision = 0;
  bool restored = false;  // a watch found that etcd was restored
  std::string doubt;      // why the saved count may come from a snapshot; "" if nothing suggests it
};

// `next_epoch`: a random number above 0, used if the count was interrupted.
WaitingClock AdvanceWaitingClock(WaitingClock clock, const ClusterContact& contact, std::int64_t next_epoch);

}  // namespace rempart::keys
