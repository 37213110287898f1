// The controllers of suppliers' updates, each with what enqueues it: an airlock's releases (airlock), a release's
// signatures (release), a plain workload's images (follower), a namespace's ConfigMap (due_images), and who still runs
// withdrawn images (release_users). Their kinds are optional: where the CRDs are not installed, all else goes on.
#pragma once

#include <optional>
#include <string>

#include "operator/airlock/airlock_reconciler.h"
#include "operator/airlock/claim_retention.h"
#include "operator/airlock/due_images.h"
#include "operator/airlock/external/external_calls.h"
#include "operator/airlock/flux_retries.h"
#include "operator/airlock/image_writer.h"
#include "operator/airlock/memory.h"
#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/verification.h"
#include "operator/airlock/release_verifier.h"
#include "operator/airlock/unused_labels.h"
#include "operator/cache/services.h"

namespace rempart::airlock {

class AirlockControllers {
 public:
  // `memory` must outlive this object. `workload` enqueues a TenantWorkload.
  AirlockControllers(const cache::Services& services, Memory& memory, const kube::Waker& workload,
                     Verifications::OpenRegistry open_registry, ExternalCalls::Deps deps);

  // Any thread.
  api::ReleaseAdmission AdmissionOf(const std::string& region) { return admission_.Of(region); }

 private:
  // Passes a region on to its admission policies. As a controller, so that the queue merges a rollback's many changes.
  struct UsersChanged {
    const cache::RegionSignals& signals;
    Result<kube::Outcome> Reconcile(kube::ReconcileContext& context) const;
  };

  std::optional<kube::Waker> enqueue_airlock_, enqueue_follower_, enqueue_due_images_;
  AdmissionPlanner admission_;
  UsersChanged users_;
  ImageWriter images_;
  DueImages due_images_;
  UnusedLabels unused_labels_;
  ClaimRetention claim_retention_;
  FluxRetries flux_retries_;
  Verifications verifications_;
  ReleaseVerifier verifier_;
  ExternalCalls external_;
  AirlockReconciler airlocks_;
};

}  // namespace rempart::airlock
