#include "operator/airlock/helm_stores.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rempart::airlock {

HelmStores::HelmStores()
    : claims("persistentvolumeclaims", api::DecodeHelmData),
      definitions("customresourcedefinitions", api::DecodeHelmData),
      flux_releases("helmreleases", api::DecodeFluxRelease),
      flux_by_release_(
          flux_releases.AddIndex([](const api::FluxRelease& one, const auto& emit) { emit(one.release.ToString()); })) {
  for (auto* store : {&claims, &definitions})
    data_by_release_ =
        store->AddIndex([](const api::HelmData& one, const auto& emit) { emit(one.release.ToString()); });
}

std::vector<std::shared_ptr<const api::HelmData>> HelmStores::ClaimsOf(const kube::ObjectKey& release) const {
  return claims.ByIndex(data_by_release_, release.ToString());
}

std::vector<std::shared_ptr<const api::HelmData>> HelmStores::DataOf(const kube::ObjectKey& release) const {
  auto found = ClaimsOf(release);
  std::ranges::move(definitions.ByIndex(data_by_release_, release.ToString()), std::back_inserter(found));
  return found;
}

std::vector<std::shared_ptr<const api::FluxRelease>> HelmStores::FluxReleasesOf(const kube::ObjectKey& release) const {
  return flux_releases.ByIndex(flux_by_release_, release.ToString());
}

void FailedJobs::Add(cache::ChildPtr job) {
  const std::scoped_lock lock(mutex_);
  if (jobs_.size() == kMaxJobs) jobs_.pop_front();
  jobs_.push_back(std::move(job));
}

std::vector<cache::ChildPtr> FailedJobs::In(const std::string& ns) const {
  const std::scoped_lock lock(mutex_);
  std::vector<cache::ChildPtr> found;
  std::ranges::copy_if(jobs_, std::back_inserter(found), [&](const auto& one) { return one->meta.key.ns == ns; });
  return found;
}

}  // namespace rempart::airlock
