// An index of the HSM's keys, read from their labels. key_choice.h decides which one a TenantKey uses.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "operator/api/tenant_key.h"
#include "operator/keys/model/key_label.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/public_key.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

struct StoredVersion {
  std::int64_t version = 1;
  WallTime created{};
  std::string label;  // in the HSM
  pkcs11::KeyPlace place{};
};

// All versions of one key, the latest last. Never empty.
struct KeyVersions {
  std::string id;  // uid of the TenantKey that it was created for
  api::KeyAlgorithm algorithm = api::KeyAlgorithm::kAes256Gcm;
  std::vector<StoredVersion> versions;
  bool destroyed = false;  // on purpose: a backup has brought it back, and it must not be used
  // Older keys that have the number of one of `versions`, because a rotation followed the restore of an old backup.
  // They only decrypt and verify.
  std::vector<StoredVersion> duplicates{};
  std::set<std::string> granted_to{};  // uids of the other TenantKeys that an admin gave this key
  const StoredVersion& latest() const { return versions.back(); }
  const StoredVersion* Find(std::int64_t version) const;                  // 0: the latest; null where there is none
  std::vector<const StoredVersion*> FindAll(std::int64_t version) const;  // with its duplicates
  bool Has(std::int64_t version, WallTime created) const;
  std::vector<std::string> Labels() const;
};
using KeyVersionsPtr = std::shared_ptr<const KeyVersions>;

// How much of the HSM a namespace takes, with the keys of its deleted TenantKeys.
struct KeyUsage {
  std::int64_t keys = 0, versions = 0;
};

// Owned by the application. Thread-safe.
class KeyRing {
 public:
  // The limit per key. Each version is an object in the HSM, and some HSMs hold few.
  static constexpr std::size_t kMaxVersions = 1000;

  // Called outside the lock when a version appears in the HSM or disappears from it, but not for Add or the first Load.
  using Listener = std::function<void(const KeyLabel& label, bool present)>;

  // `token` and `clock` must outlive it.
  KeyRing(pkcs11::Token& token, std::string region, Clock& clock, Listener listener = {});

  // Reads all labels, which is slow in some HSMs. Call it until it succeeds, and then now and then, from one thread.
  Status Load();
  // Reads what another replica has added of one name, and the grants. Any thread.
  Status LoadNamed(const kube::ObjectKey& name);
  bool loaded() const { return loaded_; }
  bool empty() const;

  std::vector<KeyVersionsPtr> KeysNamed(const kube::ObjectKey& key) const;  // the oldest first
  std::set<std::string> Labels() const;
  KeyUsage UsageOf(const std::string& ns) const;
  bool Has(const KeyLabel& label) const;
  void Add(const KeyLabel& label);  // the HSM has it
  // Whether the HSM has it; then it is added. Search also reconnects before it says no, since SoftHSM can miss
  // another process's new key. It may wait a second for that.
  Result<bool> Find(const KeyLabel& label);
  Result<bool> Search(const KeyLabel& label);
  void Remove(const std::string& text);  // the HSM says that it has no such key
  // For a key that was destroyed on purpose: the listener is not called. Whether the ring had this version.
  bool Forget(const std::string& text);
  // Sets KeyVersions::destroyed, now and whenever the key appears. Calls the listener if the ring has the key.
  void MarkDestroyed(const kube::ObjectKey& name, const std::string& key_uid);
  bool IsDestroyed(const kube::ObjectKey& name, const std::string& key_uid) const;

  // Stores in the HSM that the TenantKey `uid` uses exactly these keys of its name, so that it keeps them when the
  // admin's entry is removed from the region. A status could not prove that: some tenants can write it.
  Status Grant(const kube::ObjectKey& name, const std::string& uid, const std::vector<KeyVersionsPtr>& used);

  // Returns the public key of one version. It is read from the HSM once.
  Result<std::shared_ptr<const crypto::PublicKey>> PublicKeyOf(const std::string& label);
  // PEM by label, of the newest `count` versions, as far as the HSM gives them. None for a symmetric key.
  std::map<std::string, std::string> PublicKeysOf(const KeyVersions& stored_key, std::size_t count);

 private:
  bool Put(const KeyLabel& label, const std::string& text);                     // whether it is new
  std::string GrantPrefix() const { return "rempart-grant/" + region_ + "/"; }  // then KEYUID/TENANTKEYUID
  void SetGrants(const std::vector<std::string>& labels);                       // with mutex_ held
  void ApplyGrants(KeyVersionsPtr& stored_key) const;                           // with mutex_ held

  pkcs11::Token& token_;
  const std::string region_;
  Clock& clock_;
  const Listener listener_;
  std::atomic<bool> loaded_ = false;
  mutable std::mutex mutex_;
  // All guarded by mutex_.
  std::unordered_map<kube::ObjectKey, std::vector<KeyVersionsPtr>, kube::ObjectKeyHash> stored_keys_;
  std::set<std::string> labels_;     // also those that name no version, or one that another key has
  std::set<std::string> destroyed_;  // see KeyIdOf
  std::set<std::string> grants_;     // labels
  std::unordered_map<std::string, std::shared_ptr<const crypto::PublicKey>> public_keys_;  // by label
  std::mutex reconnect_mutex_;                                                             // taken before mutex_
  std::optional<MonoTime> reconnected_;  // guarded by reconnect_mutex_
};

}  // namespace rempart::keys
