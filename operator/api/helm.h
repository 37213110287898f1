// The labels and annotations by which an object belongs to a Helm release. Tenants can write them, so they may only
// affect their own namespace. Plain values; any thread.
#pragma once

#include <string>

#include "src/kube/decode.h"

namespace rempart::api {

inline constexpr const char *kHelmReleaseAnnotation = "meta.helm.sh/release-name",
                            *kHelmHookAnnotation = "helm.sh/hook", *kHelmKeepAnnotation = "helm.sh/resource-policy";

struct HelmMarks {
  std::string release;   // "" unless Helm manages the object. It does not manage hooks.
  std::string instance;  // the label app.kubernetes.io/instance, which most charts set to the release's name
  std::string chart_label, chart_digest;  // kHelmChartLabel, kChartAnnotation
  bool is_hook = false;                   // of an install, an upgrade or a rollback
  bool is_kept = false;                   // no upgrade or rollback deletes it
  bool has_policy = false;                // kHelmKeepAnnotation is set, to whichever value
  std::string flux_namespace{};           // of the HelmRelease that installed it
};
HelmMarks ReadHelmMarks(kube::View metadata);

}  // namespace rempart::api
