#include "operator/keys/model/key_choice.h"

#include <algorithm>
#include <ranges>

namespace rempart::keys {
namespace {

// Returns the key that the entry names; else the one in use, so that a key which appears later replaces none; else the
// newest.
KeyVersionsPtr FindFormer(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                          const Returning& entry, const KeyStatus& status) {
  KeyVersionsPtr newest;
  for (const KeyVersionsPtr& stored_key : stored_keys) {
    if (stored_key->id == key.meta.uid || (!entry.key_uid.empty() && stored_key->id != entry.key_uid)) continue;
    if (status.IsAbout(*stored_key)) return stored_key;
    newest = stored_key;
  }
  return newest;
}

KeyChoice ApplyDecision(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                        const Returning* decision, const KeyStatus& status) {
  using Answer = KeyChoice::Answer;
  const auto own_at = std::ranges::find(stored_keys, key.meta.uid.ToString(), &KeyVersions::id);
  const KeyVersionsPtr own = own_at == stored_keys.end() ? nullptr : *own_at;
  const bool by_name = decision != nullptr && !decision->ns.empty() && !decision->name.empty();
  const bool uses_former =
      !(own && status.IsAbout(*own)) &&
      std::ranges::any_of(stored_keys, [&](const KeyVersionsPtr& stored_key) { return status.IsAbout(*stored_key); });
  if (decision == nullptr && (!own || uses_former)) {
    for (const KeyVersionsPtr& stored_key : stored_keys | std::views::reverse) {
      if (stored_key->granted_to.contains(key.meta.uid) && (!uses_former || status.IsAbout(*stored_key)))
        return {Answer::kHas, stored_key};
    }
  }
  // Without its entry, a corrected TenantKey must not revert to the mistaken key.
  if (decision == nullptr && uses_former) return {Answer::kWaits, nullptr};
  // An entry for many keys, as after a restore, takes no key away from a TenantKey that uses its own.
  if (decision != nullptr && decision->former && (!own || uses_former || by_name)) {
    // Nor does it guess among several: the newest may be a mistake that was corrected.
    if (!by_name && !uses_former && decision->key_uid.empty() && stored_keys.size() > 1)
      return {Answer::kWaits, nullptr};
    if (KeyVersionsPtr former = FindFormer(key, stored_keys, *decision, status)) return {Answer::kHas, former};
    if (!own || (!decision->key_uid.empty() && decision->key_uid != own->id)) return {Answer::kFormerMissing, nullptr};
  }
  if (own) return {Answer::kHas, own};
  return {decision != nullptr || stored_keys.empty() ? Answer::kCreates : Answer::kWaits, nullptr};
}

// An entry with the TenantKey's name says which keys it has. Without one, it keeps those that it was given.
bool AlsoUses(const api::TenantKey& key, const KeyVersions& stored_key, const Returning* decision) {
  if (stored_key.id == key.meta.uid) return true;
  if (decision != nullptr && !decision->former) return false;
  if (decision == nullptr || decision->ns.empty() || decision->name.empty())
    return stored_key.granted_to.contains(key.meta.uid);
  return std::ranges::find(decision->other_key_uids, stored_key.id) != decision->other_key_uids.end();
}

}  // namespace

const Returning* FindDecision(const api::TenantKey& key, const Region* region) {
  if (region == nullptr) return nullptr;
  const auto it = std::ranges::find_if(region->returning, [&](const Returning& entry) {
    return (entry.ns.empty() || entry.ns == key.meta.key.ns) &&
           (entry.name.empty() || entry.name == key.meta.key.name) && key.meta.created <= entry.created_until;
  });
  return it == region->returning.end() ? nullptr : &*it;
}

std::vector<KeyVersionsPtr> KeyChoice::All() const {
  std::vector<KeyVersionsPtr> all = others;
  if (versions) all.insert(all.begin(), versions);
  return all;
}

KeyChoice ChooseKeyVersions(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                            const Region* region, const KeyStatus& status) {
  return ChooseByEntry(key, stored_keys, FindDecision(key, region), status);
}

KeyChoice ChooseByEntry(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                        const Returning* entry, const KeyStatus& status) {
  if (status.latest > 0 &&
      std::ranges::none_of(stored_keys, [&](const KeyVersionsPtr& stored_key) { return status.IsAbout(*stored_key); }))
    return {KeyChoice::Answer::kMissing, nullptr};
  KeyChoice choice = ApplyDecision(key, stored_keys, entry, status);
  if (!choice.versions) return choice;
  if (choice.versions->destroyed) choice.answer = KeyChoice::Answer::kDestroyed;
  // A destroyed key must not decrypt beside a live one, and a live one must not be destroyed with it.
  for (const KeyVersionsPtr& other : stored_keys) {
    if (other != choice.versions && other->destroyed == choice.versions->destroyed && AlsoUses(key, *other, entry))
      choice.others.push_back(other);
  }
  // Another key with the latest version's number does not stand in for it.
  const bool has_latest =
      status.versions.empty() || choice.versions->Has(status.versions.back().version, status.versions.back().created);
  choice.behind =
      status.IsAbout(*choice.versions) && (choice.versions->latest().version < status.latest || !has_latest);
  return choice;
}

}  // namespace rempart::keys
