#include "operator/keys/model/key_ring.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <ranges>
#include <utility>

#include "src/base/log.h"

namespace rempart::keys {
namespace {

constexpr std::chrono::seconds kBetweenReconnects{1};
// A version that is missing for longer is probably lost, and an empty HSM has thousands of them.
constexpr std::chrono::minutes kNewVersion{10};
constexpr std::chrono::seconds kBetweenReconnectsForOld{10};

void InsertVersion(KeyVersions& stored_key, StoredVersion version) {
  const auto place = std::ranges::lower_bound(stored_key.versions, version.version, {}, &StoredVersion::version);
  if (place == stored_key.versions.end() || place->version != version.version) {
    stored_key.versions.insert(place, std::move(version));
    return;
  }
  if (version.created > place->created) std::swap(version, *place);
  stored_key.duplicates.push_back(std::move(version));
}

}  // namespace

const StoredVersion* KeyVersions::Find(std::int64_t version) const {
  if (version == 0) return &versions.back();
  const auto found = std::ranges::lower_bound(versions, version, {}, &StoredVersion::version);
  return found == versions.end() || found->version != version ? nullptr : &*found;
}

std::vector<const StoredVersion*> KeyVersions::FindAll(std::int64_t version) const {
  std::vector<const StoredVersion*> all;
  if (const StoredVersion* newest = Find(version)) all.push_back(newest);
  for (const StoredVersion& one : duplicates)
    if (one.version == version) all.push_back(&one);
  return all;
}

bool KeyVersions::Has(std::int64_t version, WallTime created) const {
  return std::ranges::any_of(FindAll(version), [&](const StoredVersion* one) { return one->created == created; });
}

std::vector<std::string> KeyVersions::Labels() const {
  std::vector<std::string> labels;
  for (const auto* list : {&versions, &duplicates})
    for (const StoredVersion& one : *list) labels.push_back(one.label);
  return labels;
}

KeyRing::KeyRing(pkcs11::Token& token, std::string region, Clock& clock, Listener listener)
    : token_(token), region_(std::move(region)), clock_(clock), listener_(std::move(listener)) {}

Status KeyRing::Load() {
  const auto labels = token_.List(LabelPrefix(region_));
  const auto markers = labels ? token_.List(GrantPrefix()) : labels;
  if (!markers) return Fail(markers.error());
  std::vector<std::string> added, unlisted;
  {
    const std::scoped_lock lock(mutex_);
    std::ranges::set_difference(*labels, labels_, std::back_inserter(added));
    std::ranges::set_difference(labels_, *labels, std::back_inserter(unlisted));
    SetGrants(*markers);
  }
  for (const std::string& text : added) {
    const auto label = ReadKeyLabel(text);
    if (!label) {
      log::Warn("ignoring a key in the HSM whose label cannot be parsed", {{"label", text}});
      const std::scoped_lock lock(mutex_);
      labels_.insert(text);
    } else if (Put(*label, text) && loaded_ && listener_) {
      listener_(*label, true);
    }
  }
  loaded_ = true;
  // It may have been created after the list.
  for (const std::string& text : unlisted) {
    const auto there = token_.Has(text);
    if (!there) return Fail(there.error());
    if (!*there) Remove(text);
  }
  return {};
}

Status KeyRing::LoadNamed(const kube::ObjectKey& name) {
  const auto labels = token_.List(LabelPrefix(region_) + name.ToString() + "/");
  const auto markers = labels ? token_.List(GrantPrefix()) : labels;
  if (!markers) return Fail(markers.error());
  for (const std::string& text : *labels)
    if (const auto label = ReadKeyLabel(text); label && Put(*label, text) && listener_) listener_(*label, true);
  const std::scoped_lock lock(mutex_);
  SetGrants(*markers);
  return {};
}

void KeyRing::SetGrants(const std::vector<std::string>& labels) {
  const std::set grants(labels.begin(), labels.end());
  if (std::exchange(grants_, grants) == grants) return;
  for (auto& [name, stored_keys] : stored_keys_)
    for (KeyVersionsPtr& stored_key : stored_keys) ApplyGrants(stored_key);
}

bool KeyRing::empty() const {
  const std::scoped_lock lock(mutex_);
  return labels_.empty();
}

std::set<std::string> KeyRing::Labels() const {
  const std::scoped_lock lock(mutex_);
  return labels_;
}

KeyUsage KeyRing::UsageOf(const std::string& ns) const {
  const std::string prefix = LabelPrefix(region_) + ns + "/";
  KeyUsage usage;
  std::string previous;
  const std::scoped_lock lock(mutex_);
  for (auto at = labels_.lower_bound(prefix); at != labels_.end() && at->starts_with(prefix); ++at) {
    ++usage.versions;
    if (std::string id = KeyIdOf(*at); id != previous) {
      ++usage.keys;
      previous = std::move(id);
    }
  }
  return usage;
}

void KeyRing::ApplyGrants(KeyVersionsPtr& stored_key) const {
  const std::string prefix = GrantPrefix() + stored_key->id + "/";
  std::set<std::string> uids;
  for (auto at = grants_.lower_bound(prefix); at != grants_.end() && at->starts_with(prefix); ++at)
    uids.insert(at->substr(prefix.size()));
  if (uids == stored_key->granted_to) return;
  auto changed = std::make_shared<KeyVersions>(*stored_key);
  changed->granted_to = std::move(uids);
  stored_key = std::move(changed);
}

Status KeyRing::Grant(const kube::ObjectKey& name, const std::string& uid, const std::vector<KeyVersionsPtr>& used) {
  for (const KeyVersionsPtr& stored_key : KeysNamed(name)) {
    const bool wanted = stored_key->id != uid && std::ranges::contains(used, stored_key->id, &KeyVersions::id);
    const std::string label = GrantPrefix() + stored_key->id + "/" + uid;
    const bool stored = stored_key->granted_to.contains(uid);
    // A former store may be removed, so the current one needs the marker too.
    if (wanted ? stored && token_.PlaceOf(label).former_store.empty() : !stored) continue;
    Status changed = wanted ? token_.Make(label, pkcs11::KeyType::kAes256) : token_.Destroy(label);
    if (!changed && changed.error().kind != (wanted ? ErrorKind::kConflict : ErrorKind::kNotFound)) return changed;
    const std::scoped_lock lock(mutex_);
    grants_.erase(label);
    if (wanted) grants_.insert(label);
    for (KeyVersionsPtr& one : stored_keys_[name]) ApplyGrants(one);
  }
  return {};
}

bool KeyRing::Put(const KeyLabel& label, const std::string& text) {
  pkcs11::KeyPlace place = token_.PlaceOf(text);
  const std::scoped_lock lock(mutex_);
  if (!labels_.insert(text).second) return false;
  std::vector<KeyVersionsPtr>& stored_keys = stored_keys_[{label.ns, label.name}];
  const auto found = std::ranges::find(stored_keys, label.key_uid, &KeyVersions::id);
  KeyVersions stored_key = found != stored_keys.end() ? **found : KeyVersions{label.key_uid, label.algorithm, {}};
  if (stored_key.algorithm != label.algorithm) {
    log::Error("the HSM has one key with two algorithms; using the first", {{"label", text}});
    return false;
  }
  InsertVersion(stored_key, {label.version, label.created, text, std::move(place)});
  stored_key.destroyed = destroyed_.contains(KeyIdOf({label.ns, label.name}, label.key_uid));
  auto put = std::make_shared<const KeyVersions>(std::move(stored_key));
  ApplyGrants(put);
  if (found != stored_keys.end()) {
    *found = std::move(put);
  } else {
    stored_keys.push_back(std::move(put));
  }
  std::ranges::sort(stored_keys, {},
                    [](const KeyVersionsPtr& one) { return std::pair(one->versions.front().created, one->id); });
  return true;
}

void KeyRing::Add(const KeyLabel& label) { Put(label, ToText(label)); }

bool KeyRing::Has(const KeyLabel& label) const {
  const std::scoped_lock lock(mutex_);
  return labels_.contains(ToText(label));
}

Result<bool> KeyRing::Find(const KeyLabel& label) {
  const std::string text = ToText(label);
  auto there = token_.Has(text);
  if (there && *there && Put(label, text) && listener_) listener_(label, true);
  return there;
}

Result<bool> KeyRing::Search(const KeyLabel& label) {
  const MonoTime asked = clock_.Mono();
  if (auto there = Find(label); !there || *there) return there;
  const std::scoped_lock lock(reconnect_mutex_);
  if (reconnected_ && *reconnected_ > asked) return Find(label);
  if (reconnected_) {
    const Duration since = clock_.Mono() - *reconnected_;
    if (clock_.Now() - label.created > kNewVersion && since < kBetweenReconnectsForOld) return false;
    if (since < kBetweenReconnects) clock_.SleepFor(kBetweenReconnects - since, {});
  }
  const MonoTime begun = clock_.Mono();
  if (Status again = token_.Reconnect(); !again) return Fail(std::move(again).error());
  reconnected_ = begun;
  return Find(label);
}

bool KeyRing::Forget(const std::string& text) {
  const auto label = ReadKeyLabel(text);
  const std::scoped_lock lock(mutex_);
  if (labels_.erase(text) == 0 || !label) return false;
  public_keys_.erase(text);
  std::vector<KeyVersionsPtr>& stored_keys = stored_keys_[{label->ns, label->name}];
  const auto found = std::ranges::find(stored_keys, label->key_uid, &KeyVersions::id);
  if (found == stored_keys.end()) return false;
  KeyVersions stored_key = **found;
  const auto is_it = [&](const StoredVersion& one) { return one.label == text; };
  if (std::erase_if(stored_key.versions, is_it) + std::erase_if(stored_key.duplicates, is_it) == 0) return false;
  for (StoredVersion& one : std::exchange(stored_key.duplicates, {})) InsertVersion(stored_key, std::move(one));
  if (stored_key.versions.empty()) {
    stored_keys.erase(found);
  } else {
    *found = std::make_shared<const KeyVersions>(std::move(stored_key));
  }
  return true;
}

void KeyRing::MarkDestroyed(const kube::ObjectKey& name, const std::string& key_uid) {
  std::unique_lock lock(mutex_);
  if (!destroyed_.insert(KeyIdOf(name, key_uid)).second) return;
  const auto named = stored_keys_.find(name);
  if (named == stored_keys_.end()) return;
  const auto found = std::ranges::find(named->second, key_uid, &KeyVersions::id);
  if (found == named->second.end()) return;
  KeyVersions marked = **found;
  marked.destroyed = true;
  const auto label = ReadKeyLabel(marked.latest().label);
  *found = std::make_shared<const KeyVersions>(std::move(marked));
  lock.unlock();
  if (label && listener_) listener_(*label, true);
}

bool KeyRing::IsDestroyed(const kube::ObjectKey& name, const std::string& key_uid) const {
  const std::scoped_lock lock(mutex_);
  return destroyed_.contains(KeyIdOf(name, key_uid));
}

void KeyRing::Remove(const std::string& text) {
  const auto label = ReadKeyLabel(text);
  if (!Forget(text) || !label) return;
  log::Error("a key has disappeared from the HSM", {{"label", text}});
  if (listener_) listener_(*label, false);
}

std::vector<KeyVersionsPtr> KeyRing::KeysNamed(const kube::ObjectKey& key) const {
  const std::scoped_lock lock(mutex_);
  const auto found = stored_keys_.find(key);
  return found == stored_keys_.end() ? std::vector<KeyVersionsPtr>() : found->second;
}

Result<std::shared_ptr<const crypto::PublicKey>> KeyRing::PublicKeyOf(const std::string& label) {
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = public_keys_.find(label); known != public_keys_.end()) return known->second;
  }
  const auto der = token_.PublicKey(label);
  if (!der) return Fail(der.error());
  auto key = crypto::PublicKey::FromDer(*der);
  if (!key) return Fail(std::move(key).error());
  auto made = std::make_shared<const crypto::PublicKey>(*std::move(key));
  const std::scoped_lock lock(mutex_);
  return public_keys_[label] = std::move(made);
}

std::map<std::string, std::string> KeyRing::PublicKeysOf(const KeyVersions& stored_key, std::size_t count) {
  std::map<std::string, std::string> pems;
  if (!HasPublicKey(stored_key.algorithm)) return pems;
  for (const StoredVersion& version : stored_key.versions | std::views::reverse | std::views::take(count)) {
    const auto public_key = PublicKeyOf(version.label);
    if (public_key) pems[version.label] = (*public_key)->ToPem();
  }
  return pems;
}

}  // namespace rempart::keys
