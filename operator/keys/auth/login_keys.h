// The HSM's keys that seal session tokens, labelled `rempart-login/REGION/KEYID`. The id is random, so replicas that
// start together may each create one. Tokens name their key, and all keys stay valid.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

// Returns that many cryptographically random bytes.
using SecretSource = std::function<Result<std::string>(std::size_t)>;

// Owned by SealedSessions. Thread-safe. `hsm` and `clock` must outlive it. Errors are kTransient.
class LoginKeys {
 public:
  LoginKeys(pkcs11::Token& hsm, std::string region, Clock& clock, SecretSource secret_bytes);

  // Lists the keys, and creates one if there is none.
  Status Load();
  bool loaded() const { return loaded_; }
  Status CheckLoaded() const;
  // The id that seals new tokens; "" if no key is known.
  std::string SealingId() const;
  // False only if a search that began after the id was first asked for did not find it. Searches are slow, so callers
  // share one a second and may wait for it.
  Result<bool> Has(const std::string& id);
  // The HSM said that it does not have this key.
  void Drop(const std::string& id);
  // Rises whenever a known key has disappeared.
  std::uint64_t lost() const { return lost_; }
  std::string Label(const std::string& id) const { return prefix_ + id; }

 private:
  Status Search(std::unique_lock<std::mutex>& lock, bool create);  // unlocks while it calls the HSM
  Result<std::set<std::string>> ListOrCreate(bool create);
  std::string FirstInCurrentStore(const std::set<std::string>& ids) const;

  pkcs11::Token& hsm_;
  const std::string region_, prefix_;
  Clock& clock_;
  const SecretSource secret_bytes_;
  std::atomic<bool> loaded_ = false;
  std::atomic<std::uint64_t> lost_ = 0;
  mutable std::mutex mutex_;
  std::condition_variable_any searched_;
  std::set<std::string> ids_, missing_;  // guarded by mutex_
  std::uint64_t begun_ = 0, done_ = 0;   // searches; guarded by mutex_
  Status last_search_;                   // guarded by mutex_
  MonoTime next_search_{};               // for an unknown id; guarded by mutex_
};

}  // namespace rempart::keys
