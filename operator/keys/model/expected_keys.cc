#include "operator/keys/model/expected_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "operator/keys/model/key_choice.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/key_status.h"

namespace rempart::keys {

std::optional<NeededVersions> VersionsNeededBy(const api::TenantKey& key,
                                               const std::vector<KeyVersionsPtr>& stored_keys, const Region* region,
                                               const std::string& region_name) {
  if (key.IsDestroyed() || key.meta.deleting) return std::nullopt;
  const KeyStatus status = ReadKeyStatus(key, region_name);
  if (status.latest > 0) {
    const std::int64_t last = std::min<std::int64_t>(status.latest, KeyRing::kMaxVersions);
    return NeededVersions{key.meta.key, status.key_uid, std::min(key.min_version, last), last};
  }
  if (ChooseKeyVersions(key, stored_keys, region, status).answer != KeyChoice::Answer::kFormerMissing)
    return std::nullopt;
  return NeededVersions{key.meta.key};
}

std::vector<std::string> DescribeMissingKeys(const std::vector<NeededVersions>& needed,
                                             const std::set<std::string>& labels) {
  std::map<std::string, std::set<std::int64_t>> present;  // by KeyIdOf
  for (const std::string& text : labels) {
    const auto label = ReadKeyLabel(text);
    if (!label) continue;
    for (const std::string& key_uid : {label->key_uid, std::string()})
      present[KeyIdOf({label->ns, label->name}, key_uid)].insert(label->version);
  }
  std::map<kube::ObjectKey, std::set<std::int64_t>> missing;
  for (const NeededVersions& one : needed) {
    const std::set<std::int64_t>& has = present[KeyIdOf(one.name, one.key_uid)];
    for (std::int64_t version = one.first; version <= one.last; ++version)
      if (!has.contains(version)) missing[one.name].insert(version);
  }
  std::vector<std::string> texts;
  texts.reserve(missing.size());
  for (const auto& [name, versions] : missing) {
    texts.push_back(versions.size() == 1 ? fmt::format("{} version {}", name.ToString(), *versions.begin())
                                         : fmt::format("{}: {} versions from {} to {}", name.ToString(),
                                                       versions.size(), *versions.begin(), *versions.rbegin()));
  }
  return texts;
}

}  // namespace rempart::keys
