#include "operator/offline/manifests/known_kinds.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "operator/rules/kinds.h"
#include "src/base/nearest.h"
#include "src/base/printable.h"
#include "src/base/text.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kShownOfKind = 100;

struct Group {
  std::string_view name, version;  // the one to write
  bool closed = false;             // no kind was added since 1.30, and none is planned
  std::vector<std::string_view> kinds;
};

const std::vector<Group>& Groups() {
  static const std::vector<Group> groups = {
      {"",
       "v1",
       true,
       {"Binding", "ComponentStatus", "ConfigMap", "Endpoints", "Event", "LimitRange", "List", "Namespace", "Node",
        "PersistentVolume", "PersistentVolumeClaim", "Pod", "PodTemplate", "ReplicationController", "ResourceQuota",
        "Secret", "Service", "ServiceAccount"}},
      {"apps", "apps/v1", true, {"ControllerRevision", "DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"}},
      {"batch", "batch/v1", true, {"CronJob", "Job"}},
      {"autoscaling", "autoscaling/v2", true, {"HorizontalPodAutoscaler", "Scale"}},
      {"policy", "policy/v1", true, {"Eviction", "PodDisruptionBudget", "PodSecurityPolicy"}},
      {"networking.k8s.io",
       "networking.k8s.io/v1",
       true,
       {"IPAddress", "Ingress", "IngressClass", "NetworkPolicy", "ServiceCIDR"}},
      {"rbac.authorization.k8s.io",
       "rbac.authorization.k8s.io/v1",
       true,
       {"ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"}},
      {"storage.k8s.io",
       "storage.k8s.io/v1",
       false,
       {"CSIDriver", "CSINode", "CSIStorageCapacity", "StorageClass", "VolumeAttachment", "VolumeAttributesClass"}},
      {"admissionregistration.k8s.io",
       "admissionregistration.k8s.io/v1",
       false,
       {"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "MutatingWebhookConfiguration",
        "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "ValidatingWebhookConfiguration"}},
      {"apiextensions.k8s.io", "apiextensions.k8s.io/v1", true, {"CustomResourceDefinition"}},
      {"apiregistration.k8s.io", "apiregistration.k8s.io/v1", true, {"APIService"}},
      {"certificates.k8s.io", "certificates.k8s.io/v1", false, {"CertificateSigningRequest", "ClusterTrustBundle"}},
      {"coordination.k8s.io", "coordination.k8s.io/v1", false, {"Lease", "LeaseCandidate"}},
      {"discovery.k8s.io", "discovery.k8s.io/v1", true, {"EndpointSlice"}},
      {"events.k8s.io", "events.k8s.io/v1", true, {"Event"}},
      {"flowcontrol.apiserver.k8s.io",
       "flowcontrol.apiserver.k8s.io/v1",
       false,
       {"FlowSchema", "PriorityLevelConfiguration"}},
      {"node.k8s.io", "node.k8s.io/v1", false, {"RuntimeClass"}},
      {"resource.k8s.io",
       "resource.k8s.io/v1",
       false,
       {"DeviceClass", "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice"}},
      {"scheduling.k8s.io", "scheduling.k8s.io/v1", false, {"PriorityClass"}},
      {"extensions",  // last, because its kinds have moved to other groups
       "extensions/v1beta1",
       true,
       {"DaemonSet", "Deployment", "Ingress", "NetworkPolicy", "PodSecurityPolicy", "ReplicaSet"}},
  };
  return groups;
}

// Suggests a name that differs only by case, by a final s, or by a few letters.
std::optional<std::string> Meant(std::string_view kind, const std::vector<std::string_view>& known) {
  const std::string lower = LowerAscii(kind);
  std::vector<std::string> low;
  for (const std::string_view one : known) {
    low.push_back(LowerAscii(one));
    if (low.back() == lower || low.back() + "s" == lower) return std::string(one);
  }
  const auto near = Nearest(lower, low);
  if (!near) return std::nullopt;
  return std::string(known[static_cast<std::size_t>(std::ranges::find(low, *near) - low.begin())]);
}

const Group* GroupWithKind(std::string_view kind) {
  const auto has = [&](const Group& group) { return std::ranges::contains(group.kinds, kind); };
  const auto found = std::ranges::find_if(Groups(), has);
  return found == Groups().end() ? nullptr : &*found;
}

struct Installer {
  std::string_view group, kind, how;
};
constexpr std::string_view kByHelm = "render its chart: helm template NAME CHART -f VALUES | kubectl rempart check -";
constexpr std::string_view kByKustomize = "render its path: kustomize build PATH | kubectl rempart check -";
constexpr Installer kInstallers[] = {
    {"helm.toolkit.fluxcd.io", "HelmRelease", kByHelm},
    {"kustomize.toolkit.fluxcd.io", "Kustomization", kByKustomize},
    {"argoproj.io", "Application", "render it: argocd app manifests NAME | kubectl rempart check -"},
    {"argoproj.io", "ApplicationSet", "render its applications: argocd app manifests NAME | kubectl rempart check -"},
    {"helm.cattle.io", "HelmChart", kByHelm},
    {"fleet.cattle.io", "GitRepo", "check what is in the repository"},
    {"fleet.cattle.io", "Bundle", "check its source manifests"},
    {"helm.crossplane.io", "Release", kByHelm},
    {"apps.open-cluster-management.io", "Subscription", "check what it subscribes to"},
};

std::string_view GroupIn(std::string_view api_version) {
  const auto slash = api_version.find('/');
  return slash == api_version.npos ? std::string_view() : api_version.substr(0, slash);
}

}  // namespace

bool IsKubernetesGroup(std::string_view group) { return std::ranges::count(Groups(), group, &Group::name) > 0; }

std::string WhyNoKind(std::string_view api_version, std::string_view kind) {
  const std::string_view group = GroupIn(api_version);
  const auto known = std::ranges::find(Groups(), group, &Group::name);
  const auto no_kind = [&](const std::string& meant) {
    return fmt::format("{} has no kind {}{}", Printable(api_version, kShownOfKind), Printable(kind, kShownOfKind),
                       meant);
  };
  if (known != Groups().end()) {
    if (group.empty() && api_version != "v1") {
      return fmt::format("there is no apiVersion {}: write v1, or a group and its version, like apps/v1",
                         Printable(api_version, kShownOfKind));
    }
    if (std::ranges::contains(known->kinds, kind) || kind.ends_with("List")) return "";
    if (const auto* its = GroupWithKind(kind)) return no_kind(fmt::format(": {} is in {}", kind, its->version));
    if (const auto meant = Meant(kind, known->kinds)) return no_kind(": did you mean " + *meant + "?");
    return known->closed ? no_kind(fmt::format(": there are {}", fmt::join(known->kinds, ", "))) : "";
  }
  if (!group.contains('.')) {  // third-party groups have a domain name
    std::vector<std::string> names;
    for (const Group& one : Groups())
      if (!one.name.empty()) names.emplace_back(one.name);
    std::string meant;
    if (const auto* its = GroupWithKind(kind)) {
      meant = fmt::format(": {} is in {}", kind, its->version);
    } else if (const auto near = Nearest(std::string(group), names)) {
      meant = ": did you mean " + *near + "?";
    }
    return fmt::format("there is no API group {}{}", Printable(group, kShownOfKind), meant);
  }
  for (const Group& one : Groups()) {  // "networking.k8s.oi"
    if (!one.name.contains('.') || !std::ranges::contains(one.kinds, kind)) continue;
    if (Nearest(std::string(group), {std::string(one.name)}) && group.substr(0, 4) == one.name.substr(0, 4))
      return fmt::format("there is no API group {}: did you mean {}?", Printable(group, kShownOfKind), one.version);
  }
  const std::string lower = LowerAscii(kind);
  for (const rules::Kind& one : rules::Kinds())
    if (one.resource.group == group && one.resource.kind != kind && LowerAscii(one.resource.kind) == lower)
      return no_kind(fmt::format(": did you mean {}?", one.resource.kind));
  return "";
}

std::string_view HowToRender(std::string_view api_version, std::string_view kind) {
  const std::string_view group = GroupIn(api_version);
  for (const Installer& one : kInstallers)
    if (one.group == group && one.kind == kind) return one.how;
  return "";
}

}  // namespace rempart::cli
