// What the operator watches and remembers of Helm releases, besides their workloads. Owned by Memory; thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "operator/api/flux_release.h"
#include "operator/api/helm_release.h"
#include "operator/cache/caches.h"
#include "src/kube/runtime/store.h"

namespace rempart::airlock {

class HelmStores {
 public:
  HelmStores();

  // `release`: a Helm release's namespace and name.
  std::vector<std::shared_ptr<const api::HelmData>> ClaimsOf(const kube::ObjectKey& release) const;
  std::vector<std::shared_ptr<const api::HelmData>> DataOf(const kube::ObjectKey& release) const;
  std::vector<std::shared_ptr<const api::FluxRelease>> FluxReleasesOf(const kube::ObjectKey& release) const;

  kube::Store<api::HelmData> claims, definitions;
  kube::Store<api::FluxRelease> flux_releases;

 private:
  int data_by_release_ = 0, flux_by_release_ = 0;
};

// The last hooks that failed and were deleted. Helm may delete one at once, before a plan has seen it.
class FailedJobs {
 public:
  void Add(cache::ChildPtr job);
  std::vector<cache::ChildPtr> In(const std::string& ns) const;

 private:
  static constexpr std::size_t kMaxJobs = 256;
  mutable std::mutex mutex_;
  std::deque<cache::ChildPtr> jobs_;  // guarded by mutex_
};

}  // namespace rempart::airlock
