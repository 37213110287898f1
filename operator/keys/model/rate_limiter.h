// Token buckets, one for each namespace or key that has a limit.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "src/base/clock.h"

namespace rempart::keys {

// Owned by the KeyService. Thread-safe.
class RateLimiter {
 public:
  struct Charge {
    std::string bucket;
    std::int64_t per_second = 1;
    std::int64_t burst = 0;  // 0: as per_second
    std::int64_t cost = 1;   // above the burst, it needs a full bucket and leaves a debt
  };
  struct Exceeded {
    const Charge* charge = nullptr;
    Duration retry_after{};
  };

  // Takes all of the charges, or none.
  std::optional<Exceeded> Take(std::span<const Charge> charges, MonoTime now);
  // Forgets buckets that are full again.
  void Sweep(MonoTime now);

 private:
  struct Bucket {
    double used = 0;  // of the burst
    double per_second = 1;
    MonoTime at{};
    double UsedAt(MonoTime now) const;
  };
  std::mutex mutex_;
  std::map<std::string, Bucket> buckets_;  // guarded by mutex_
};

}  // namespace rempart::keys
