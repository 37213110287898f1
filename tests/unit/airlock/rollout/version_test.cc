#include "operator/airlock/rollout/version.h"

#include <gtest/gtest.h>

#include <array>
#include <utility>

namespace rempart::airlock::version_test {
namespace {

// In the order of semver.org, section 11, and what people write besides.
TEST(CompareVersions, HasTheOrderOfSemanticVersioning) {
  constexpr std::array<std::string_view, 14> kAscending = {
      "latest",        "0.9",        "1.0.0-alpha", "1.0.0-alpha.1", "1.0.0-alpha.beta", "1.0.0-beta", "1.0.0-beta.2",
      "1.0.0-beta.11", "1.0.0-rc.1", "1.0.0",       "v1.2",          "1.10.0",           "2",          "10.0.0"};
  for (std::size_t i = 0; i < kAscending.size(); ++i)
    for (std::size_t k = 0; k < kAscending.size(); ++k)
      EXPECT_TRUE(CompareVersions(kAscending[i], kAscending[k]) == (i <=> k)) << kAscending[i] << " " << kAscending[k];
}

TEST(CompareVersions, TakesWhatMeansTheSameForEqual) {
  EXPECT_TRUE(CompareVersions("v1.2.0", "1.2") == 0);
  EXPECT_TRUE(CompareVersions("1.2.0+build.7", "1.2.0+build.8") == 0);
  EXPECT_TRUE(CompareVersions("", "one") == 0);
  EXPECT_TRUE(CompareVersions("1.2.3.4", "0.0.1") < 0);  // is no version
}

TEST(NextRevision, ComesAfterItsVersionAndBeforeTheNext) {
  for (const auto& [version, next] : {std::pair("2.4.1", "2.4.1+r.1"),
                                      {"2.4.1+r.9", "2.4.1+r.10"},
                                      {"2.4.1-r.3", "2.4.1-r.3+r.1"},
                                      {"2.4.1+for.2", "2.4.1+for.2.r.1"}}) {
    EXPECT_EQ(NextRevision(version), next);
    EXPECT_EQ(WithoutRevision(next), WithoutRevision(version));
    EXPECT_TRUE(CompareVersions(version, next) < 0) << next;
    EXPECT_TRUE(CompareVersions(next, "2.4.2-0") < 0) << next;
  }
}

}  // namespace
}  // namespace rempart::airlock::version_test
