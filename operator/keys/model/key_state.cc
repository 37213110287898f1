#include "operator/keys/model/key_state.h"

#include <algorithm>
#include <iterator>

namespace rempart::keys {
namespace {

bool Uses(const KeyChoice& choice, const KeyVersionsPtr& stored_key) {
  return stored_key == choice.versions || std::ranges::count(choice.others, stored_key) > 0;
}

// An entry for all TenantKeys that says FormerKey leaves open which keys a TenantKey is not to have.
bool IsDecided(const KeyInCluster& now) {
  const Returning* decision = FindDecision(now.key, now.region);
  return decision != nullptr && (!decision->former || (!decision->ns.empty() && !decision->name.empty()));
}

bool IsAboutSameKey(const KeyInCluster& now) {
  return now.saved != nullptr && now.choice.versions && now.saved->key_uids.front() == now.choice.versions->id;
}

}  // namespace

std::vector<KeyVersionsPtr> FindKeysOfPredecessor(const KeyInCluster& now) {
  if (now.saved == nullptr || now.key.meta.deleting || FindDecision(now.key, now.region) != nullptr) return {};
  std::vector<KeyVersionsPtr> keys;
  for (const std::string& id : now.saved->key_uids)
    if (const auto it = std::ranges::find(now.stored_keys, id, &KeyVersions::id);
        it != now.stored_keys.end() && !(*it)->destroyed)
      keys.push_back(*it);
  if (keys.empty() || keys.front()->id != now.saved->key_uids.front() || keys.front()->algorithm != now.key.algorithm)
    return {};
  const bool waits = now.choice.answer == KeyChoice::Answer::kWaits;
  if (now.key.meta.uid == now.saved->uid)
    return waits && now.status.IsAbout(*keys.front()) ? keys : std::vector<KeyVersionsPtr>();
  if (waits && now.status.latest == 0) return {keys.front()};
  const bool lacks_others = keys.size() > now.choice.others.size() + 1;
  return IsAboutSameKey(now) && now.status.IsAbout(*keys.front()) && lacks_others ? keys
                                                                                  : std::vector<KeyVersionsPtr>();
}

std::vector<KeyVersionsPtr> FindHiddenKeys(const KeyInCluster& now) {
  std::vector<KeyVersionsPtr> hidden;
  if (!IsAboutSameKey(now) || IsDecided(now)) return hidden;
  std::ranges::copy_if(now.stored_keys, std::back_inserter(hidden), [&](const KeyVersionsPtr& one) {
    return !one->destroyed && !Uses(now.choice, one) && !now.saved->declined.contains(one->id) &&
           std::ranges::count(now.saved->key_uids, one->id) == 0;
  });
  return hidden;
}

bool IsGivenHiddenKey(const KeyInCluster& now, const std::vector<KeyVersionsPtr>& hidden) {
  const Returning* decision = FindDecision(now.key, now.region);
  const std::vector<KeyVersionsPtr> keys = KeysOfLastUser(hidden);
  return decision != nullptr && decision->former && !keys.empty() && keys.size() == hidden.size() &&
         keys.front()->algorithm == now.key.algorithm &&
         (decision->key_uid.empty() || decision->key_uid == keys.front()->id);
}

std::optional<api::TenantKey> RestoreRestrictions(const api::TenantKey& key, const std::string& key_uid,
                                                  const KeyState& saved) {
  // Each edit raises the generation. So does a restore over the live object, which also names itself in a label.
  const bool was_edited = key.meta.uid == saved.uid && key.meta.generation > saved.generation &&
                          (key.restore_name.empty() || key.restore_name == saved.restore_name);
  const auto is_active = [&](std::int64_t version) { return key.StateOf(version) == api::VersionState::kActive; };
  if (was_edited || key_uid != saved.key_uids.front() || !key.Usable() ||
      (key.min_version >= saved.min_version && std::ranges::none_of(saved.disabled_versions, is_active)))
    return std::nullopt;
  api::TenantKey stricter = key;
  stricter.min_version = std::max(key.min_version, saved.min_version);
  stricter.disabled_versions.clear();
  std::ranges::set_union(key.disabled_versions, saved.disabled_versions,
                         std::back_inserter(stricter.disabled_versions));
  return stricter;
}

KeyState NextKeyState(const KeyInCluster& now, const std::string& namespace_uid) {
  const api::TenantKey& key = now.key;
  // The cache may have a namespace's successor already, while it still has the TenantKey.
  const bool has_namespace =
      now.saved != nullptr && key.meta.uid == now.saved->uid && !now.saved->namespace_uid.empty();
  KeyState state{.uid = key.meta.uid,
                 .namespace_uid = has_namespace ? now.saved->namespace_uid : namespace_uid,
                 .generation = key.meta.generation,
                 .min_version = key.min_version,
                 .disabled_versions = key.disabled_versions,
                 .restore_name = key.restore_name};
  for (const KeyVersionsPtr& one : now.choice.All()) state.key_uids.push_back(one->id);
  const bool declines_all = IsDecided(now) || (!IsAboutSameKey(now) && !now.status.hides_key);
  if (IsAboutSameKey(now)) state.declined = now.saved->declined;
  for (const KeyVersionsPtr& one : now.stored_keys)
    if (declines_all && !Uses(now.choice, one)) state.declined.insert(one->id);
  return state;
}

}  // namespace rempart::keys
