// Sends one planned write of an admission policy, a binding or the parameters. Blocks; call it from the reconcile that
// owns `memory`.
#pragma once

#include "operator/cache/caches.h"
#include "operator/perimeter/gate/gate_plan.h"
#include "src/kube/api.h"
#include "src/kube/runtime/runner.h"

namespace rempart::perimeter {

// Returns the object as the API server stored it, and records it in `memory`.
Result<api::GateObject> StoreGateObject(kube::Api& api, cache::Caches& caches, const GatePlan::Write& write,
                                        GateMemory& memory, kube::ReconcileContext& context);

}  // namespace rempart::perimeter
