// Where the images of releases may run, and who still runs them. Computed from the stores, so that it is right from the
// operator's first moment on.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "operator/airlock/release/stores.h"
#include "operator/api/conditions.h"
#include "operator/api/release_admission.h"
#include "operator/cache/caches.h"

namespace rempart::airlock {

// Owned by AirlockControllers. Thread-safe.
class AdmissionPlanner {
 public:
  AdmissionPlanner(const cache::Caches& caches, const Stores& stores) : caches_(caches), stores_(stores) {}
  api::ReleaseAdmission Of(const std::string& region);

 private:
  const cache::Caches& caches_;
  const Stores& stores_;
  std::mutex mutex_;
  // Guarded by mutex_; namespaces by region and digest. A workload keeps its entry between the loss of its last pod and
  // the next one.
  std::map<std::string, api::ReleaseAdmission::Links> running_;
};

// Whether the release has rolled out, and was not aborted since.
bool IsProven(const api::Release& release);
bool AnyProven(const std::vector<api::ReleasePtr>& releases);
// New workloads may not use its images anywhere. `state`: its present one, or the one that it is about to get.
bool ImagesAreWithdrawn(const api::Release& release, std::string_view state);

// A workload or pod, as namespace/name, that needs an image which no newer proven release has; "" for none.
std::string FindUser(const api::Release& release, const cache::Caches& caches, const Stores& stores);
// Returns a user of the release that its deletion would harm. Where RP-303 is not enforced, only TenantWorkloads count.
std::string FindDependent(const api::Release& release, const cache::Caches& caches, const Stores& stores);

// The Airlock's condition WavesEnforced.
api::Condition CheckEnforcement(const api::Airlock& airlock, const cache::Caches& caches, api::Language language);

}  // namespace rempart::airlock
