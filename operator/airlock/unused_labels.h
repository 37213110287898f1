// Records a warning event on each workload whose label for following a channel has no effect where it stands. Its keys
// are those of Follower. Owned by AirlockControllers; thread-safe.
#pragma once

#include "operator/cache/services.h"

namespace rempart::airlock {

class UnusedLabels {
 public:
  // Call it before the watches begin.
  explicit UnusedLabels(const cache::Services& services);

  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context) const;

 private:
  const cache::Services services_;
};

}  // namespace rempart::airlock
