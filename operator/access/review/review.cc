#include "operator/access/review/review.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "operator/access/review/controllers.h"

namespace rempart::access {
namespace {

bool ListsOrWildcard(const std::vector<std::string>& entries, std::string_view wanted) {
  return std::ranges::any_of(entries, [&](std::string_view entry) { return entry == "*" || entry == wanted; });
}

// "*/exec" is a wildcard; "pods/*" is not.
bool CoversResource(const std::vector<std::string>& entries, std::string_view wanted) {
  if (ListsOrWildcard(entries, wanted)) return true;
  const auto slash = wanted.find('/');
  return slash != std::string_view::npos && std::ranges::any_of(entries, [&](std::string_view entry) {
           return entry.starts_with('*') && entry.substr(1) == wanted.substr(slash);
         });
}

// Such a request has the name "", so resourceNames: [""] allows it for all objects.
bool NeedsNoName(const ReviewedRequest& request) {
  return request.verb == "list" || request.verb == "watch" || request.verb == "deletecollection" ||
         (request.verb == "create" && !request.resource.contains('/'));
}

std::vector<AllowedAccess> GroupByKind(const std::vector<Permission>& permissions) {
  const auto& requests = ReviewedRequests();
  std::array<RequestSet, kAccessKinds.size()> of_kind;
  for (std::size_t i = 0; i < requests.size(); ++i) of_kind.at(static_cast<std::size_t>(requests[i].access)).set(i);
  std::vector<AllowedAccess> result;
  for (std::size_t kind = 0; kind < of_kind.size(); ++kind) {
    AllowedAccess allowed{static_cast<AccessKind>(kind), {}};
    bool unlimited = false;
    for (const Permission& permission : permissions) {
      if ((permission.requests & of_kind.at(kind)).none()) continue;
      unlimited = unlimited || permission.names.empty();
      allowed.names.insert(permission.names.begin(), permission.names.end());
    }
    if (unlimited) allowed.names.clear();
    if (unlimited || !allowed.names.empty()) result.push_back(std::move(allowed));
  }
  return result;
}

void NormalizeSubjects(RbacBinding& binding) {
  for (RbacSubject& subject : binding.subjects) {
    if (subject.kind != "ServiceAccount")
      subject.ns.clear();
    else if (subject.ns.empty())
      subject.ns = binding.ns;
  }
  std::erase_if(binding.subjects, [](const RbacSubject& subject) {
    return subject.kind == "ServiceAccount" ? subject.ns.empty() : subject.kind != "User" && subject.kind != "Group";
  });
  std::ranges::sort(binding.subjects);
  binding.subjects.erase(std::ranges::unique(binding.subjects).begin(), binding.subjects.end());
}

// Three controllers have a Role in kube-system, and the others a ClusterRole.
bool IsBootstrapAccount(std::string_view name, bool cluster_wide) {
  const bool has_role = name == "bootstrap-signer" || name == "cloud-provider" || name == "token-cleaner";
  return IsControllerAccount(name) && has_role != cluster_wide;
}

}  // namespace

RoleAccess EvaluateRules(const std::vector<PolicyRule>& rules, bool cluster_wide) {
  const auto& requests = ReviewedRequests();
  RoleAccess role;
  RequestSet unlimited;
  std::unordered_map<RequestSet, std::size_t> positions;  // rules that differ only in their names are merged
  for (const PolicyRule& rule : rules) {
    const bool has_empty_name = std::ranges::any_of(rule.names, &std::string::empty);
    RequestSet limited;
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const ReviewedRequest& request = requests[i];
      if ((cluster_wide || request.namespaced) && ListsOrWildcard(rule.groups, request.group) &&
          ListsOrWildcard(rule.verbs, request.verb) && CoversResource(rule.resources, request.resource))
        (rule.names.empty() || (has_empty_name && NeedsNoName(request)) ? unlimited : limited).set(i);
    }
    if (limited.none()) continue;
    const auto [position, is_new] = positions.try_emplace(limited, role.permissions.size());
    if (is_new) role.permissions.push_back({limited, {}});
    role.permissions[position->second].names.insert(rule.names.begin(), rule.names.end());
  }
  for (Permission& permission : role.permissions) permission.requests &= ~unlimited;
  std::erase_if(role.permissions, [](const Permission& permission) { return permission.requests.none(); });
  if (unlimited.any()) role.permissions.insert(role.permissions.begin(), {unlimited, {}});
  role.access = GroupByKind(role.permissions);
  return role;
}

Review ReviewAccess(RbacObjects objects) {
  struct KnownRole {
    const RbacRole* role = nullptr;
    std::optional<std::size_t> in_namespace, in_cluster;  // indexes in Review::roles, once evaluated
  };
  std::map<std::pair<std::string_view, std::string_view>, KnownRole> known;
  for (const RbacRole& role : objects.roles) known[{role.ns, role.name}].role = &role;

  Review review{.unread = std::move(objects.unread)};
  std::ranges::sort(objects.bindings, {}, [](const RbacBinding& one) { return std::tie(one.ns, one.name); });
  for (RbacBinding& binding : objects.bindings) {
    NormalizeSubjects(binding);
    if (binding.subjects.empty()) continue;
    const bool cluster_role = binding.role_kind == "ClusterRole";
    const bool cluster_wide = binding.ns.empty();
    const bool valid = cluster_role || (binding.role_kind == "Role" && !cluster_wide);
    const auto found =
        valid ? known.find({cluster_role ? std::string_view() : binding.ns, binding.role_name}) : known.end();
    if (found == known.end()) {
      const std::string_view list = cluster_role ? "clusterroles" : "roles";
      const bool unread = std::ranges::contains(review.unread, list, &UnreadList::resource);
      review.grants.push_back({std::move(binding), unread ? RoleState::kUnread : RoleState::kMissing});
      continue;
    }
    auto& index = cluster_wide ? found->second.in_cluster : found->second.in_namespace;
    if (!index) {
      index = review.roles.size();
      review.roles.push_back(EvaluateRules(found->second.role->rules, cluster_wide));
    }
    if (!review.roles[*index].access.empty()) review.grants.push_back({std::move(binding), RoleState::kFound, *index});
  }
  return review;
}

bool IsBuiltInController(const RbacBinding& binding, const RbacSubject& subject) {
  if (binding.name != binding.role_name || !(binding.ns.empty() || binding.ns == "kube-system")) return false;
  if (subject.kind == "ServiceAccount")
    return subject.ns == "kube-system" && binding.name == "system:controller:" + subject.name &&
           IsBootstrapAccount(subject.name, binding.ns.empty());
  return subject.kind == "User" && subject.name == binding.name &&
         (subject.name == "system:kube-controller-manager" || subject.name == "system:kube-scheduler");
}

}  // namespace rempart::access
