#include "operator/keys/auth/login_reviewer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/keys/auth/access.h"
#include "operator/keys/auth/login.h"

namespace rempart::keys {

LoginReviewer::LoginReviewer(kube::Api& api, ClusterFacts& facts, Clock& clock, LoginOptions options)
    : api_(api), facts_(facts), clock_(clock), options_(std::move(options)), reviews_(clock, options_.reviews) {}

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

Result<Session> LoginReviewer::Review(const std::string& jwt, const std::string& peer, std::stop_token stop) {
  const MonoTime deadline = clock_.Mono() + options_.login_time;
  auto session = ReviewInTurn(jwt, peer, deadline, stop);
  if (!session) return session;

  // The API server knows the pod, but our watch or the kubelet's report may be late. No permit is held meanwhile.
  const kube::ObjectKey key{session->ns, session->pod};
  const PodPtr pod = facts_.AwaitPod(key, session->pod_uid, deadline, std::move(stop), options_.check_addresses);
  if (!pod) {
    return Fail(
        Error::Transient(fmt::format("the pod {} is not known here yet, or has exited: try again", key.ToString())));
  }
  if (options_.check_addresses && pod->addresses.empty()) {
    // The kubelet runs postStart hooks within the pod's sync, and writes the status only afterwards.
    return Fail(Error::Transient(fmt::format(
        "the pod {} has no IP address in status.podIPs yet, so the login cannot be matched to it: try again. The "
        "kubelet "
        "reports the address only after the pod's postStart hooks have returned. To log in from such a hook, add an "
        "init container to the pod, or let the hook retry in the background",
        key.ToString())));
  }
  session->node = pod->node;
  session->workload = facts_.WorkloadOfPod(*pod);
  return session;
}

}  // namespace rempart::keys
