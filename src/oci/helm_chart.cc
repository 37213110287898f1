#include "src/oci/helm_chart.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "src/base/json.h"
#include "src/base/json_members.h"

namespace rempart::oci {
namespace {

constexpr std::string_view kChartConfigType = "application/vnd.cncf.helm.config.v1+json";
constexpr std::size_t kMaxChartConfig = 1024 * 1024;

bool IsChartLayer(const Descriptor& layer) {
  return layer.media_type == kChartLayerType || layer.media_type == "application/tar+gzip";  // before Helm 3.7
}

// Helm reads every manifest of an index, and installs whichever chart layer arrives last. So there must be only one.
Result<Manifest> FindChartInIndex(Registry& registry, const std::string& repository, const std::string& ref,
                                  const ParsedManifest& index, const std::stop_token& stop) {
  constexpr std::size_t kMaxEntries = 32;
  const auto refuse = [&](const char* why) {
    return Fail(Error::Invalid(ref + " is an index " + why + ": push the chart with `helm push`"));
  };
  if (index.entries.size() > kMaxEntries || index.has_foreign_layers)
    return refuse("with too many or foreign manifests");
  std::optional<Manifest> found;
  for (const Descriptor& entry : index.entries) {
    auto manifest = registry.GetManifest(repository, entry.blob.digest, stop);
    const auto parsed = manifest ? ParseManifest(*manifest) : Fail(manifest.error());
    if (!parsed) return Fail(parsed.error());
    if (parsed->is_index || parsed->has_foreign_layers) return refuse("with a nested index or foreign layers");
    if (std::ranges::none_of(parsed->entries, IsChartLayer)) continue;
    if (found && found->digest != manifest->digest) return refuse("with several charts");
    found = *std::move(manifest);
  }
  if (!found) return Fail(Error::Invalid(ref + " is not a Helm chart: push it with `helm push`"));
  return *std::move(found);
}

}  // namespace

bool HasChartLayer(const ParsedManifest& manifest) {
  return std::ranges::count(manifest.entries, kChartLayerType, &Descriptor::media_type) > 0;
}

// NOLINTNEXTLINE(misc-no-recursion): once, for the manifest in an index
Result<HelmChart> ReadHelmChart(Registry& registry, const std::string& repository, const Manifest& manifest,
                                const std::stop_token& stop) {
  const auto parsed = ParseManifest(manifest);
  if (!parsed) return Fail(parsed.error());
  const std::string ref = repository + "@" + manifest.digest;
  const Json json = ParseJson(manifest.bytes, {.max_bytes = kMaxManifest, .unique_keys = true}).value_or(Json());
  if (parsed->is_index && json.is_object()) {
    const auto inner = FindChartInIndex(registry, repository, ref, *parsed, stop);
    return inner ? ReadHelmChart(registry, repository, *inner, stop) : Fail(inner.error());
  }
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

Result<std::string> FetchChartArchive(Registry& registry, const std::string& repository, const HelmChart& chart,
                                      const std::stop_token& stop) {
  constexpr std::size_t kMaxArchive = 20 * 1024 * 1024;  // an installed chart must fit a Secret of 1 MiB
  if (chart.archive.size > kMaxArchive) return Fail(Error::Invalid("the chart has more than 20 MiB"));
  return registry.GetBlob(repository, chart.archive.digest, kMaxArchive, stop);
}

}  // namespace rempart::oci
