// SovereignRegion -> admission policies, bindings and parameters. Observes the caches, calls PlanGate, carries the plan
// out. What cannot be written keeps nothing else from it, and is told by WriteFailures. What somebody deletes or edits
// is put back, with an event on the region and rempart_policies_restored_total.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <unordered_map>

#include "operator/cache/caches.h"
#include "operator/perimeter/gate/gate_plan.h"
#include "operator/perimeter/gate/gate_proof.h"
#include "operator/perimeter/gate/listed_nodes.h"
#include "operator/perimeter/gate/operator_identity.h"
#include "operator/perimeter/gate/write_failures.h"
#include "src/base/clock.h"
#include "src/base/metrics.h"
#include "src/kube/api.h"
#include "src/kube/runtime/events.h"
#include "src/kube/runtime/runner.h"

namespace rempart::perimeter {

// Thread-safe: one key is never on two threads, what is shared between keys is locked.
class GateReconciler {
 public:
  // `on_stored`: called for a region whose gate was written, or now is what another spec of it asks for.
  GateReconciler(cache::Caches& caches, kube::Api& api, kube::EventRecorder& events, Clock& clock, Metrics& metrics,
                 OperatorIdentity& identity, GateProofs& proofs, ListedNodes& listed_nodes, WriteFailures& failures,
                 std::function<void(const std::string& region)> on_stored);
  // Before the first Reconcile. `released`: where the images of a region's releases may run.
  void SetReleaseSource(std::function<api::ReleaseAdmission(const std::string& region)> released) {
    released_ = std::move(released);
  }
  // Before the first Reconcile, if the operator was installed with a key service. An uninstall switches that off first,
  // so a region that is deleted now was probably pruned, and the keys stay protected.
  void KeepKeyProtection() { keep_key_protection_ = true; }

  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context);

 private:
  Status Write(const api::SovereignRegion& region, const GatePlan::Write& write, GateMemory& memory,
               kube::ReconcileContext& context);
  Result<api::GateObject> StoreInTurn(const GatePlan::Write& write, GateMemory& memory,
                                      kube::ReconcileContext& context);
  Status Remove(const api::GateObject& object, GateMemory& memory, kube::ReconcileContext& context);
  Result<kube::Outcome> RemoveAll(kube::ReconcileContext& context);
  GateMemory& MemoryOf(const api::SovereignRegion& region);

  cache::Caches& caches_;
  kube::Api& api_;
  kube::EventRecorder& events_;
  Clock& clock_;
  OperatorIdentity& identity_;
  GateProofs& proofs_;
  ListedNodes& listed_nodes_;
  WriteFailures& failures_;
  const std::function<void(const std::string& region)> on_stored_;
  std::function<api::ReleaseAdmission(const std::string& region)> released_;
  bool keep_key_protection_ = false;
  Counter restored_;
  std::atomic_flag retrying_;  // set while some region writes a policy whose last write timed out
  std::mutex mutex_;
  std::unordered_map<std::string, std::pair<std::string, GateMemory>> memory_;  // by name: uid and what is remembered
};

}  // namespace rempart::perimeter
