// The part of KeyTable that creates, renames and destroys keys.
#include <algorithm>
#include <utility>
#include <vector>

#include "src/base/hex.h"
#include "src/base/printable.h"
#include "src/pkcs11/key_table.h"

namespace rempart::pkcs11 {
namespace {

std::unexpected<Failure> NeedsNewLogin(std::string why) {
  return std::unexpected(Failure{Error::Transient(std::move(why)), Standing::kLost});
}

// `before` and `after` are sorted.
bool AreFilesGone(const KeyPair& pair, const std::vector<std::string>& before, const std::vector<std::string>& after) {
  const int objects = (pair.secret != CK_INVALID_HANDLE ? 1 : 0) + (pair.open != CK_INVALID_HANDLE ? 1 : 0);
  const auto is_gone = [&](const std::string& name) { return !std::ranges::binary_search(after, name); };
  return before.empty() || std::ranges::count_if(before, is_gone) >= objects;
}

}  // namespace

Answer<void> KeyTable::Make(Lane& lane, const std::string& label, KeyType type) {
  const std::scoped_lock changing(changing_);
  const auto there = Find(lane, label);
  const ErrorKind kind = there ? ErrorKind::kConflict : there.error().error.kind;
  if (kind == ErrorKind::kConflict || kind == ErrorKind::kInvalid)
    return Decline(Error::Conflict("the HSM has a key '" + Printable(label, 200) + "' already"));
  if (kind != ErrorKind::kNotFound) return std::unexpected(there.error());
  return CreateAndRelabel(lane, label, type);
}

Answer<void> KeyTable::CreateAndRelabel(Lane& lane, const std::string& label, KeyType type) {
  const auto random = lane.NewIv();
  if (!random) return std::unexpected(random.error());
  const std::string staged = std::string(kStagedPrefix) + ToHex(*random);
  if (auto created = Create(lane, staged, type); !created) return created;
  auto renamed = Relabel(lane, staged, label);
  if (renamed || renamed.error().standing != Standing::kSound) return renamed;
  // Else each retry would leave a key behind, until the HSM is full.
  const auto s = lane.session();
  if (const auto pair = s ? Locate(*s, staged) : std::unexpected(s.error())) DestroyPair(*s, *pair);
  return renamed;
}

bool KeyTable::HasRoom(Lane& lane) {
  const std::unique_lock changing(changing_, std::try_to_lock);
  const auto s = lane.session();
  if (!changing || !s) return false;
  const auto made = MakeKey(*s, std::string(kStagedPrefix) + "room", KeyType::kEcP256, true);
  if (made) DestroyPair(*s, *made);
  return made.has_value();
}

Answer<void> KeyTable::Stage(Lane& lane, const std::string& label, KeyType type) {
  const std::scoped_lock changing(changing_);
  // Only a rename finds out how the HSM stores a long label.
  return label.size() > kShortLabelBytes ? CreateAndRelabel(lane, label, type) : Create(lane, label, type);
}

// changing_ is not held during the generation, or the first use of any key would wait for it. A search in SoftHSM must
// not meet a key that is half written to the token, so a software module generates it in memory, and it is then copied.
Answer<void> KeyTable::StageRsa(Lane& lane, const std::string& label, KeyType type, const std::atomic<bool>& given_up) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const bool in_memory = lane.login().is_software();
  auto made = MakeKey(*s, label, type, !in_memory);
  if (made && in_memory) {
    const KeyPair generated = *made;
    std::unique_lock changing(changing_);
    made = CopyToToken(*s, generated);
    DestroyPair(*s, generated);
    changing.unlock();
    // The module cannot copy.
    if (!made && made.error().standing == Standing::kSound) made = MakeKey(*s, label, type, true);
  }
  if (!made) return std::unexpected(made.error());
  const std::scoped_lock lock(changing_);
  if (given_up) {
    DestroyPair(*s, *made);
    return Decline(Error::Transient("the RSA key generation timed out"));
  }
  const std::scoped_lock listing(mutex_);
  listed_[label] = *made;
  return {};
}

Answer<void> KeyTable::Rename(Lane& lane, const std::string& from, const std::string& to) {
  const std::scoped_lock changing(changing_);
  return Relabel(lane, from, to);
}

Answer<void> KeyTable::Destroy(Lane& lane, const std::string& label) {
  const std::scoped_lock changing(changing_);
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const auto before = RemovableObjectFiles(lane.login().folder());
  if (!before) {
    may_hide_files_ = true;
    return Decline(before.error());
  }
  if (may_hide_files_) return NeedsNewLogin("SoftHSM must read its files again before it destroys a key");
  const auto found = Locate(*s, label);
  const ErrorKind why_not = found ? ErrorKind::kInternal : found.error().error.kind;
  if (!found && why_not != ErrorKind::kNotFound && why_not != ErrorKind::kConflict)
    return std::unexpected(found.error());
  const KeyPair pair = found.value_or(KeyPair{});
  if (auto destroyed = DestroyLabel(lane, label, pair); !destroyed) return destroyed;
  const auto after = RemovableObjectFiles(lane.login().folder());
  if (!after || !AreFilesGone(pair, *before, *after)) {
    may_hide_files_ = true;
    return NeedsNewLogin("SoftHSM did not remove the file of the key '" + Printable(label, 200) + "'");
  }
  if (why_not == ErrorKind::kNotFound) return std::unexpected(found.error());
  return {};
}

