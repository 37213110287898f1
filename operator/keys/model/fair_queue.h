// Bounds how much of a shared resource one tenant holds at a time. Callers beyond the bound wait in line, so they
// delay their own tenant and no other.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <limits>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys {

// An error that is answered with 429 and Retry-After.
Error TooManyRequests(std::string message, Duration retry_after);

// Owned by whoever owns the resource; it outlives its permits, and `clock` outlives it. Thread-safe.
class FairQueue {
 public:
  struct Limits {
    int per_key = 1;  // sum of the weights that one key holds
    int total = std::numeric_limits<int>::max();
    std::size_t max_waiting_per_key = 1024;
  };

  // Releases its share when it is destroyed.
  class Permit {
   public:
    Permit(Permit&& other) noexcept
        : queue_(std::exchange(other.queue_, nullptr)), key_(std::move(other.key_)), weight_(other.weight_) {}
    Permit& operator=(Permit&&) = delete;
    ~Permit() {
      if (queue_ != nullptr) queue_->Release(key_, weight_);
    }

   private:
    friend class FairQueue;
    Permit(FairQueue& queue, std::string key, int weight) : queue_(&queue), key_(std::move(key)), weight_(weight) {}
    FairQueue* queue_;
    std::string key_;
    int weight_;
  };

  FairQueue(Clock& clock, Limits limits) : clock_(clock), limits_(limits) {}

  // In the order of arrival within a key; among keys, the one that holds least goes first. Errors: TooManyRequests.
  Result<Permit> Acquire(const std::string& key, Duration max_wait, int weight = 1);

 private:
  struct Waiter {
    int weight = 1;
    MonoTime since{};
    bool admitted = false;
    std::condition_variable_any turn;
  };
  struct Share {
    int held = 0;
    std::list<Waiter*> waiting;
  };
  bool Fits(const Share& share, int weight) const;
  void AdmitWaiters();
  void Release(const std::string& key, int weight);
  void ForgetIfUnused(const std::string& key);

  Clock& clock_;
  const Limits limits_;
  std::mutex mutex_;
  std::map<std::string, Share> shares_;  // guarded by mutex_
  int held_ = 0;                         // guarded by mutex_
  std::size_t waiting_ = 0;              // guarded by mutex_
};

}  // namespace rempart::keys
