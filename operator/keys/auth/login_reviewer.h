// The first half of a login: asks the API server whose token it is, then waits until the pod is known. One tenant's
// logins, however many or slow, delay only that tenant.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>

#include "operator/keys/auth/cluster_facts.h"
#include "operator/keys/auth/direct_reads.h"
#include "operator/keys/model/fair_queue.h"
#include "operator/keys/model/operations.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/api.h"

namespace rempart::keys {

struct LoginOptions {
  std::string audience = "rempart-keys";
  bool check_addresses = true;
  std::chrono::milliseconds login_time{4'000};           // the longest that Review takes
  FairQueue::Limits reviews{.per_key = 4, .total = 32};  // TokenReviews in flight
};

struct ReviewedLogin {
  Session session;  // with account, pod, node, workload and expiry
  PodPtr pod;       // never null; it may still lack the caller's address
};

// Owned by the key service. Thread-safe. The references must outlive it.
class LoginReviewer {
 public:
  LoginReviewer(kube::Api& api, ClusterFacts& facts, DirectReads& reads, Clock& clock, LoginOptions options);

  // The caller sets `role`, calls EvaluateSession, and opens the session. Errors: kDenied (see ReasonOfLogin),
  // kTransient (the API server is unavailable, or the pod is not known; with http_status 429 if this caller has too
  // many logins waiting).
  Result<ReviewedLogin> Review(const std::string& jwt, const std::string& peer, std::stop_token stop);

 private:
  std::string QueueKey(const std::string& jwt, const std::string& peer) const;
  Result<Session> ReviewInTurn(const std::string& jwt, const std::string& peer, MonoTime deadline,
                               std::stop_token stop);
  Result<PodPtr> AwaitPod(const Session& session, const std::string& peer, MonoTime deadline,
                          const std::stop_token& stop);

  kube::Api& api_;
  ClusterFacts& facts_;
  DirectReads& reads_;
  Clock& clock_;
  const LoginOptions options_;
  FairQueue reviews_;
};

}  // namespace rempart::keys
