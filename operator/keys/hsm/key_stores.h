// The current key store and the former ones, as one token. New keys go to the current store. A former store, such as
// SoftHSM after a move or a restored backup, only serves the keys that it has. A key is destroyed in all of them.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <shared_mutex>
#include <string>
#include <vector>

#include <map>
#include "src/pkcs11/token.h"

namespace rempart::keys {

using TokenPtr = std::shared_ptr<pkcs11::Token>;

struct FormerStore {
  std::string name;
  std::string folder;  // of its SoftHSM token, if that is on this replica's volume
  std::function<Result<TokenPtr>()> open;
  Result<TokenPtr> token = Fail(Error::Transient("it is not open yet"));
};

// What one store holds now.
struct StoreContent {
  std::string name;  // "" for the current store
  std::string folder, protection;
  Result<std::set<std::string>> labels;
};

// Owned by the application; `current` and `clock` outlive it. Thread-safe. An unavailable former store costs only its
// own keys: List and Has skip it, so ask CheckComplete before you conclude that a key does not exist.
class KeyStores final : public pkcs11::Token {
 public:
  // Deletes what else the replica has of a key that is being destroyed.
  using EraseCopies = std::function<Status(const std::string& label)>;

  KeyStores(pkcs11::Token& current, Clock& clock, EraseCopies erase_copies = {})
      : current_(current), clock_(clock), erase_copies_(std::move(erase_copies)) {}

  // These two are for one thread at a time. Call Keep every few seconds: it opens former stores, and probes them.
  void Add(FormerStore store);
  void Keep();

  Status CheckComplete() const;  // kTransient, naming a former store that is unavailable
  std::vector<FormerStore> Former() const;
  std::vector<StoreContent> Contents(const std::string& prefix);  // the current store first; asks each
  // While it is frozen, no staged key gets its real label.
  void Freeze(bool frozen);

  Status Make(const std::string& label, pkcs11::KeyType type) override;
  Status Stage(const std::string& label, pkcs11::KeyType type) override { return current_.Stage(label, type); }
  Status Rename(const std::string& from, const std::string& to) override;
  Status Destroy(const std::string& label) override;
  Status Reconnect() override { return current_.Reconnect(); }
  Result<bool> Has(const std::string& label) override;
  Result<std::vector<std::string>> List(const std::string& prefix) override;
  Result<std::string> Encrypt(const std::string& label, std::string_view plaintext,
                              std::string_view associated) override;
  Result<std::string> Decrypt(const std::string& label, std::string_view sealed, std::string_view associated) override;
  Result<std::string> Sign(const std::string& label, std::string_view digest) override;
  Result<std::string> SignRsa(const std::string& label, std::string_view digest,
                              const crypto::RsaScheme& scheme) override;
  Result<std::string> Hmac(const std::string& label, crypto::Hash hash, std::string_view message) override;
  Result<std::string> PublicKey(const std::string& label) override;
  Result<std::string> RandomBytes(std::size_t count) override { return current_.RandomBytes(count); }
  Status Probe() override { return current_.Probe(); }
  Duration Stuck() override { return current_.Stuck(); }
  std::string Warning() override;
  pkcs11::TokenLimits Limits() override { return current_.Limits(); }
  pkcs11::KeyPlace PlaceOf(const std::string& label) override;

 private:
  template <class Use>
  Result<std::string> WithStoreOf(const std::string& label, Use use);

  pkcs11::Token& current_;
  Clock& clock_;
  const EraseCopies erase_copies_;
  MonoTime next_open_{};  // for Keep alone
  std::atomic<bool> has_former_ = false;
  std::shared_mutex freezing_;  // held shared during a Rename
  bool frozen_ = false;         // guarded by freezing_

  mutable std::shared_mutex mutex_;  // guards the members below; never held during a call to a store
  std::vector<FormerStore> former_;
  std::map<std::string, std::size_t> routes_;  // labels that the current store lacks, with an index into former_
};

}  // namespace rempart::keys
