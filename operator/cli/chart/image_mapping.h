// Finds where a chart's images stand in its values, and checks each place by rendering. Blocks; any thread.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "operator/api/reception.h"
#include "operator/cli/chart/rendered_chart.h"

namespace rempart::cli {

struct MappedImage {
  api::SourceImage image;
  std::string upstream;  // as the chart renders it by default: "quay.io/prometheus/prometheus:v3.5.0"
};

struct ImageMapping {
  std::string chart_name;
  Json values = Json::object();  // the given ones, and what the chart needs to accept another registry
  std::vector<MappedImage> images{};
  std::vector<std::string> unmapped{};  // images that no value was found for; the supplier's text
};

// `input.values` decide which images the chart uses. Errors: kInvalid; helm's.
Result<ImageMapping> MapImages(HelmInput input, const RunHelm& run_helm);

}  // namespace rempart::cli
