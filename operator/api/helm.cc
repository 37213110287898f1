#include "operator/api/helm.h"

#include <algorithm>
#include <array>
#include <utility>

#include "operator/api/decoded_text.h"
#include "operator/api/names.h"
#include "src/base/json_members.h"

namespace rempart::api {
namespace {

constexpr std::array<std::string_view, 3> kInstallPhases{"Running", "Failed", "Deployed"};

}  // namespace

HelmMarks ReadHelmMarks(kube::View metadata) {
  const kube::View annotations = metadata["annotations"], labels = metadata["labels"];
  const std::string_view hook = annotations[kHelmHookAnnotation].Str();
  return {.release = KnownText(annotations[kHelmReleaseAnnotation]),
          .instance = KnownText(labels["app.kubernetes.io/instance"]),
          .chart_label = KnownText(labels[kHelmChartLabel]),
          .chart_digest = KnownText(annotations[kChartAnnotation]),
          .is_hook = hook.contains("-install") || hook.contains("-upgrade") || hook.contains("-rollback"),
          .is_kept = annotations[kHelmKeepAnnotation].Str() == "keep"};
}

Result<HelmData> DecodeHelmData(kube::View object) {
  const kube::View metadata = object["metadata"];
  HelmMarks marks = ReadHelmMarks(metadata);
  auto meta = kube::DecodeMeta(object);
  if (!meta) return Fail(std::move(meta).error());
  if (marks.release.empty() || marks.is_kept || meta->deleting) return Fail(Error::NotFound("Helm does not delete it"));
  // A claim's own namespace, so that it cannot hold up the rollback of another.
  std::string ns =
      meta->key.ns.empty() ? KnownText(metadata["annotations"]["meta.helm.sh/release-namespace"]) : meta->key.ns;
  return HelmData{*std::move(meta), {std::move(ns), std::move(marks.release)}};
}

std::string DeployAnnotationValue(const HelmInstall& install) {
  return CompactJson({{"release", install.release},
                      {"attempt", install.attempt},
                      {"state", kInstallPhases.at(static_cast<std::size_t>(install.phase))},
                      {"ownValues", install.has_own_values}});
}

std::optional<HelmInstall> ReadDeployAnnotation(std::string_view key, std::string_view value) {
  if (!key.starts_with(kDeployAnnotationPrefix)) return std::nullopt;
  const Json report = ParseJson(value, {.max_bytes = 1024}).value_or(Json());
  const auto* const phase = std::ranges::find(kInstallPhases, MemberText(report, "state"));
  if (phase == kInstallPhases.end()) return std::nullopt;
  return HelmInstall{.name = std::string(key.substr(kDeployAnnotationPrefix.size())),
                     .phase = static_cast<HelmInstall::Phase>(phase - kInstallPhases.begin()),
                     .release = MemberText(report, "release"),
                     .attempt = MemberInt(report, "attempt"),
                     .has_own_values = ValueAt(report, {"ownValues"}) == true};
}

// The fields are those of helm-controller's api/v2. Its history has an entry only if Helm began to change the cluster.
Result<FluxRelease> DecodeFluxRelease(kube::View object) {
  auto meta = kube::DecodeMeta(object);
  if (!meta) return Fail(std::move(meta).error().While("decode HelmRelease"));
  const kube::View spec = object["spec"], status = object["status"];
  const std::string target = KnownText(spec["targetNamespace"]);
  HelmInstall install{.name = KnownText(spec["releaseName"]),
                      .chart_digest = KnownText(status["lastAttemptedRevisionDigest"])};
  if (install.name.empty()) install.name = (target.empty() ? "" : target + "-") + meta->key.name;
  bool deployed = false, failed = false, reconciling = false;
  status["history"].ForEachElement([&](kube::View snapshot) {
    if (snapshot["ociDigest"].Str() != install.chart_digest) return;
    const std::string_view state = snapshot["status"].Str();
    // Once the chart has been deployed, a failure comes from the tenant's own change of values.
    deployed = deployed || state == "deployed" || state == "superseded";
    if (state != "failed" || std::exchange(failed, true)) return;
    install.began = ParseTime(snapshot["lastDeployed"].Str()).value_or(WallTime{});
  });
  status["conditions"].ForEachElement([&](kube::View condition) {
    reconciling = reconciling || (condition["type"].Str() == "Reconciling" && condition["status"].Str() == "True" &&
                                  condition["reason"].Str() == "Progressing");
  });
  if (install.chart_digest.empty() || (!target.empty() && target != meta->key.ns) || spec["kubeConfig"].exists() ||
      !(deployed || failed || reconciling))
    return Fail(Error::NotFound("it has installed no chart by digest in its namespace"));
  if (deployed || failed) install.phase = deployed ? HelmInstall::Phase::kDeployed : HelmInstall::Phase::kFailed;
  return FluxRelease{*std::move(meta), std::move(install)};
}

}  // namespace rempart::api
