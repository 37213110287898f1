#include "src/pkcs11/key_table.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "src/base/log.h"
#include "src/base/printable.h"
#include "src/pkcs11/operations.h"

namespace rempart::pkcs11 {

namespace {

constexpr std::size_t kMaxObjects = 1'000'000;
// A copy goes on working when the key on the token was destroyed, by the HSM's own tools or with the whole token.
// And an HSM may give the handle of a destroyed key to a new one.
constexpr std::chrono::seconds kSeenFor{10};

std::string Quoted(const std::string& label) { return "'" + Printable(label, 200) + "'"; }

// Not our copies in memory, which have the same label.
Template OnToken() {
  Template wanted;
  wanted.Add(CKA_TOKEN, true);
  return wanted;
}

bool IsKey(CK_OBJECT_CLASS kind) { return kind == CKO_SECRET_KEY || kind == CKO_PRIVATE_KEY; }

bool IsStoredFormOf(const std::string& stored, const std::string& label) {
  return stored == label || (label.size() > kShortLabelBytes && stored == Shorten(label).label);
}

// `listed` is the public key with that label, if one is known.
Answer<CK_OBJECT_HANDLE> FindPublicKey(const Session& s, const std::string& label, const std::string& id,
                                       CK_OBJECT_HANDLE listed) {
  if (listed != CK_INVALID_HANDLE && !id.empty()) {
    if (const auto read = ReadAttributes(s, listed, {CKA_ID}); read && read->front() == id) return listed;
  }
  Template wanted = OnToken();
  wanted.Add(CKA_CLASS, CKO_PUBLIC_KEY);
  if (id.empty()) {
    wanted.Add(CKA_LABEL, label);
  } else {
    wanted.Add(CKA_ID, id);
  }
  const auto found = FindObjects(s, std::move(wanted), 2);
  if (!found) return std::unexpected(found.error());
  if (found->size() == 1) return found->front();
  return Decline(Error::Transient("the HSM has " + std::string(found->empty() ? "no" : "more than one") +
                                  " public key for " + Quoted(label)));
}

Answer<std::string> ReadEcPublicKey(const Session& s, CK_OBJECT_HANDLE key) {
  const auto point = ReadAttributes(s, key, {CKA_EC_POINT});
  if (!point) return std::unexpected(point.error());
  return ToPublicKey(point->front());
}

}  // namespace

Answer<KeyPtr> KeyTable::Get(Lane& lane, const std::string& label) {
  KeyPtr key;
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = keys_.find(label); known != keys_.end()) key = known->second;
  }
  if (key == nullptr) {
    const std::scoped_lock changing(changing_);
    return Find(lane, label);
  }
  const MonoTime now = clock_.Mono();
  if (now - key->seen.load(std::memory_order_relaxed) < kSeenFor) return key;
  // A copy cannot become another key, so only one caller checks.
  if (key->in_use != key->on_token) key->seen.store(now, std::memory_order_relaxed);
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  // An error here ends the login. The search after the next login shows whether the key still exists.
  const auto there = ReadAttributes(*s, key->on_token, {CKA_LABEL, CKA_ID});
  if (!there) return std::unexpected(there.error());
  if (IsStoredFormOf(there->at(0), label) && there->at(1) == key->id) {
    key->seen.store(now, std::memory_order_relaxed);
    return key;
  }
  const std::scoped_lock changing(changing_);
  Forget(label);
  return Find(lane, label);
}

Answer<KeyPtr> KeyTable::Find(Lane& lane, const std::string& label) {
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = keys_.find(label); known != keys_.end()) return known->second;
  }
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const auto objects = ObjectsWithLabel(*s, label);
  if (!objects) return std::unexpected(objects.error());
  auto loaded = Load(lane, label, *objects);
  if (!loaded) return loaded;
  // An earlier process, or a Rename that failed, may have left it unsynced.
  if (Status synced = sync_.Sync(); !synced) return Decline(std::move(synced).error());
  const std::scoped_lock lock(mutex_);
  keys_.emplace(label, *loaded);
  return loaded;
}

Answer<std::vector<CK_OBJECT_HANDLE>> KeyTable::ObjectsWithLabel(const Session& s, const std::string& label) {
  KeyPair pair;
  {
    const std::scoped_lock lock(mutex_);
    if (const auto listed = listed_.find(label); listed != listed_.end()) pair = listed->second;
  }
  // Another process may have renamed or destroyed either half since.
  std::vector objects{pair.secret, pair.open};
  std::erase(objects, CK_OBJECT_HANDLE{CK_INVALID_HANDLE});
  const auto has_label = [&](CK_OBJECT_HANDLE object) {
    const auto read = ReadAttributes(s, object, {CKA_LABEL});
    return read && IsStoredFormOf(read->front(), label);
  };
  if (!objects.empty() && std::ranges::all_of(objects, has_label)) return objects;
  // One search for all kinds of objects: SoftHSM opens each object's file, whatever is asked for.
  return Search(s, label, true);
}

