// Sessions whose tokens were decrypted lately, so that a request needs no HSM call to be authenticated. Losing an
// entry costs one decryption and ends no session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "operator/keys/model/operations.h"
#include "src/base/clock.h"

namespace rempart::keys {

using SessionPtr = std::shared_ptr<const Session>;

// Owned by SealedSessions. Thread-safe.
class SessionCache {
 public:
  struct Limits {
    std::size_t per_pod = 256;  // above it, the pod's least recently used entry goes
    std::size_t all = 50'000;   // above it, that of the namespace with the most entries
  };
  explicit SessionCache(Limits limits) : limits_(limits) {}

  SessionPtr Find(std::string_view token);
  void Put(const SessionPtr& session);
  void Remove(std::string_view token);
  void RemovePod(const std::string& pod_uid);
  // Removes the sessions that expire at `time` or before.
  void RemoveExpired(WallTime time);
  std::size_t size() const;
  std::vector<SessionPtr> All() const;

 private:
  // A token's hash. Tokens themselves are compared in constant time.
  using Id = std::size_t;
  struct Entry {
    SessionPtr session;
    std::list<Id>* order = nullptr;  // of its namespace
    std::list<Id>::iterator place;
    std::uint64_t used = 0;
  };
  void Erase(Id id);  // with mutex_ held

  const Limits limits_;
  mutable std::mutex mutex_;
  std::unordered_map<Id, Entry> entries_;                      // guarded by mutex_
  std::unordered_map<std::string, std::list<Id>> namespaces_;  // last used first; guarded by mutex_
  std::unordered_map<std::string, std::vector<Id>> pods_;      // by uid; guarded by mutex_
  std::uint64_t uses_ = 0;                                     // guarded by mutex_
};

}  // namespace rempart::keys
