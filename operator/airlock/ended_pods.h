// Remembers the pods of followers that have ended, until their airlock's next plan. Controllers delete such pods at
// once, so a plan would not find them in the cache. Owned by Memory; thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "operator/cache/caches.h"

namespace rempart::airlock {

class EndedPods {
 public:
  void Add(const kube::ObjectKey& follower, cache::PodPtr pod) {
    const std::scoped_lock lock(mutex_);
    std::vector<cache::PodPtr>& pods = pods_[follower];
    if (pods.size() == kMaxOfFollower) pods.erase(pods.begin());
    pods.push_back(std::move(pod));
  }
  // Returns and forgets the follower's pods, in the order in which they ended.
  std::vector<cache::PodPtr> Take(const kube::ObjectKey& follower) {
    const std::scoped_lock lock(mutex_);
    auto node = pods_.extract(follower);
    return node ? std::move(node.mapped()) : std::vector<cache::PodPtr>();
  }

 private:
  static constexpr std::size_t kMaxOfFollower = 16;
  std::mutex mutex_;
  std::map<kube::ObjectKey, std::vector<cache::PodPtr>> pods_;  // guarded by mutex_
};

}  // namespace rempart::airlock
