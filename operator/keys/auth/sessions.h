// The sessions of pods that logged in, in memory alone: a restart ends all of them, and clients log in anew when they
// are told `permission denied`. Bounded: whoever logs in again and again ends his own oldest session, not others'.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "operator/keys/model/operations.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys {

using SessionPtr = std::shared_ptr<const Session>;

struct SessionLimits {
  std::size_t per_pod = 64;   // the one that was not used for longest ends for a new one
  std::size_t all = 100'000;  // likewise
  Duration longest = std::chrono::hours(24);
};

// Thread-safe.
class Sessions {
 public:
  using SecretBytes = std::function<Result<std::string>(std::size_t)>;
  // `clock` must outlive it. `secret_bytes`: randomness that nobody can guess.
  Sessions(Clock& clock, SecretBytes secret_bytes, SessionLimits limits = {});

  // `who` without token, accessor and created, which it gets here; `expires` is when the login token ends. Errors:
  // kDenied (it has ended already), kInternal.
  Result<SessionPtr> Open(Session who);
  // Null where there is none, or it has ended.
  SessionPtr Find(std::string_view token);
  void End(const Session& session);
  void EndPod(const std::string& pod_uid);
  std::size_t size() const;

 private:
  struct Entry {
    SessionPtr session;
    std::list<std::string>::iterator use;  // its place in uses_
    std::uint64_t used = 0;                // when, in uses of all
  };
  using Entries = std::unordered_map<std::string, Entry>;
  void Drop(Entries::iterator entry);
  void MakeRoom(const std::string& pod_uid);

  Clock& clock_;
  const SecretBytes secret_bytes_;
  const SessionLimits limits_;
  mutable std::mutex mutex_;
  // By the token's first half, which is no secret; the second is compared in constant time.
  Entries entries_;
  std::list<std::string> uses_;  // ids, the one that was used last in front
  std::uint64_t used_ = 0;
  std::unordered_map<std::string, std::vector<std::string>> pods_;  // ids by the pod's uid
};

}  // namespace rempart::keys
