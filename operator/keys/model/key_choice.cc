#include "operator/keys/model/key_choice.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

namespace rempart::keys {
namespace {

std::vector<KeyVersionsPtr> FormerKeys(const api::TenantKey& key, std::vector<KeyVersionsPtr> stored_keys) {
  std::erase_if(stored_keys, [&](const KeyVersionsPtr& one) { return one->id == key.meta.uid; });
  return stored_keys;
}

// Labels have the time only to the second. Within one second, a key that was given back to a TenantKey counts as older
// than the key that was created for that TenantKey.
std::vector<KeyVersionsPtr> OldestFirst(const std::vector<KeyVersionsPtr>& keys) {
  std::vector<KeyVersionsPtr> sorted = keys;
  std::ranges::stable_sort(sorted, {}, [&](const KeyVersionsPtr& one) {
    const auto successors =
        std::ranges::count_if(keys, [&](const KeyVersionsPtr& other) { return one->granted_to.contains(other->id); });
    return std::pair(one->versions.front().created, -successors);
  });
  return sorted;
}

// Returns the key that the entry names; else the one in use, so that a key which appears later replaces none; else the
// one that the last TenantKey used.
KeyVersionsPtr FindFormer(const std::vector<KeyVersionsPtr>& former, const Returning& entry, const KeyStatus& status) {
  const auto found = std::ranges::find_if(former, [&](const KeyVersionsPtr& one) {
    return entry.key_uid.empty() ? status.IsAbout(*one) : one->id == entry.key_uid;
  });
  if (found != former.end()) return *found;
  return former.empty() || !entry.key_uid.empty() ? nullptr : KeysOfLastUser(former).front();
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
    // Nor does it guess among the keys of several TenantKeys: the newest may be a mistake that was corrected.
    const std::vector<KeyVersionsPtr> former = FormerKeys(key, stored_keys);
    if (!by_name && !uses_former && decision->key_uid.empty() && KeysOfLastUser(former).size() < former.size())
      return {Answer::kWaits, nullptr};
    if (KeyVersionsPtr found = FindFormer(former, *decision, status)) return {Answer::kHas, found};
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
  return std::ranges::contains(decision->other_key_uids, stored_key.id);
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

std::vector<KeyVersionsPtr> KeysOfLastUser(const std::vector<KeyVersionsPtr>& stored_keys) {
  if (stored_keys.empty()) return {};
  const KeyVersions& newest = *stored_keys.back();
  std::vector<std::string> users{newest.id};
  users.append_range(newest.granted_to);
  std::vector<KeyVersionsPtr> most;
  for (const std::string& user : users) {
    std::vector<KeyVersionsPtr> used;
    std::ranges::copy_if(stored_keys, std::back_inserter(used), [&](const KeyVersionsPtr& one) {
      return one->destroyed == newest.destroyed && (one->id == user || one->granted_to.contains(user));
    });
    if (used.size() > most.size()) most = std::move(used);
  }
  return OldestFirst(most);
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
  // An entry that names no keys gives all that the last TenantKey had.
  std::vector<KeyVersionsPtr> together;
  if (entry != nullptr && entry->former && entry->key_uid.empty() && entry->other_key_uids.empty())
    together = KeysOfLastUser(FormerKeys(key, stored_keys));
  if (std::ranges::count(together, choice.versions) == 0) together.clear();
  // A destroyed key must not decrypt beside a live one, and a live one must not be destroyed with it.
  for (const KeyVersionsPtr& other : stored_keys) {
    if (other != choice.versions && other->destroyed == choice.versions->destroyed &&
        (AlsoUses(key, *other, entry) || std::ranges::count(together, other) > 0))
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
