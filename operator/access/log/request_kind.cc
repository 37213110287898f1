#include "operator/access/log/request_kind.h"

#include <algorithm>
#include <array>

#include "operator/api/support_access.h"
#include "src/base/parse_number.h"

namespace rempart::access_log {
namespace {

bool IsKubeletMetricsPath(std::string_view path) {
  constexpr std::array<std::string_view, 7> kPaths = {"/metrics",        "/metrics/cadvisor", "/metrics/resource",
                                                      "/metrics/probes", "/metrics/slis",     "/stats/summary",
                                                      "/healthz"};
  return std::ranges::contains(kPaths, path);
}

Action GrantActionOf(const AuditEvent& event) {
  const bool is_account = event.resource == "serviceaccounts";
  if (!SupportAccountEnd(is_account ? event.name : GrantAccountName(event.name)) || event.dry_run)
    return Action::kOther;
  // Server-side apply creates with `patch`, and RBAC objects can be created with `update`.
  if (event.verb == "create" || event.code == 201) return Action::kGrantCreated;
  if (event.verb == "delete") return Action::kGrantDeleted;
  return !is_account && (event.verb == "update" || event.verb == "patch") ? Action::kGrantChanged : Action::kOther;
}

// The kubelet's endpoints of the form /ENDPOINT/NAMESPACE/POD. Under /logs, the second segment is a folder of the node.
bool IsNamespacedKubeletEndpoint(std::string_view endpoint) {
  constexpr std::array<std::string_view, 6> kEndpoints = {"/containerLogs", "/exec", "/attach",
                                                          "/portForward",   "/run",  "/checkpoint"};
  return std::ranges::contains(kEndpoints, endpoint);
}

}  // namespace

std::string_view NameOf(Action action) {
  constexpr std::array<std::string_view, 13> kNames = {
      "secret", "logs",       "exec",  "attach",        "port-forward",  "ephemeral-container",
      "proxy",  "node-proxy", "token", "grant-created", "grant-changed", "grant-deleted",
      "other"};
  return kNames.at(static_cast<std::size_t>(action));
}

std::string_view NameOf(Outcome outcome) {
  constexpr std::array<std::string_view, 4> kNames = {"allowed", "denied", "failed", "unknown"};
  return kNames.at(static_cast<std::size_t>(outcome));
}

Action ActionOf(const AuditEvent& event) {
  using enum Action;
  if (event.api_group == "rbac.authorization.k8s.io" && (event.resource == "rolebindings" || event.resource == "roles"))
    return GrantActionOf(event);
  if (!event.api_group.empty()) return kOther;
  const std::string& sub = event.subresource;
  if (event.resource == "secrets") return kSecret;
  if (event.resource == "serviceaccounts") return sub == "token" ? kToken : GrantActionOf(event);
  if (event.resource == "nodes") return sub == "proxy" && !IsKubeletMetricsPath(event.proxy_path) ? kNodeProxy : kOther;
  if (sub == "proxy") return kProxy;
  if (event.resource != "pods") return kOther;
  if (sub == "log") return kLogs;
  if (sub == "exec") return kExec;  // `get` over WebSocket, `create` over SPDY
  if (sub == "attach") return kAttach;
  if (sub == "portforward") return kPortForward;
  return sub == "ephemeralcontainers" && event.verb != "get" ? kEphemeralContainer : kOther;
}

Outcome OutcomeOf(const AuditEvent& event) {
  if (event.code == 0) return Outcome::kUnknown;
  // Behind a proxy the code is the application's: a request that got its 403 has reached it.
  const bool reached_backend = event.subresource == "proxy" && !event.server_failure && !event.user.empty();
  if (event.code < 400 || reached_backend) return Outcome::kAllowed;
  return event.code == 401 || event.code == 403 ? Outcome::kDenied : Outcome::kFailed;
}

std::optional<WallTime> SupportAccountEnd(std::string_view name) {
  constexpr std::uint64_t kMaxSeconds = 9'000'000'000;  // WallTime ends in 2262
  if (!name.starts_with(api::kSupportAccountPrefix)) return std::nullopt;
  name.remove_prefix(api::kSupportAccountPrefix.size());
  const auto seconds = ConsumeNumber<std::uint64_t>(name);
  if (!seconds || *seconds > kMaxSeconds || !name.starts_with('-') || name.ends_with("-token")) return std::nullopt;
  return WallTime(std::chrono::seconds(*seconds));
}

std::string GrantAccountName(std::string_view object_name) {
  constexpr std::string_view kSuffix = "-token";
  if (object_name.ends_with(kSuffix)) object_name.remove_suffix(kSuffix.size());
  return std::string(object_name);
}

std::optional<ServiceAccount> ServiceAccountOf(std::string_view user) {
  constexpr std::string_view kPrefix = "system:serviceaccount:";
  if (!user.starts_with(kPrefix)) return std::nullopt;
  user.remove_prefix(kPrefix.size());
  const std::size_t colon = user.find(':');
  if (colon == user.npos || colon == 0) return std::nullopt;
  return ServiceAccount{std::string(user.substr(0, colon)), std::string(user.substr(colon + 1))};
}

std::string KubeletPathFor(std::string_view path, const std::string& ns) {
  const std::size_t slash = path.find('/', 1);
  if (slash == path.npos) return std::string(path);
  const bool is_own = IsNamespacedKubeletEndpoint(path.substr(0, slash)) &&
                      path.substr(slash + 1).starts_with(ns + "/") && !path.contains("..") && !path.contains('%');
  return is_own ? std::string(path) : std::string(path.substr(0, slash)) + "/…";
}

}  // namespace rempart::access_log
