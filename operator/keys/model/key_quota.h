// Decides whether a namespace may put another key version into the HSM, whose storage all tenants share. Pure; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "operator/keys/model/facts.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/key_ring.h"
#include "src/base/result.h"

namespace rempart::keys {

inline constexpr std::int64_t kDefaultKeyQuota = 100, kDefaultVersionQuota = 500;
// Per key and day. A quota must not stop the rotation of a compromised key, or a daily schedule.
inline constexpr std::size_t kRotationsAboveQuota = 3;
inline constexpr char kQuotaExceeded[] = "QuotaExceeded";  // Error::reason, and that of the TenantKey

// `region` may be null. `recent_rotations`: of this key, in the last 24 hours. Errors: kInvalid with kQuotaExceeded.
Status CheckQuota(const Region* region, const KeyLabel& next, const KeyUsage& usage, std::size_t recent_rotations);

}  // namespace rempart::keys
