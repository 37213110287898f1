#include "operator/airlock/reception/selection.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "operator/airlock/reception/airlock_slots.h"
#include "operator/airlock/reception/version_range.h"

namespace rempart::reception::selection_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(VersionRange, ReadsRangesAsHelmUsersWriteThem) {
  const std::vector<std::tuple<const char*, const char*, const char*>> rows{// range, inside, outside
                                                                            {">=2.0.0 <3", "2.99.0", "3.0.0"},
                                                                            {">= 2.0.0, < 3", "v2.0.0", "1.9.9"},
                                                                            {"^2.4", "2.9.0", "2.3.9"},
                                                                            {"^0.4.1", "0.4.9", "0.5.0"},
                                                                            {"~2.4.1", "2.4.7", "2.5.0"},
                                                                            {"2.x", "2.1.0", "3.0.0"},
                                                                            {"2.4", "2.4.9", "2.5.0"},
                                                                            {"<=2.4", "2.4.9", "2.5.0"},
                                                                            {">2.4", "2.5.0", "2.4.9"},
                                                                            {"1.x || 3.x", "3.0.0", "2.0.0"},
                                                                            {"^2 !=2.4.1", "2.4.2", "2.4.1"},
                                                                            {"", "9.0.0+build-5", "9.0.0-rc.1"},
                                                                            {"*", "0.0.1", "1.0.0-alpine"},
                                                                            {">=2.0.0-0", "2.1.0-rc.1", "1.9.0"},
                                                                            {"^2.0.0-0", "2.0.0-rc.1", "3.0.0-rc.1"}};
  for (const auto& [range, inside, outside] : rows) {
    EXPECT_TRUE(IsInRange(inside, range)) << inside << " in " << range;
    EXPECT_FALSE(IsInRange(outside, range)) << outside << " in " << range;
  }
}

using Tags = std::vector<std::vector<std::string>>;

api::SourceChannel ChannelOf(const Tags& tags, const std::string& pattern, const std::string& range) {
  return {"web", std::vector<api::SourceImage>(tags.size(), {"app", "acme/web", pattern}), range};
}

// Each as "VERSION TAG TAG".
std::vector<std::string> Offered(const Tags& tags, const std::string& pattern = "", const std::string& range = "") {
  std::vector<std::string> lines;
  for (const OfferedVersion& one : CommonVersions(ChannelOf(tags, pattern, range), tags))
    lines.push_back(fmt::format("{} {}", one.version, fmt::join(one.tags, " ")));
  return lines;
}

TEST(CommonVersions, AreFullVersionsThatEveryImageHasNewestFirst) {
  EXPECT_THAT(
      Offered({{"2.9.0", "latest", "2.10.0", "2.11.0", "2.10", "2.1.0_b5"}, {"2.10", "2.1.0_b5", "2.10.0", "v2.9.0"}}),
      ElementsAre("2.10.0 2.10.0 2.10.0", "2.9.0 2.9.0 v2.9.0", "2.1.0+b5 2.1.0_b5 2.1.0_b5"));
}

TEST(CommonVersions, APatternExtractsTheVersionAndFixesTheVariant) {
  EXPECT_THAT(
      Offered({{"16.9-alpine", "16.10-alpine", "16.11", "16-alpine", "17.0-alpine"}}, R"((\d+\.\d+)-alpine)", "16.x"),
      ElementsAre("16.10 16.10-alpine", "16.9 16.9-alpine"));
  EXPECT_THAT(Offered({{"2024.09", "2024.10", "2025", "2025.0.0", "."}}, "([0-9.]+)"),
              ElementsAre("2025.0.0 2025.0.0", "2024.10 2024.10", "2024.09 2024.09"));
}

TEST(CommonVersions, RevisionsAreNumbersAndCountForNoRange) {
  EXPECT_THAT(Offered({{"1.2.3-r9", "1.2.3-r10", "1.2.3", "1.2.2-r99"}}, R"(([0-9.]+)(?:-r(\d+))?)", ">=1.2.3"),
              ElementsAre("1.2.3-r.10 1.2.3-r10", "1.2.3-r.9 1.2.3-r9", "1.2.3-r.0 1.2.3"));
}

TEST(WhyNoVersion, ShowsTheTagsThatThereAre) {
  const auto why = [](const Tags& tags, const char* range) { return WhyNoVersion(ChannelOf(tags, "", range), tags); };
  EXPECT_THAT(why({{"16.4", "latest"}}, ""), HasSubstr("(it has 16.4, latest): set the channel's tagPattern"));
  EXPECT_THAT(why({{"1.0.0", "1.2.0"}, {"1.1.0"}}, "^1"), HasSubstr("acme/web:1.2.0, acme/web:1.1.0"));
}

