#include "operator/access/review/rbac.h"

#include <array>
#include <utility>

#include "src/kube/list.h"

namespace rempart::access {
namespace {

constexpr std::string_view kRbacGroup = "rbac.authorization.k8s.io";
constexpr std::array<kube::Resource, 4> kRbacLists{{
    {kRbacGroup, "v1", "clusterrolebindings", "ClusterRoleBinding", false},
    {kRbacGroup, "v1", "rolebindings", "RoleBinding", true},
    {kRbacGroup, "v1", "clusterroles", "ClusterRole", false},
    {kRbacGroup, "v1", "roles", "Role", true},
}};

std::vector<std::string> DecodeStrings(kube::View list) {
  std::vector<std::string> strings;
  list.ForEachElement([&](kube::View element) { strings.emplace_back(element.Str()); });
  return strings;
}

RbacRole DecodeRole(kube::View object) {
  RbacRole role{std::string(object["metadata"]["namespace"].Str()), std::string(object["metadata"]["name"].Str()), {}};
  object["rules"].ForEachElement([&](kube::View rule) {
    role.rules.push_back({DecodeStrings(rule["verbs"]), DecodeStrings(rule["apiGroups"]),
                          DecodeStrings(rule["resources"]), DecodeStrings(rule["resourceNames"])});
  });
  return role;
}

RbacBinding DecodeBinding(kube::View object) {
  RbacBinding binding{.ns = std::string(object["metadata"]["namespace"].Str()),
                      .name = std::string(object["metadata"]["name"].Str()),
                      .role_kind = std::string(object["roleRef"]["kind"].Str()),
                      .role_name = std::string(object["roleRef"]["name"].Str())};
  binding.shared_controller = object["metadata"]["labels"][kSharedControllerLabel].Str() == "true";
  binding.of_rempart = object["metadata"]["labels"]["app.kubernetes.io/part-of"].Str() == "rempart";
  binding.created = ParseTime(object["metadata"]["creationTimestamp"].Str()).value_or(WallTime());
  object["subjects"].ForEachElement([&](kube::View subject) {
    binding.subjects.push_back({std::string(subject["kind"].Str()), std::string(subject["namespace"].Str()),
                                std::string(subject["name"].Str())});
  });
  return binding;
}

}  // namespace

Result<RbacObjects> ReadRbac(kube::Api& api, const std::string& ns, std::stop_token stop) {
  RbacObjects objects;
  for (const kube::Resource& resource : kRbacLists) {
    const auto keep = [&](kube::View object) {
      if (resource.kind.ends_with("Binding"))
        objects.bindings.push_back(DecodeBinding(object));
      else
        objects.roles.push_back(DecodeRole(object));
    };
    if (auto listed = kube::ForEachListed(api, resource, {.page_size = 500, .ns = ns}, keep, stop); !listed)
      objects.unread.push_back({std::string(resource.plural), std::move(listed.error().message)});
  }
  if (objects.unread.size() == kRbacLists.size() && objects.bindings.empty())
    return Fail(Error::Transient("no roles or bindings can be read: " + objects.unread.front().error));
  return objects;
}

}  // namespace rempart::access
