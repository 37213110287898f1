#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "operator/airlock/due_images.h"
#include "operator/airlock/reception/selection.h"
#include "operator/airlock/release/membership.h"
#include "src/oci/helm_chart.h"
#include "tests/unit/airlock/fake_registry.h"

namespace rempart::airlock::chart_test {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Key;
using ::testing::MatchesRegex;
using ::testing::Pair;

api::ReleaseImage Chart(const char* version) {
  return {api::kChartName, "acme/shop", "sha256:0123456789ab" + std::string(52, 'c'), "", version};
}

TEST(LabelNamesChart, AsHelmAndFluxWriteIt) {
  for (const char* label : {"shop-1.2.0", "my_shop-v1.2.0", "shop-1.2.0_0123456789ab"})
    EXPECT_TRUE(LabelNamesChart(label, Chart("1.2.0"), false)) << label;
  for (const char* label : {"", "shop", "shop-11.2.0", "shop-1.2.0-rc.1", "shop-1.2.0_ffffffffffff"})
    EXPECT_FALSE(LabelNamesChart(label, Chart("1.2.0"), false)) << label;
  EXPECT_TRUE(LabelNamesChart("shop-1.2.0_b7", Chart("1.2.0+b7"), false));
  EXPECT_FALSE(LabelNamesChart("shop-1.2.0_b6", Chart("1.2.0+b7"), false));
}

TEST(LabelNamesChart, NeedsTheDigestIfAnotherChartHadThatVersion) {
  EXPECT_FALSE(LabelNamesChart("shop-1.2.0", Chart("1.2.0"), true));
  EXPECT_TRUE(LabelNamesChart("shop-1.2.0_0123456789ab", Chart("1.2.0"), true));
}

TEST(ImageVariables, AreNamesThatFluxAccepts) {
  api::Release release;
  release.airlock = "3ds.fr";
  release.channel = "web-eu";
  release.images = {{"app", "acme/web", "sha256:1"}};
  release.chart = Chart("1.2.0");
  const api::Airlock airlock{.registry = "r.example"};
  const kube::Labels own = ImageVariables(release, airlock, "");
  EXPECT_THAT(own, Each(Key(MatchesRegex("[_a-zA-Z][_a-zA-Z0-9]*"))));
  EXPECT_THAT(own, Contains(Pair("_3ds__fr_web__eu_app_image", "r.example/acme/web@sha256:1")));
  EXPECT_THAT(ImageVariables(release, airlock, "acme"),
              Contains(Pair("acme_3ds__fr_web__eu_chart_repository", "oci://r.example/acme/shop")));
}

TEST(TagOfAppVersion, IsNeverATagThatMoves) {
  const api::SourceImage image{"app", "acme/web"};
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest", "v1.2.0", "1.3.0"}, "1.2.0"), "v1.2.0");
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest", "1.3.0"}, "1.2.0"), std::nullopt);
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest"}, "latest"), std::nullopt);
}

TEST(ReadHelmChart, AcceptsAnIndexWithExactlyOneChart) {
  test::FakeRegistry registry;
  const auto descriptor = [&](const std::string& type, const std::string& bytes) {
    return Json{{"mediaType", type}, {"digest", registry.Add(bytes)}, {"size", bytes.size()}};
  };
  const auto manifest = [&](const char* config_type, std::string_view layer_type, const char* layer) {
    const Json one = {{"schemaVersion", 2},
                      {"config", descriptor(config_type, R"({"name": "shop", "version": "1.2.0"})")},
                      {"layers", Json::array({descriptor(std::string(layer_type), layer)})}};
    return descriptor(oci::kManifestType, one.dump());
  };
  const auto read = [&](const std::vector<Json>& entries) {
    const Json index = {{"schemaVersion", 2}, {"mediaType", oci::kIndexType}, {"manifests", entries}};
    const auto chart =
        oci::ReadHelmChart(registry, "acme/shop", *registry.GetManifest("", registry.Add(index.dump()), {}), {});
    return chart ? oci::FetchChartArchive(registry, "acme/shop", *chart, {}).value() : chart.error().message;
  };
  constexpr const char* kHelmConfig = "application/vnd.cncf.helm.config.v1+json";
  const Json chart = manifest(kHelmConfig, oci::kChartLayerType, "first");
  const Json image = manifest("application/vnd.oci.image.config.v1+json", "application/vnd.in-toto+json", "{}");
  EXPECT_EQ(read({image, chart}), "first");
  EXPECT_THAT(read({image}), HasSubstr("is not a Helm chart"));
  EXPECT_THAT(read({chart, manifest(kHelmConfig, oci::kChartLayerType, "second")}), HasSubstr("several charts"));
  EXPECT_THAT(read({chart, manifest("text/plain", "application/tar+gzip", "hidden")}), HasSubstr("several charts"));
}

}  // namespace
}  // namespace rempart::airlock::chart_test
