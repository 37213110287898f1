#include "operator/airlock/flux_retries.h"

#include <utility>

namespace rempart::airlock {

FluxRetries::FluxRetries(const cache::Services& services, const HelmStores& helm)
    : services_(services), helm_(helm), enqueue_(services.AddController("flux_retries", *this, {.many_keys = true})) {}

void FluxRetries::Request(const kube::ObjectKey& helm_release, const std::string& request) {
  const auto flux = helm_.flux_releases.Get(helm_release);
  if (flux && flux->reset_request != request && requests_.Set(helm_release, request)) enqueue_.Now(helm_release);
}

Result<kube::Outcome> FluxRetries::Reconcile(kube::ReconcileContext& context) {
  const kube::ObjectKey& key = context.key();
  const auto flux = helm_.flux_releases.Get(key);
  const auto request = requests_.Get(key);
  if (flux && request && flux->status.phase == api::FluxStatus::Phase::kFailed) {
    auto reply = services_.api.Patch(api::kFluxReleases, key, kube::PatchType::kMerge, api::FluxResetPatch(*request),
                                     false, context.stop());
    if (!reply && reply.error().kind != ErrorKind::kNotFound) return Fail(std::move(reply).error());
  }
  requests_.Forget(key);
  return kube::Outcome::AwaitChange();
}

}  // namespace rempart::airlock
