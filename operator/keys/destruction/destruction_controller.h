// Key destruction in the key service: watches KeyDestructions, and runs the DestructionReconciler on a thread of its
// own, so that neither key uses nor the creation of keys wait for it.
//
// Start reading at destruction_plan.h. Metric: rempart_keys_destructions{phase}.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "operator/keys/destruction/destruction_queue.h"
#include "operator/keys/destruction/destruction_reconciler.h"
#include "src/base/metrics.h"

namespace rempart::keys {

// Owned by the application. Thread-safe.
class DestructionController {
 public:
  // Before the watches of `deps.facts` begin.
  DestructionController(const DestructionDeps& deps, Metrics& metrics);

  // Blocks until stopped. Call it once `deps.facts` is synced.
  void Run(const std::stop_token& stop);
  // Until then the key ring may not know all destroyed keys, so no key may be used. Errors: kTransient.
  Status CheckSynced() const;
  bool AwaitSynced(const std::stop_token& stop);  // false if it is stopped first
  // The ledger outlives Run.
  void Open(SigningLedger ledger);
  // A version of this name appeared in the HSM, or disappeared.
  void Enqueue(const kube::ObjectKey& name);

 private:
  struct Failure {
    MonoTime retry;
    std::string message;
  };
  void SetUnavailable(const std::string& why);
  void RequestResync();
  bool ApplyPendingChanges();  // returns whether a resync is needed
  void Resync();
  void ReconcileNext(const std::stop_token& stop);
  void UpdateMetrics();

  const DestructionDeps deps_;
  Metrics& metrics_;
  // Run's thread only.
  DestructionReconciler reconciler_;
  std::map<kube::ObjectKey, Failure> failures_;

  std::atomic<bool> synced_ = false;  // the watch has succeeded, or KeyDestructions are unavailable
  std::mutex mutex_;
  std::condition_variable_any changed_;
  // All guarded by mutex_.
  DestructionQueue queue_;
  std::optional<SigningLedger> opened_;
  std::optional<std::string> unavailable_;  // nothing until the watch has succeeded or failed
  bool resync_ = false;
};

}  // namespace rempart::keys
