// The API requests that an access review looks for, and the kind of access that each gives. Constant; any thread.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rempart::access {

enum class AccessKind : std::uint8_t {
  kSecrets,
  kLogs,
  kExec,
  kProxy,
  kPods,
  kTokens,
  kImpersonate,
  kBind,
  kNodeProxy,
  kNodeLog,
  kPolicies,
  kSetSecrets,
  kCertificates,
  kVolumes
};

struct AccessKindText {
  std::string_view name, meaning;
};
// In the order of AccessKind.
inline constexpr std::array<AccessKindText, 14> kAccessKinds{{
    {"secrets", "read Secrets, also in the response to a patch or a deletion"},
    {"logs", "read the logs of pods"},
    {"exec", "exec, attach, port-forward or add ephemeral containers"},
    {"proxy", "send HTTP requests to pods and Services through the API server"},
    {"pods", "create or change pods, also through controllers and TenantWorkloads"},
    {"tokens", "create tokens of service accounts"},
    {"impersonate", "impersonate another user, group or service account"},
    {"bind", "grant RBAC permissions without holding them (bind, escalate)"},
    {"nodes-proxy", "call the kubelet, which reaches every pod of its node"},
    {"nodes-log", "read a node's log files from the kubelet, with those of its pods"},
    {"policies", "change admission policies, webhooks, APIs, regions or namespace labels"},
    {"set-secrets", "create or replace Secrets, also those that hold tokens"},
    {"certificates", "approve client certificates, which can name another user or a node"},
    {"volumes", "create or change PersistentVolumes, which can name any disk or host path"},
}};
inline std::string_view NameOf(AccessKind kind) { return kAccessKinds.at(static_cast<std::size_t>(kind)).name; }

struct ReviewedRequest {
  AccessKind access = AccessKind::kSecrets;
  std::string_view verb, group;
  std::string_view resource;  // with its subresource: "pods/exec"
  bool namespaced = true;     // the API server authorizes it within a namespace, so a RoleBinding can allow it
};
const std::vector<ReviewedRequest>& ReviewedRequests();

// Bit i stands for ReviewedRequests()[i].
using RequestSet = std::bitset<192>;

// "get pods/exec", "create deployments.apps"
std::string Describe(const ReviewedRequest& request);

}  // namespace rempart::access
