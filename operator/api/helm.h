// What Helm, Flux and `release deploy` record in the cluster about a Helm release. Tenants can write all of it, so it
// may only affect their own namespace. Plain values; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/decode.h"
#include "src/kube/object.h"

namespace rempart::api {

inline constexpr const char *kHelmReleaseAnnotation = "meta.helm.sh/release-name",
                            *kHelmHookAnnotation = "helm.sh/hook", *kHelmKeepAnnotation = "helm.sh/resource-policy";
inline constexpr const char* kManagedByHelm = "app.kubernetes.io/managed-by=Helm";  // a label selector
inline constexpr kube::Resource kDefinitions{"apiextensions.k8s.io", "v1", "customresourcedefinitions",
                                             "CustomResourceDefinition", false};
inline constexpr kube::Resource kFluxReleases{"helm.toolkit.fluxcd.io", "v2", "helmreleases", "HelmRelease", true};

// How an object belongs to a Helm release.
struct HelmMarks {
  std::string release;   // "" unless Helm manages the object. It does not manage hooks.
  std::string instance;  // the label app.kubernetes.io/instance, which most charts set to the release's name
  std::string chart_label, chart_digest;  // kHelmChartLabel, kChartAnnotation
  bool is_hook = false;                   // of an install, an upgrade or a rollback
  bool is_kept = false;                   // Helm never deletes it
};
HelmMarks ReadHelmMarks(kube::View metadata);

// A claim or a CRD that Helm deletes as soon as the release's chart lacks it.
struct HelmData {
  kube::Meta meta;
  kube::ObjectKey release;
};
Result<HelmData> DecodeHelmData(kube::View object);  // kNotFound for any other object

// The last attempt to install or upgrade a Helm release.
struct HelmInstall {
  enum class Phase : std::uint8_t { kRunning, kFailed, kDeployed };

  std::string name;  // of the Helm release
  Phase phase = Phase::kRunning;
  // `release deploy` names a Release and its attempt. Flux names a chart, and when it began.
  std::string release{};
  int attempt = 0;
  std::string chart_digest{};
  std::optional<WallTime> began{};
  bool has_own_values = false;  // the user gave `release deploy` values for Helm
  bool operator==(const HelmInstall&) const = default;
};

// `release deploy` annotates kImagesConfigMap with this prefix and the Helm release's name.
inline constexpr std::string_view kDeployAnnotationPrefix = "deploy.rempart.dev/";
std::string DeployAnnotationValue(const HelmInstall& install);
std::optional<HelmInstall> ReadDeployAnnotation(std::string_view key, std::string_view value);

struct FluxRelease {
  kube::Meta meta;
  HelmInstall install;
};
// kNotFound unless it installs a chart from an OCIRepository into its own namespace.
Result<FluxRelease> DecodeFluxRelease(kube::View object);

}  // namespace rempart::api
