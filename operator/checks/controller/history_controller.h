// Writes the history of the checks, apart from the regions' reconciles, so that its errors delay no status. It exports
// rempart_history_timestamp_seconds. CheckController owns it. Thread-safe.
#pragma once

#include <string>

#include "operator/cache/services.h"
#include "operator/checks/history/writer.h"
#include "operator/perimeter/gate/operator_identity.h"
#include "src/base/gauge_set.h"

namespace rempart::checks {

class HistoryController {
 public:
  // `services` and `identity` outlive it. `interval`: that of the checks.
  HistoryController(const cache::Services& services, perimeter::OperatorIdentity& identity, Duration interval);

  void Add(history::Observation observation);
  void Enqueue() const { enqueue_.Now({"", "history"}); }            // after a region's deletion
  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context);  // it has one key

 private:
  const cache::Services& services_;
  perimeter::OperatorIdentity& identity_;
  const Duration interval_;
  history::Writer writer_;
  GaugeSet written_;
  MonoTime retry_at_{};  // only Reconcile uses these two
  std::string last_error_;
  const kube::Waker enqueue_;
};

}  // namespace rempart::checks
