#include "operator/cli/deploy/helm_values.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace rempart::cli::helm_values_test {
namespace {

TEST(WithoutValues, RemovesEachFormOfAFlagWithItsArgument) {
  EXPECT_EQ(WithoutValues({"-f", "a.yaml", "--wait", "-fb.yaml", "--values=c.yaml", "--set", "a=b", "--set-json=a=1",
                           "--reuse-values", "--timeout", "9m", "--force"}),
            (HelmWords{"--wait", "--timeout", "9m", "--force"}));
}

TEST(FindOtherValues, NamesThemAsSetDoes) {
  const Json values = Json::parse(R"({"a": {"b": 1, "c.d": [2]}, "e": false, "f": null})");
  EXPECT_EQ(FindOtherValues(values, Json::parse(R"({"a": {"b": 7}})")), (HelmWords{R"(a.c\.d)", "e", "f"}));
}

TEST(FindDroppedValues, AlsoThoseThatFallBackToTheChannels) {
  const Json before = {{"gone", 1}, {"edited", 1}, {"replicas", 5}, {"tag", "1"}};
  const Json after = {{"edited", 2}, {"replicas", 1}, {"tag", "2"}};
  EXPECT_EQ(FindDroppedValues(before, after, {{"replicas", 1}, {"tag", "2"}}, {{"tag", "2"}}),
            (HelmWords{"gone", "replicas"}));
}

TEST(SetsPath, ByItsNameOrAMapAboveIt) {
  for (const char* flag : {"a.b=1", "--set=x=1,a.b=2", "a.b[0]=1", R"(--set-json=a={"b":1})"})
    EXPECT_TRUE(SetsPath({flag}, "a.b")) << flag;
  for (const char* flag : {"a.c=1", "x.a.b=1", "a.bc=1"}) EXPECT_FALSE(SetsPath({flag}, "a.b")) << flag;
}

}  // namespace
}  // namespace rempart::cli::helm_values_test