api::ReleasePtr MakeRelease(const std::string& version, const std::string& state, const std::string& status = "") {
  api::Release release;
  release.meta.uid = release.meta.key.name = "web-" + version;
  release.version = version;
  release.state = state;
  release.released_into = state == "Pending" ? "" : "france";
  release.status_json = status;
  return std::make_shared<api::Release>(release);
}

// keel-hq/keel#901
TEST(SelectNewVersions, NoneThatIsOlderThanAKnownRelease) {
  const ChannelState state{{MakeRelease("8.1.0", "Pending")}, {}};
  EXPECT_THAT(SelectNewVersions({"8.1.0", "8.1.0-rc1", "8.0.0"}, state), IsEmpty());
  EXPECT_THAT(SelectNewVersions({"8.2.0", "v8.1.0"}, state), ElementsAre("8.2.0"));
}

TEST(SelectNewVersions, NoneThatRetentionHasRemoved) {
  const ChannelState state{{},
                           {{.uid = "a", .version = "2.0.0", .state = airlock::State::kRolledOut},
                            {.uid = "b", .version = "2.2.0", .state = airlock::State::kRolledBack}}};
  EXPECT_THAT(SelectNewVersions({"2.2.0", "2.1.0", "1.0.0"}, state), ElementsAre("2.1.0"));
  EXPECT_THAT(WhyNotNew("2.0.0", state), HasSubstr("released before"));
}

TEST(SelectNewVersions, AnUnsignedOrAbortedNewerOneDoesNotEndTheChannel) {
  const ChannelState state{
      {MakeRelease("99.0.0", "Pending", R"({"evaluation":{"checks":[{"name":"signature","result":"Failed"}]}})"),
       MakeRelease("2.5.0", "Aborted"), MakeRelease("2.4.0", "RolledOut")},
      {}};
  EXPECT_THAT(SelectNewVersions({"99.0.0", "2.5.0", "2.4.1"}, state), ElementsAre("2.4.1"));
}

TEST(SelectNewVersions, AWithdrawnNewerOneDoesNotEndTheChannel) {
  const ChannelState state{
      {MakeRelease("2.5.0", "Pending", R"({"evaluation":{"promotion":{"reason":"WithdrawnBySupplier"}}})")}, {}};
  EXPECT_THAT(SelectNewVersions({"2.4.1"}, state), ElementsAre("2.4.1"));
}

TEST(SelectActive, StaysSmallAfterAYear) {
  std::vector<api::ReleasePtr> releases{MakeRelease("3.0.0", "Pending")};
  for (int day = 365; day > 0; --day)
    releases.push_back(MakeRelease("2.0." + std::to_string(day), day % 2 == 0 ? "Pending" : "RolledOut"));
  EXPECT_THAT(SelectActive(releases, [](const api::Release&) { return true; }),
              ElementsAre(releases[0], releases[1], releases[3]));
}

// akuity/kargo#5342
TEST(SelectActive, KeepsAnApprovedReleaseWhileNewerOnesArrive) {
  std::vector<api::ReleasePtr> releases;
  for (int hour = 24; hour > 0; --hour) releases.push_back(MakeRelease("2.0." + std::to_string(hour), "Pending"));
  const auto active = SelectActive(releases, [](const api::Release& one) { return one.version == "2.0.1"; });
  EXPECT_EQ(active.size(), 11U);
  EXPECT_EQ(active.back(), releases.back());
}

TEST(IsBlockedByUnsigned, WhenTheNewestThreeAre) {
  ChannelState state;
  for (const char* version : {"9.0.2", "9.0.1", "9.0.0"}) {
    EXPECT_FALSE(IsBlockedByUnsigned({"9.0.2", "9.0.1", "9.0.0", "2.0.0"}, state));
    state.releases.push_back(
        MakeRelease(version, "Pending", R"({"evaluation":{"checks":[{"name":"signature","result":"Failed"}]}})"));
  }
  EXPECT_TRUE(IsBlockedByUnsigned({"9.0.2", "9.0.1", "9.0.0", "2.0.0"}, state));
}

TEST(AirlockSlots, OneAirlockLeavesWorkersForOthers) {
  AirlockSlots slots(2);
  auto first = slots.TryTake("a");
  const auto second = slots.TryTake("a");
  EXPECT_TRUE(first && second && slots.TryTake("b"));
  EXPECT_FALSE(slots.TryTake("a"));
  first.reset();
  EXPECT_TRUE(slots.TryTake("a"));
}

TEST(ReleaseName, IsAValidObjectName) {
  EXPECT_EQ(ReleaseName("web", "2.4.1"), "web-2.4.1");
  EXPECT_EQ(ReleaseName("My_App", "v1.0.0-RC.-x+b-"), "my-app-v1.0.0-rc--x-b-0");
}

}  // namespace
}  // namespace rempart::reception::selection_test
