// Finds out how a release's chart was rendered when it was approved, so that a review compares with what approvers
// have seen. Pure; any thread.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "operator/api/airlock.h"
#include "src/base/json.h"
#include "src/oci/layout/chart_archive.h"

namespace rempart::cli {

// What a chart is rendered with, besides its images.
struct RenderSettings {
  std::vector<std::string> values;  // the content of the channel's, and of each file
  std::vector<std::string> api_versions{};
  std::string kube_version{};
};

// Returns what an approval signs of the settings. It keeps only the APIs that the chart's files mention.
Json RecordOfSettings(const RenderSettings& settings, const oci::ChartFiles& files);

struct ApprovedRender {
  RenderSettings settings;
  bool is_complete = true;  // false: it was approved with values that are unavailable now
  std::string warning{};
};

// `now`: the settings of the new review. `files`: the content of its values files. `earlier_files`: more to choose
// from.
struct RenderSources {
  const RenderSettings& now;
  const std::vector<std::string>&files, &earlier_files;
};
ApprovedRender FindApprovedRender(const api::Release& release, const api::Airlock& airlock,
                                  const std::vector<api::ReleaseApproval>& approvals, const RenderSources& sources);

}  // namespace rempart::cli
