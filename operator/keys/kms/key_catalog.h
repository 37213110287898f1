// The versions that the HSM has, compared with those that this node has seen before. Owned by the Plugin. Thread-safe.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "operator/keys/kms/login_grace.h"
#include "operator/keys/kms/node_state.h"
#include "operator/keys/kms/versions.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/pkcs11/token.h"

namespace rempart::keys::kms {

// How often the HSM is searched, and how often while something is wrong.
inline constexpr std::chrono::seconds kRefreshEvery{20}, kRefreshWhileFailing{3};

class KeyCatalog {
 public:
  struct Snapshot {
    std::vector<Version> versions;  // as last seen, oldest first
    // Why the last one must not encrypt: the HSM is unavailable (kTransient), or see CheckToken.
    Status usable = Fail(Error::Transient("the HSM is not connected yet"));
    Labels token;
    NodeState state;
    std::optional<KeyId> missed_rotation;  // a newer version that an API server has asked for, and the token lacks
  };

  // Reads STATE/known-keys.json. `connect` opens the token if it is not open; it is called by one thread at a time.
  // For `expected`, see CheckToken.
  KeyCatalog(pkcs11::Token& token, std::function<Status()> connect, const std::string& state_dir,
             std::optional<KeyId> expected, Clock& clock);

  Snapshot snapshot() const;
  Result<Version> Current() const;
  // OK unless the file is there and could not be read: then nobody knows whether this node has used a key.
  Status CheckStateFile() const;

  // Waits for a slow login. Reconnects if the token lacks a known key, or `wanted`.
  void Refresh(const std::optional<KeyId>& wanted = std::nullopt);
  void RefreshIfDue();  // waits neither for another thread's, nor for a slow login
  // Searches the HSM for a key that is not known to be there: another plugin may just have created it.
  // Errors: kNotFound, kTransient during a login, or why the token is not usable.
  Result<Version> Find(const KeyId& id);

  void NoteUse(const KeyId& id, bool encrypted);
  void NoteCreator(const KeyId& id, const std::string& node);
  void NoteRecorded(const std::string& label);
  // Writes the file if anything has changed. Nothing else waits for the disk.
  Status Save();

 private:
  struct Miss {
    MonoTime searched, reconnect_at;
    Duration pause{0};  // between reconnects for this key
  };

  std::optional<Version> Lookup(const KeyId& id) const;
  std::optional<Result<Labels>> ListLabels();
  bool Search(bool may_reconnect, const std::optional<KeyId>& wanted);
  void SearchForMissed(const KeyId& id);
  bool MayReconnect() const;
  void NoteMissedRotation(const KeyId& id);
  void CheckMissedRotation();  // with mutex_ held
  void Publish(const Result<Labels>& labels);

  pkcs11::Token& token_;
  const std::function<Status()> connect_;
  const std::string file_;
  const std::optional<KeyId> expected_;
  Clock& clock_;

  std::mutex searching_;                            // is taken before mutex_
  std::optional<MonoTime> searched_, reconnected_;  // guarded by searching_
  std::map<KeyId, Miss> missed_;                    // guarded by searching_
  LoginGrace login_;                                // guarded by searching_
  bool postponed_ = false;                          // the last search met a login; guarded by searching_

  mutable std::mutex saving_;  // guards the next two, and is taken before mutex_
  NodeState saved_;
  Status readable_;

  mutable std::mutex mutex_;
  Snapshot now_;  // guarded by mutex_
};

}  // namespace rempart::keys::kms
