#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "operator/airlock/due_images.h"
#include "operator/airlock/reception/selection.h"
#include "operator/airlock/release/membership.h"

namespace rempart::airlock::chart_test {
namespace {

using ::testing::Contains;
using ::testing::Each;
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
  const kube::Labels own = ImageVariables(release, "r.example", "");
  EXPECT_THAT(own, Each(Key(MatchesRegex("[_a-zA-Z][_a-zA-Z0-9]*"))));
  EXPECT_THAT(own, Contains(Pair("_3ds__fr_web__eu_app_image", "r.example/acme/web@sha256:1")));
  EXPECT_THAT(ImageVariables(release, "r.example", "acme"),
              Contains(Pair("acme_3ds__fr_web__eu_chart_repository", "oci://r.example/acme/shop")));
}

TEST(TagOfAppVersion, IsNeverATagThatMoves) {
  const api::SourceImage image{"app", "acme/web"};
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest", "v1.2.0", "1.3.0"}, "1.2.0"), "v1.2.0");
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest", "1.3.0"}, "1.2.0"), std::nullopt);
  EXPECT_EQ(reception::TagOfAppVersion(image, {"latest"}, "latest"), std::nullopt);
}

}  // namespace
}  // namespace rempart::airlock::chart_test
