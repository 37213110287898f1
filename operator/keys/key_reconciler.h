// TenantKey -> a key in the HSM, and the TenantKey's status, which this alone writes.
#pragma once

#include <functional>

#include "operator/keys/auth/cluster_facts.h"
#include "operator/keys/key_plan.h"
#include "operator/keys/ledger/ledger.h"
#include "operator/keys/model/key_ring.h"
#include "operator/keys/model/use_counts.h"
#include "src/base/clock.h"
#include "src/kube/api.h"
#include "src/kube/events.h"
#include "src/kube/queue.h"
#include "src/kube/runner.h"

namespace rempart::keys {

// Thread-safe. What it is given outlives it.
class KeyReconciler {
 public:
  // KeyService::RecordMade
  using RecordMade = std::function<Status(const LedgerEntry&)>;

  KeyReconciler(ClusterFacts& facts, KeyRing& ring, UseCounts& uses, kube::Api& api, kube::EventRecorder& events,
                Clock& clock, Rules rules, RecordMade record)
      : facts_(facts),
        ring_(ring),
        uses_(uses),
        api_(api),
        events_(events),
        clock_(clock),
        rules_(std::move(rules)),
        record_(std::move(record)) {}

  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context);

 private:
  KeyObservation Observe(const api::TenantKeyPtr& key) const;
  Status Make(const api::TenantKey& key);

  ClusterFacts& facts_;
  KeyRing& ring_;
  UseCounts& uses_;
  kube::Api& api_;
  kube::EventRecorder& events_;
  Clock& clock_;
  const Rules rules_;
  const RecordMade record_;
};

// `key` wakes the TenantKeys that a change concerns. Before the watches begin.
void WakeKeys(ClusterFacts& facts, const kube::Waker& key);

}  // namespace rempart::keys
