// Annotates the claims of each Helm release that follows a channel with helm.sh/resource-policy: keep, so that no
// upgrade or rollback deletes them. So too a StatefulSet whose claims are deleted with it. Any other value of that
// annotation stays. Its keys are Helm releases. Owned by AirlockControllers; thread-safe.
#pragma once

#include "operator/airlock/helm_stores.h"
#include "operator/cache/services.h"

namespace rempart::airlock {

class ClaimRetention {
 public:
  // Call it before the watches begin.
  ClaimRetention(const cache::Services& services, HelmStores& helm);

  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context) const;

 private:
  bool FollowsChannel(const kube::ObjectKey& release) const;

  const cache::Services services_;
  const HelmStores& helm_;
};

}  // namespace rempart::airlock
