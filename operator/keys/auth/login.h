// Whose token it is: asked of the API server (TokenReview, authentication.k8s.io/v1). Functions may be called from any
// thread.
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "operator/keys/auth/access.h"
#include "operator/keys/model/operations.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/api.h"

namespace rempart::keys {

inline constexpr std::size_t kMaxLoginToken = 16 * 1024;  // bytes; Kubernetes' own have about 1,200

// What is known of a token that the API server took: account, pod, node, and when it ends. `role` and what Sessions
// gives are not set. Errors: kDenied (not taken, not for `audience`, of no pod, without an end), kTransient.
Result<Session> ReadTokenReview(std::string_view answer, std::string_view token, const std::string& audience);

// The pod that a token claims to be bound to. Nothing is verified: use it only to choose a queue.
std::optional<kube::ObjectKey> ClaimedPod(std::string_view token);

// Which refusal an error of these functions is.
Reason ReasonOfLogin(const Error& error);

// One question to the API server, of at most `timeout`.
Result<Session> ReviewToken(kube::Api& api, const std::string& token, const std::string& audience,
                            std::chrono::milliseconds timeout, std::stop_token stop);

}  // namespace rempart::keys
