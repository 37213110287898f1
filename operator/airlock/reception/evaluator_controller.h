// Evaluates each active release from the quarantine's bytes, promotes approved ones to the region's registry, and
// writes the Release's status.evaluation. Owned by `rempart-airlock evaluate`. The runner's workers call it, one
// release each.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "operator/airlock/evidence/evidence_reader.h"
#include "operator/airlock/reception/deps.h"
#include "operator/airlock/reception/promotion.h"

namespace rempart::reception {

// Metrics: rempart_airlock_promoted_bytes_total.
class EvaluatorController {
 public:
  // Registers itself, and its watches. `cluster`: the uid of the namespace kube-system. `interval`: how often the
  // quarantine is read for new evidence.
  EvaluatorController(const ReceptionDeps& deps, std::string cluster, Duration interval);

 private:
  // The state of one release between reconciles.
  struct Readers {
    std::string of;  // its uid, and the airlock's spec
    std::vector<evidence::EvidenceReader> images;
  };
  // One reconcile.
  struct Pass {
    const api::Release& release;
    const api::Airlock& airlock;
    const api::Reception& reception;
    std::vector<evidence::EvidenceReader>& images;
    oci::Store& quarantine;
    kube::ReconcileContext& context;
    Json written;                 // status.evaluation
    std::vector<Status> reads{};  // of `images`

    evidence::Evaluation Evaluate(const evidence::Terms& terms) const;
  };

  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context);
  Result<kube::Outcome> EvaluateAndPromote(Pass& pass);
  Json Promote(Pass& pass, const std::set<std::string>& cited);
  Status Write(Pass& pass, Json evaluation);
  std::shared_ptr<Readers> ReadersOf(const api::Release& release, const api::AirlockPtr& airlock);
  std::vector<api::ReleasePtr> ActiveBeside(const api::Release& release) const;  // in its channel
  void EnqueueOnChanges(const kube::Waker& enqueue);

  const ReceptionDeps deps_;
  const std::string cluster_;
  const Duration interval_;
  const Counter bytes_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Readers>> readers_;  // by release; guarded by mutex_
};

}  // namespace rempart::reception
