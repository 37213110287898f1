#include "operator/keys/model/key_quota.h"

#include <fmt/format.h>

#include <string_view>

namespace rempart::keys {
namespace {

// The namespace's own entry comes first, then one for all namespaces.
std::int64_t QuotaOf(const Region* region, std::string_view ns, std::int64_t NamespaceQuota::*field,
                     std::int64_t otherwise) {
  if (region == nullptr) return otherwise;
  for (const std::string_view wanted : {ns, std::string_view()}) {
    for (const NamespaceQuota& entry : region->quotas)
      if (entry.ns == wanted && entry.*field > 0) return entry.*field;
  }
  return otherwise;
}

}  // namespace

Status CheckQuota(const Region* region, const KeyLabel& next, const KeyUsage& usage, std::size_t recent_rotations) {
  const std::int64_t keys = QuotaOf(region, next.ns, &NamespaceQuota::keys, kDefaultKeyQuota);
  const std::int64_t versions = QuotaOf(region, next.ns, &NamespaceQuota::versions, kDefaultVersionQuota);
  const bool is_new = next.version == 1, too_many_keys = is_new && usage.keys >= keys;
  if (!too_many_keys && (usage.versions < versions || (!is_new && recent_rotations < kRotationsAboveQuota))) return {};
  const std::string effect = is_new ? "no new key can be created in it"
                                    : fmt::format("each key rotates at most {} times a day", kRotationsAboveQuota);
  return Fail(
      {.kind = ErrorKind::kInvalid,
       .message = fmt::format(
           "the namespace {} has reached its quota of {} {} in the HSM, so {}. Keys of deleted TenantKeys count "
           "too. Destroy unused keys, or ask an admin to raise spec.tenantKeys.quotas of the SovereignRegion {}",
           next.ns, too_many_keys ? keys : versions, too_many_keys ? "keys" : "key versions", effect, next.region),
       .reason = kQuotaExceeded});
}

}  // namespace rempart::keys
