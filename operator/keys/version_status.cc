#include "operator/keys/version_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "operator/api/conditions.h"
#include "operator/api/key_versions.h"
#include "src/base/json_members.h"

namespace rempart::keys {
namespace {

// What status.versions says about the versions of this key, by number.
std::map<std::int64_t, WallTime> LastUsesInStatus(const api::TenantKey& key, const KeyVersions& stored_key) {
  std::map<std::int64_t, WallTime> uses;
  const kube::View status = kube::ParseOnThread(key.status_json).value_or(kube::View());
  for (const api::KeyVersionStatus& one : api::DecodeKeyVersions(status)) {
    const StoredVersion* stored = stored_key.Find(one.version);
    if (stored != nullptr && one.last_used && one.created && FormatTime(*one.created) == FormatTime(stored->created))
      uses[one.version] = *one.last_used;
  }
  return uses;
}

}  // namespace

Json VersionsStatus(const api::TenantKey& key, const KeyVersions& stored_key,
                    const std::map<std::string, std::string>& public_keys, const LastUses& last_uses) {
  auto before = LastUsesInStatus(key, stored_key);
  Json versions = Json::array();
  for (const StoredVersion& version :
       stored_key.versions | std::views::reverse | std::views::take(kMaxVersionsInStatus)) {
    Json& entry = versions.emplace_back(Json::object());
    entry["version"] = version.version;
    entry["created"] = FormatTime(version.created);
    for (const StoredVersion* one : stored_key.FindAll(version.version)) {
      const auto& [former_store, protection] = one->place;
      if (!former_store.empty()) entry["formerStore"] = former_store;
      if (!protection.empty() && MemberText(entry, "protection") != pkcs11::kSoftware) entry["protection"] = protection;
    }
    if (const auto pem = public_keys.find(version.label); pem != public_keys.end()) entry["publicKey"] = pem->second;
    if (const auto state = key.StateOf(version.version); state != api::VersionState::kActive)
      entry["state"] = ToString(state);
    WallTime used = before[version.version];
    if (const auto last = last_uses.find(version.version); last != last_uses.end()) used = std::max(used, last->second);
    if (used != WallTime()) entry["lastUsed"] = FormatTime(used);
  }
  return {{"keyUID", stored_key.id}, {"latestVersion", stored_key.latest().version}, {"versions", std::move(versions)}};
}

std::vector<LedgerEntry> VersionStateRecords(const api::TenantKey& key, const KeyVersions& stored_key,
                                             const std::string& region) {
  std::vector<LedgerEntry> records;
  api::TenantKey applied;
  const Json status = api::StatusBefore(key.status_json);
  if (const Json& min = ValueAt(status, {"minVersion"}); min.is_number_integer())
    applied.min_version = min.get<std::int64_t>();
  for (const Json& one : ValueAt(status, {"disabledVersions"}))
    if (one.is_number_integer()) applied.disabled_versions.push_back(one.get<std::int64_t>());
  std::ranges::sort(applied.disabled_versions);
  for (const std::int64_t version : stored_key.versions | std::views::transform(&StoredVersion::version)) {
    const api::VersionState state = key.StateOf(version);
    const bool active = state == api::VersionState::kActive;
    const std::string reason(active ? "" : ToString(state));
    if (applied.StateOf(version) == state) continue;
    if (!records.empty() && records.back().reason == reason &&
        records.back().version + records.back().count == version) {
      ++records.back().count;
      continue;
    }
    records.push_back({.event = active ? "version-enabled" : "version-disabled",
                       .ns = key.meta.key.ns,
                       .key = key.meta.key.name,
                       .version = version,
                       .region = region,
                       .reason = reason,
                       .count = 1});
  }
  return records;
}

// A version that is dated in the future is not replaced early: two replicas whose clocks differ would rotate in turn
// without end.
std::optional<WallTime> NextRotation(const api::TenantKey& key, const KeyVersions& stored_key) {
  if (key.rotate_every == Duration(0)) return std::nullopt;
  return std::min(stored_key.latest().created, WallTime::max() - key.rotate_every) + key.rotate_every;
}

bool IsRotationDue(const api::TenantKey& key, const KeyVersions& stored_key, WallTime now) {
  const auto next = NextRotation(key, stored_key);
  return (next && *next <= now) || key.rotate_after == fmt::format("{}/{}", stored_key.id, stored_key.latest().version);
}

}  // namespace rempart::keys
