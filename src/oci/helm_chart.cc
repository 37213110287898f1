#include "src/oci/helm_chart.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "src/base/json.h"
#include "src/base/json_members.h"

namespace rempart::oci {
namespace {

constexpr std::string_view kChartConfigType = "application/vnd.cncf.helm.config.v1+json";
constexpr std::size_t kMaxChartConfig = 1024 * 1024;

bool IsChartLayer(const Descriptor& layer) {
  return layer.media_type == kChartLayerType || layer.media_type == "application/tar+gzip";  // before Helm 3.7
}

}  // namespace

bool HasChartLayer(const ParsedManifest& manifest) {
  return std::ranges::count(manifest.entries, kChartLayerType, &Descriptor::media_type) > 0;
}

Result<HelmChart> ReadHelmChart(Registry& registry, const std::string& repository, const Manifest& manifest,
                                const std::stop_token& stop) {
  const auto parsed = ParseManifest(manifest);
  if (!parsed) return Fail(parsed.error());
  const std::string ref = repository + "@" + manifest.digest;
  const Json json = ParseJson(manifest.bytes, {.max_bytes = kMaxManifest, .unique_keys = true}).value_or(Json());
  if (parsed->is_index || TextView(ValueAt(json, {"config", "mediaType"})) != kChartConfigType)
    return Fail(Error::Invalid(ref + " is not a Helm chart: push it with `helm push`"));
  // Of several, Helm installs the last and Flux the first, so a review of one would not cover the other.
  if (std::ranges::count_if(parsed->entries, IsChartLayer) != 1 || parsed->has_foreign_layers)
    return Fail(Error::Invalid(ref + " must have exactly one chart layer: push it with `helm push`"));
  const auto bytes = registry.GetBlob(repository, parsed->blobs.front().digest, kMaxChartConfig, stop);
  const auto config = bytes ? ParseJson(*bytes, {.max_bytes = kMaxChartConfig}) : Fail(bytes.error());
  if (!config) return Fail(Error(config.error()).While("read Chart.yaml of " + ref));
  return HelmChart{MemberText(*config, "name"), MemberText(*config, "version"), MemberText(*config, "appVersion"),
                   std::ranges::find_if(parsed->entries, IsChartLayer)->blob};
}

}  // namespace rempart::oci
