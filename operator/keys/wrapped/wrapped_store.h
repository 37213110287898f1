// A key store without an HSM. Each key is an immutable object, encrypted with a wrapping key and bound to its label.
// The root key encrypts the wrapping key, and each object carries that ciphertext. Keys are used in this process's
// memory.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <thread>
#include <unordered_map>
#include "operator/keys/wrapped/root_key.h"
#include "operator/keys/wrapped/unlisted_copies.h"
#include "operator/keys/wrapped/wrapped_objects.h"
#include "src/crypto/memory_key.h"

namespace rempart::keys {

struct WrappedOptions {
  std::string region;
  Duration grace{};                          // how long keys serve while the root is unavailable
  bool creates = false;                      // false for a backup
  const UnlistedCopies* unlisted = nullptr;  // outlives the store
};

// Shared by the stores and their owner; `clock` outlives it. Thread-safe, but one thread at a time calls Probe.
class WrappedStore final : public pkcs11::Token {
 public:
  WrappedStore(Root root, std::unique_ptr<WrappedObjects> objects, WrappedOptions options, Clock& clock)
      : root_(std::move(root)), objects_(std::move(objects)), options_(std::move(options)), clock_(clock) {}
  ~WrappedStore() override;
  WrappedStore(const WrappedStore&) = delete;
  WrappedStore& operator=(const WrappedStore&) = delete;

  const Root& root() const { return root_; }
  Result<std::vector<WrappedKey>> ListOfOtherRoots() { return objects_->ListOfOtherRoots(); }
  WrappedObjects& objects() { return *objects_; }
  // Stores the key under this root too, unless the label is taken.
  Status CopyFrom(WrappedStore& other, const std::string& label);

  // The first call opens the store, and waits a few seconds for that. Its own thread then asks the root twice a minute
  // whether it still decrypts. If it was disabled, or the grace period is over, all keys are wiped until it does again.
  Status Probe() override;
  std::string Warning() override;
  pkcs11::TokenLimits Limits() override { return {.protection = pkcs11::kWrapped}; }

  Status Make(const std::string& label, pkcs11::KeyType type) override;
  Status Stage(const std::string& label, pkcs11::KeyType type) override { return Make(label, type); }
  Status Rename(const std::string& from, const std::string& to) override;
  Status Destroy(const std::string& label) override;
  Status Reconnect() override { return {}; }
  Result<bool> Has(const std::string& label) override;
  Result<std::vector<std::string>> List(const std::string& prefix) override;  // skips objects that do not decrypt
  Result<std::string> Encrypt(const std::string& label, std::string_view plaintext,
                              std::string_view associated) override;
  Result<std::string> Decrypt(const std::string& label, std::string_view sealed, std::string_view associated) override;
  Result<std::string> Sign(const std::string& label, std::string_view digest) override;
  Result<std::string> SignRsa(const std::string& label, std::string_view digest,
                              const crypto::RsaScheme& scheme) override;
  Result<std::string> Hmac(const std::string& label, crypto::Hash hash, std::string_view message) override;
  Result<std::string> PublicKey(const std::string& label) override;
  Result<std::string> RandomBytes(std::size_t count) override;

 private:
  using KeyPtr = std::shared_ptr<const crypto::MemoryKey>;
  struct Unwrapped {
    std::string algorithm;
    KeyPtr key;
  };

  // These are in wrapped_root.cc, for the thread that checks the root.
  void WatchRoot(const std::stop_token& stop);
  bool CheckRoot();
  Status OpenWrappingKey();
  Result<std::string> FindOrCreateWrappingKey();
  Result<std::string> ReplaceWrappingKey(const std::string& outdated);
  Status AdoptKeys();

  Result<KeyPtr> WrappingKey(const std::string& ciphertext);  // kInvalid if it is not the root's
  Result<Unwrapped> Unwrap(const WrappedKey& object);         // kNotFound if it does not decrypt
  Result<Unwrapped> Fetch(const std::string& label);
  Result<Unwrapped> Cached(const std::string& label);
  Result<KeyPtr> KeyFor(const std::string& label, std::string_view algorithm);
  Status Store(const std::string& label, const std::string& algorithm, std::string_view bytes);
  void Forget(const std::string& label);

  const Root root_;
  const std::unique_ptr<WrappedObjects> objects_;
  const WrappedOptions options_;
  Clock& clock_;
  // For the thread that checks the root.
  MonoTime confirmed_{};
  bool has_adopted_ = false, follows_rotation_ = true;

  std::shared_mutex mutex_;  // guards the members below; never held during a call to the root or the API server
  Status open_ = Fail(Error::Transient("the root key is not connected yet"));
  std::string warning_;
  std::string wrapping_;  // the ciphertext of the wrapping key for new objects; only that thread writes it
  std::map<std::string, KeyPtr> wrapping_keys_;  // by ciphertext; null for one that the root refused
  std::unordered_map<std::string, Unwrapped> keys_;
  bool was_checked_ = false;
  std::condition_variable_any checked_;
  std::jthread watcher_;
};

}  // namespace rempart::keys
