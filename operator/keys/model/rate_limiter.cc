#include "operator/keys/model/rate_limiter.h"

#include <algorithm>
#include <chrono>

namespace rempart::keys {

double RateLimiter::Bucket::UsedAt(MonoTime now) const {
  const std::chrono::duration<double> passed = std::max(now, at) - at;
  return std::max(0.0, used - passed.count() * per_second);
}

std::optional<RateLimiter::Exceeded> RateLimiter::Take(std::span<const Charge> charges, MonoTime now) {
  if (charges.empty()) return std::nullopt;
  const std::scoped_lock lock(mutex_);
  for (const Charge& charge : charges) {
    Bucket& bucket = buckets_[charge.bucket];
    bucket = {bucket.UsedAt(now), static_cast<double>(charge.per_second), std::max(now, bucket.at)};
    const std::int64_t burst = charge.burst > 0 ? charge.burst : charge.per_second;
    const double over = bucket.used - static_cast<double>(burst - std::min(charge.cost, burst));
    if (over > 1e-6)
      return Exceeded{&charge, std::chrono::ceil<Duration>(std::chrono::duration<double>(over / bucket.per_second))};
  }
  for (const Charge& charge : charges) buckets_[charge.bucket].used += static_cast<double>(charge.cost);
  return std::nullopt;
}

void RateLimiter::Sweep(MonoTime now) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(buckets_, [&](const auto& one) { return one.second.UsedAt(now) <= 0; });
}

}  // namespace rempart::keys