Answer<void> KeyTable::DestroyLabel(Lane& lane, const std::string& label, const KeyPair& pair) {
  const auto search = [&]() -> Answer<std::vector<CK_OBJECT_HANDLE>> {
    const auto s = lane.session();
    if (!s) return std::unexpected(s.error());
    // Not only token objects: copies in memory have the label too. So has a public key that a crash left behind.
    return Search(*s, label, false);
  };
  Forget(label);
  auto objects = search();
  if (!objects) return std::unexpected(objects.error());
  if (pair.open != CK_INVALID_HANDLE && std::ranges::count(*objects, pair.open) == 0) objects->push_back(pair.open);
  if (auto destroyed = DestroyObjects(lane, *objects); !destroyed) return destroyed;
  lane.CloseSession();  // a module may hide a key only from the session that destroyed it
  objects = search();
  if (!objects) return std::unexpected(objects.error());
  if (objects->empty()) return {};
  return Decline(Error::Transient("the HSM still has the key '" + Printable(label, 200) +
                                  "', although C_DestroyObject reported success"));
}

Answer<void> KeyTable::DestroyObjects(Lane& lane, const std::vector<CK_OBJECT_HANDLE>& objects) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  for (const CK_OBJECT_HANDLE object : objects) {
    const CK_RV value = s->module->C_DestroyObject(s->handle, object);
    if (value == CKR_OK) continue;
    auto refused = Refused("C_DestroyObject", value);
    // SoftHSM drops the object from its memory first, and returns this if it then cannot remove the file.
    if (value == CKR_FUNCTION_FAILED && lane.login().is_soft_hsm()) {
      may_hide_files_ = true;
      refused.error().standing = Standing::kLost;
    }
    return refused;
  }
  // Also if nothing was found: a process that was killed may have removed it.
  if (Status synced = sync_.SyncRemovals(); !synced) return Decline(std::move(synced).error());
  return {};
}

Answer<void> KeyTable::Create(Lane& lane, const std::string& label, KeyType type) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const auto made = MakeKey(*s, label, type, true);
  if (!made) return std::unexpected(made.error());
  const std::scoped_lock lock(mutex_);
  listed_[label] = *made;
  return {};
}

Answer<void> KeyTable::Relabel(Lane& lane, const std::string& from, const std::string& to) {
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  const auto pair = Locate(*s, from);
  if (!pair) return std::unexpected(pair.error());
  Forget(from);
  if (auto stored = StoreLabel(*s, *pair, to); !stored) return stored;
  const std::scoped_lock lock(mutex_);
  listed_[to] = *pair;
  return {};
}

Answer<KeyPair> KeyTable::Locate(const Session& s, const std::string& label) {
  const auto missing = [&] { return Decline(Error::NotFound("the HSM has no key '" + Printable(label, 200) + "'")); };
  const auto objects = ObjectsWithLabel(s, label);
  if (!objects) return std::unexpected(objects.error());
  KeyPair pair;
  std::vector<std::string> about;
  for (const CK_OBJECT_HANDLE object : *objects) {
    auto read = ReadAttributes(s, object, {CKA_CLASS, CKA_ID});
    if (!read) return std::unexpected(read.error());
    if (ToNumber(read->front()) == CKO_PUBLIC_KEY) {
      pair.open = object;
    } else if (pair.secret != CK_INVALID_HANDLE) {
      return Decline(Error::Conflict("the HSM has several keys '" + Printable(label, 200) + "'"));
    } else {
      pair.secret = object;
      about = *std::move(read);
    }
  }
  if (about.empty()) return missing();
  if (ToNumber(about[0]) != CKO_PRIVATE_KEY || pair.open != CK_INVALID_HANDLE) return pair;
  // A crash came between the two labels, or destroyed the public key.
  Template wanted;
  wanted.Add(CKA_TOKEN, true).Add(CKA_CLASS, CKO_PUBLIC_KEY).Add(CKA_ID, about[1]);
  const auto found = FindObjects(s, std::move(wanted), 1);
  if (!found) return std::unexpected(found.error());
  if (found->empty()) return missing();
  pair.open = found->front();
  return pair;
}

void KeyTable::Forget(const std::string& label) {
  const std::scoped_lock lock(mutex_);
  keys_.erase(label);
  public_keys_.erase(label);
  listed_.erase(label);
}

}  // namespace rempart::pkcs11
