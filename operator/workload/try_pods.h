// Sends the objects that a child's controller would create next as dry runs, see pod_trial.h.
#pragma once

#include <optional>
#include <stop_token>

#include "operator/workload/refusal.h"
#include "operator/workload/workload_plan.h"
#include "src/base/result.h"
#include "src/kube/api.h"

namespace rempart::workload {

// Returns nullopt if the pods (and a StatefulSet's volume claims) would be admitted. Writes nothing. Errors: the server
// is unavailable, the child is gone, a webhook does not support dry runs, or an RBAC permission is missing.
// `observed`: null unless the child is a TenantWorkload's.
Result<std::optional<Refusal>> TryPods(kube::Api& api, const WorkloadObservation* observed, const api::Child& child,
                                       std::stop_token stop);

}  // namespace rempart::workload
