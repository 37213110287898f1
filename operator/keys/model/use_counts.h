// How often each TenantKey was used, on the way to its status, which is written seldom. Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "src/kube/object.h"

namespace rempart::keys {

class UseCounts {
 public:
  void Add(const kube::ObjectKey& key, std::int64_t uses) {
    const std::scoped_lock lock(mutex_);
    new_[key] += uses;
  }
  // What was counted until now is to be written: gives the keys that it is about.
  std::vector<kube::ObjectKey> Close() {
    const std::scoped_lock lock(mutex_);
    for (const auto& [key, uses] : new_) due_[key] += uses;
    new_.clear();
    std::vector<kube::ObjectKey> keys;
    keys.reserve(due_.size());
    for (const auto& [key, uses] : due_) keys.push_back(key);
    return keys;
  }
  std::int64_t Due(const kube::ObjectKey& key) const {
    const std::scoped_lock lock(mutex_);
    const auto found = due_.find(key);
    return found == due_.end() ? 0 : found->second;
  }
  // They are in the status now, or there is no status any more.
  void Written(const kube::ObjectKey& key, std::int64_t uses) {
    const std::scoped_lock lock(mutex_);
    const auto found = due_.find(key);
    if (found == due_.end()) return;
    found->second -= std::min(uses, found->second);
    if (found->second == 0) due_.erase(found);
  }

 private:
  using Counts = std::unordered_map<kube::ObjectKey, std::int64_t, kube::ObjectKeyHash>;
  mutable std::mutex mutex_;
  Counts new_, due_;
};

}  // namespace rempart::keys
