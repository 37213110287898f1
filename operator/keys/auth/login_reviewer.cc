#include "operator/keys/auth/login_reviewer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/keys/auth/access.h"
#include "operator/keys/auth/login.h"

namespace rempart::keys {

LoginReviewer::LoginReviewer(kube::Api& api, ClusterFacts& facts, DirectReads& reads, Clock& clock,
                             LoginOptions options)
    : api_(api),
      facts_(facts),
      reads_(reads),
      clock_(clock),
      options_(std::move(options)),
      reviews_(clock, options_.reviews) {}

// Anybody can write a token that names another tenant's pod, but cannot send it from that pod's address.
std::string LoginReviewer::QueueKey(const std::string& jwt, const std::string& peer) const {
  const auto claimed = ClaimedPod(jwt);
  const PodPtr pod = claimed ? facts_.pods.Get(*claimed) : nullptr;
  return pod && HasAddress(*pod, peer) ? "namespace " + claimed->ns : "address " + peer;
}

Result<Session> LoginReviewer::ReviewInTurn(const std::string& jwt, const std::string& peer, MonoTime deadline,
                                            std::stop_token stop) {
  auto permit = reviews_.Acquire(QueueKey(jwt, peer), options_.login_time / 2);
  if (!permit) return Fail(std::move(permit).error().While("log in"));
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - clock_.Mono());
  const auto timeout = std::max(std::min(left, options_.login_time * 5 / 8), std::chrono::milliseconds(1));
  return ReviewToken(api_, jwt, options_.audience, timeout, std::move(stop));
}

// The kubelet's report may be late, and so may the watch. At `deadline`, returns the pod as it is, or null.
Result<PodPtr> LoginReviewer::AwaitPod(const Session& session, const std::string& peer, MonoTime deadline,
                                       const std::stop_token& stop) {
  constexpr Duration kReadEvery = std::chrono::seconds(1);
  const kube::ObjectKey key{session.ns, session.pod};
  const auto address = options_.check_addresses ? std::optional<std::string_view>(peer) : std::nullopt;
  std::optional<PodPtr> last;
  for (;;) {
    const PodPtr cached = facts_.pods.Get(key);
    const auto found = reads_.FindPod(session, address, deadline);
    if (found) last = *found;
    if (found && RunsAt(*found, session, address)) return *found;
    if (clock_.Mono() >= deadline || stop.stop_requested()) {
      if (last) return *last;
      return cached && facts_.PodsCurrent() ? Result<PodPtr>(cached) : found;
    }
    facts_.AwaitPodChange(key, cached, std::min(deadline, clock_.Mono() + kReadEvery), stop);
  }
}

Result<ReviewedLogin> LoginReviewer::Review(const std::string& jwt, const std::string& peer, std::stop_token stop) {
  const MonoTime deadline = clock_.Mono() + options_.login_time;
  auto session = ReviewInTurn(jwt, peer, deadline, stop);
  if (!session) return Fail(std::move(session).error());
  auto pod = AwaitPod(*session, peer, deadline, stop);  // holds no permit
  if (!pod) return Fail(std::move(pod).error());
  if (!*pod || (*pod)->meta.uid != session->pod_uid) {
    return Fail(Error::Transient(fmt::format("the pod {}/{} is not known to this replica yet, or has exited: try again",
                                             session->ns, session->pod)));
  }
  session->node = (*pod)->node;
  session->workload = facts_.WorkloadOfPod(**pod);
  return ReviewedLogin{*std::move(session), *std::move(pod)};
}

}  // namespace rempart::keys
