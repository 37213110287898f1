// The RBAC objects that an access review needs, and how they are read from the API server.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "src/kube/api.h"

namespace rempart::access {

struct PolicyRule {
  std::vector<std::string> verbs, groups, resources, names;
};

// A ClusterRole if `ns` is empty. As for the authorizer, only `rules` counts: the controller manager copies aggregated
// rules there.
struct RbacRole {
  std::string ns, name;
  std::vector<PolicyRule> rules;
};

struct RbacSubject {
  std::string kind, ns, name;  // User, Group or ServiceAccount
  auto operator<=>(const RbacSubject&) const = default;
};

// A ClusterRoleBinding if `ns` is empty.
struct RbacBinding {
  std::string ns, name;
  std::string role_kind, role_name;
  std::vector<RbacSubject> subjects;
  bool shared_controller = false;  // it has kSharedControllerLabel
  bool of_rempart = false;         // it has the labels of Rempart's chart
  WallTime created{};
};
// With the value "true" on a binding, an admin declares that its service accounts serve all tenants.
inline constexpr std::string_view kSharedControllerLabel = "rempart.dev/shared-controller";

// A list that could not be read to its end.
struct UnreadList {
  std::string resource;  // "clusterrolebindings"
  std::string error;
};

struct RbacObjects {
  std::vector<RbacRole> roles;
  std::vector<RbacBinding> bindings;
  std::vector<UnreadList> unread;
};

// Lists, page by page, the cluster's objects and those of `ns` ("" for all namespaces). Blocks; any thread. A list that
// fails is named in `unread`, and what it gave until then is kept. Errors: none of the lists gave anything.
Result<RbacObjects> ReadRbac(kube::Api& api, const std::string& ns, std::stop_token stop = {});

}  // namespace rempart::access