Answer<KeyPtr> KeyTable::Load(Lane& lane, const std::string& label, const std::vector<CK_OBJECT_HANDLE>& objects) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  auto key = std::make_shared<Key>();
  std::vector<std::string> about;  // the key's attributes
  for (const CK_OBJECT_HANDLE object : objects) {
    auto read = ReadAttributes(*s, object, {CKA_CLASS, CKA_KEY_TYPE, CKA_ID, CKA_SENSITIVE, CKA_EXTRACTABLE});
    if (!read) return std::unexpected(read.error());
    if (!IsKey(ToNumber(read->front()))) continue;
    if (!about.empty()) {
      return Decline(Error::Conflict("the HSM has several keys " + Quoted(label) + ": rename all but one"));
    }
    about = *std::move(read);
    key->on_token = object;
  }
  if (about.empty()) return Decline(Error::NotFound("the HSM has no key " + Quoted(label)));
  const std::pair kind(ToNumber(about[0]), ToNumber(about[1]));
  if (kind == std::pair(CKO_SECRET_KEY, CKK_AES)) {
    key->family = KeyFamily::kAes;
  } else if (kind == std::pair(CKO_PRIVATE_KEY, CKK_EC)) {
    key->family = KeyFamily::kEc;
  } else if (kind == std::pair(CKO_SECRET_KEY, CKK_GENERIC_SECRET)) {
    key->family = KeyFamily::kHmac;
  } else if (kind == std::pair(CKO_PRIVATE_KEY, CKK_RSA)) {
    key->family = KeyFamily::kRsa;
  } else {
    return Decline(Error::Invalid("the HSM's key " + Quoted(label) + " is not an AES, ECDSA, HMAC or RSA key"));
  }
  if (!StaysInside(about[3], about[4])) {
    return Decline(
        Error::Invalid("the HSM's key " + Quoted(label) + " is extractable or not sensitive, so it is not used"));
  }
  key->in_use = lane.login().Copy(key->on_token);
  key->id = about[2];
  key->seen = clock_.Mono();
  return key;
}

Answer<std::vector<KeyTable::StoredObject>> KeyTable::ReadObjects(const Session& s, const std::string& prefix) {
  std::unique_lock changing(changing_);
  const auto handles = FindObjects(s, OnToken(), kMaxObjects);
  changing.unlock();
  if (!handles) return std::unexpected(handles.error());
  std::vector<StoredObject> objects;
  for (const CK_OBJECT_HANDLE handle : *handles) {
    changing.lock();  // for each object: a key's first use waits for it, too
    const auto read = ReadAttributes(s, handle, {CKA_CLASS, CKA_LABEL});
    changing.unlock();
    if (!read && read.error().value == CKR_OBJECT_HANDLE_INVALID) continue;  // destroyed since the search
    if (!read) return std::unexpected(read.error());
    const std::string& label = read->at(1);
    if (label.starts_with(prefix) || label.starts_with(kShortPrefix))
      objects.push_back({handle, ToNumber(read->at(0)), label});
  }
  return objects;
}

Answer<std::vector<std::string>> KeyTable::List(Lane& lane, const std::string& prefix) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const auto objects = ReadObjects(*s, prefix);
  if (!objects) return std::unexpected(objects.error());
  LabelExpander expander;
  for (const StoredObject& object : *objects) expander.Add(object.label);
  std::map<std::string, KeyPair, std::less<>> found;
  std::set<std::string> twice;
  for (const StoredObject& object : *objects) {
    const auto label = expander.Expand(object.label);
    if (!label && !LabelExpander::IsPart(object.label))
      log::Warn("the HSM lacks a part of a key's name, so the key is not listed", {{"label", object.label}});
    if (!label || !label->starts_with(prefix)) continue;
    if (object.kind == CKO_PUBLIC_KEY) found[*label].open = object.handle;
    if (IsKey(object.kind) && std::exchange(found[*label].secret, object.handle) != CK_INVALID_HANDLE)
      twice.insert(*label);
  }
  std::erase_if(found, [](const auto& one) { return one.second.secret == CK_INVALID_HANDLE; });
  std::vector<std::string> labels;
  labels.reserve(found.size());
  const std::scoped_lock lock(mutex_);
  const auto is_gone = [&](const auto& one) { return one.first.starts_with(prefix) && !found.contains(one.first); };
  std::erase_if(keys_, is_gone);
  std::erase_if(listed_, is_gone);
  for (const auto& [label, pair] : found) {
    labels.push_back(label);
    if (twice.contains(label))
      listed_.erase(label);
    else
      listed_[label] = pair;
  }
  return labels;
}

Answer<std::string> KeyTable::PublicKey(Lane& lane, const std::string& label) {
  const auto key = Get(lane, label);
  if (!key) return std::unexpected(key.error());
  const bool rsa = (*key)->family == KeyFamily::kRsa;
  if (!rsa && (*key)->family != KeyFamily::kEc) {
    return Decline(Error::Invalid("the HSM's key " + Quoted(label) + " has no public key"));
  }
  CK_OBJECT_HANDLE listed = CK_INVALID_HANDLE;
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = public_keys_.find(label); known != public_keys_.end()) return known->second;
    if (const auto it = listed_.find(label); it != listed_.end()) listed = it->second.open;
  }
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  std::unique_lock changing(changing_);
  const auto object = FindPublicKey(*s, label, (*key)->id, listed);
  changing.unlock();
  if (!object) return std::unexpected(object.error());
  auto der = rsa ? ReadRsaPublicKey(*s, *object) : ReadEcPublicKey(*s, *object);
  if (!der) return der;
  const std::scoped_lock lock(mutex_);
  public_keys_.emplace(label, *der);
  return der;
}

KeyPtr KeyTable::Any() {
  const std::scoped_lock lock(mutex_);
  return keys_.empty() ? nullptr : keys_.begin()->second;
}

void KeyTable::Clear() {
  const std::scoped_lock lock(mutex_);
  may_hide_files_ = false;
  public_keys_.clear();
  keys_.clear();
  listed_.clear();
}

}  // namespace rempart::pkcs11
