// Reads a Helm chart's description from a registry (helm.sh/docs/topics/registries). Any thread.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "src/base/result.h"
#include "src/oci/image_graph.h"

namespace rempart::oci {

inline constexpr std::string_view kChartLayerType = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";

struct HelmChart {
  std::string name, version, app_version;  // from Chart.yaml; text from outside
  Blob archive;                            // the .tgz
};

// Pure.
bool HasChartLayer(const ParsedManifest& manifest);

// `manifest` may be an index with one chart. Blocks. Errors: the registry's; kInvalid if it is not a chart.
Result<HelmChart> ReadHelmChart(Registry& registry, const std::string& repository, const Manifest& manifest,
                                const std::stop_token& stop);
// Returns the .tgz. Blocks. Errors: the registry's; kInvalid above 20 MiB.
Result<std::string> FetchChartArchive(Registry& registry, const std::string& repository, const HelmChart& chart,
                                      const std::stop_token& stop);

}  // namespace rempart::oci
