#include "operator/airlock/reception/chart_values.h"

#include <gmock/gmock.h>

#include <map>
#include <string>

#include "operator/airlock/release/terms.h"

namespace rempart::reception::chart_values_test {
namespace {

using ::testing::HasSubstr;

// The tag, or why there is none.
std::string TagOf(const std::string& repository, std::map<std::string, std::string> values = {}) {
  const oci::ChartFiles files{
      {"Chart.yaml", "{name: shop, appVersion: 2.10, dependencies: [{name: cache, alias: sessions}]}"},
      {"values.yaml", R"(
image: {registry: docker.io, repository: acme/web, tag: ""}
shell: {image: {repository: busybox, tag: 1.37}}
sidecarImage: quay.io/acme/sidecar:v3@sha256:ab
one: {repository: acme/twice, tag: a}
two: {repository: acme/twice, tag: b}
db: {image: {tag: 11.4-alpine}}
"a.b": {tag: dotted})"},
      {"charts/db/Chart.yaml", "{name: db, appVersion: '11.0'}"},
      {"charts/db/values.yaml", "image: {repository: acme/db, tag: '11.0'}"},
      {"charts/cache/Chart.yaml", "{name: cache, appVersion: 7.2.0}"},
      {"charts/cache/values.yaml", "image: {repository: acme/cache}"},
      {"charts/crds/Chart.yaml", "{name: crds}"},
      {"charts/broken/Chart.yaml", "{name: broken}"},
      {"charts/broken/values.yaml", "{"},
      {"charts/damaged-1.0.0.tgz", "x"}};
  const auto tag =
      FindTagInValues(ReadChartValues(files).value(), {.repository = repository, .values = std::move(values)});
  return tag ? tag->text : tag.error().message;
}

TEST(FindTagInValues, ByTheRepositoryInTheChartOrASubchart) {
  EXPECT_EQ(TagOf("acme/web"), "2.10");
  EXPECT_EQ(TagOf("library/busybox"), "1.37");
  EXPECT_EQ(TagOf("acme/sidecar"), "v3");
  EXPECT_EQ(TagOf("acme/db"), "11.4-alpine") << "the parent overrides its subchart";
  EXPECT_EQ(TagOf("acme/cache"), "7.2.0") << "the subchart's appVersion";
  EXPECT_THAT(TagOf("acme/twice"), HasSubstr("with the tags a and b"));
  EXPECT_THAT(TagOf("me/web"), HasSubstr("do not name me/web"));
}

TEST(FindTagInValues, WhereTheChannelSays) {
  EXPECT_EQ(TagOf("x", {{"two.tag", "{tag}@{digest}"}}), "b");
  EXPECT_EQ(TagOf("x", {{"sessions.image.digest", "{digest}"}}), "7.2.0");
  EXPECT_EQ(TagOf("x", {{"crds.job.tag", "{tag}@{digest}"}}), "2.10") << "that subchart has no appVersion";
  EXPECT_EQ(TagOf("x", {{"sidecarImage", "{registry}/{repository}@{digest}"}}), "v3");
  EXPECT_EQ(TagOf("x", {{R"(a\.b.tag)", "{sha256}"}}), "dotted");
}

TEST(FindTagInValues, TheImagesOwnTagComesBeforeASharedOne) {
  EXPECT_EQ(TagOf("x", {{"image.tag", "{tag}@{digest}"}, {"one.tag", "{tag}"}}), "a") << "its own is empty";
  EXPECT_EQ(TagOf("x", {{"two.tag", "{tag}@{digest}"}, {"one.tag", "{tag}"}}), "b");
  EXPECT_EQ(TagOf("x", {{"two.tag", "{tag}"}, {"two.digest", "{digest}"}, {"one.tag", "{tag}"}}), "b");
}

TEST(FindTagInValues, ReadsThePinnedDigest) {
  const std::string hex(64, 'c'), digest = "sha256:" + hex;
  const auto pinned = [](const Json& image, std::map<std::string, std::string> values) {
    const ChartValues chart{.values = {{"image", image}}, .app_versions = {{{}, "1"}}};
    return FindTagInValues(chart, {.repository = "acme/web", .values = std::move(values)})->digest;
  };
  EXPECT_EQ(pinned({{"digest", digest}}, {{"image.digest", "{digest}"}}), digest);
  EXPECT_EQ(pinned({{"sha", hex}}, {{"image.sha", "{sha256}"}}), digest);
  EXPECT_EQ(pinned({{"tag", "1@" + digest}}, {{"image.tag", "{tag}@{digest}"}}), digest);
  EXPECT_EQ(pinned("acme/web:1@" + digest, {}), digest);
  EXPECT_EQ(pinned({{"repository", "acme/web"}, {"digest", digest}}, {}), digest);
  EXPECT_EQ(pinned({{"digest", ""}}, {{"image.digest", "{digest}"}}), "");
}

TEST(ChooseTag, TakesAnAppVersionThatIsNoSemanticVersion) {
  const api::SourceImage by_app_version{.kind = api::SourceImage::Kind::kImageByAppVersion};
  EXPECT_EQ(ChooseTag(by_app_version, {"v0.56.20.x", true}, {"v0.56.20", "v0.56.20.x"}), "v0.56.20.x");
  EXPECT_EQ(ChooseTag(by_app_version, {"latest", true}, {"latest"}), std::nullopt);
  EXPECT_EQ(ChooseTag({.tag_pattern = "(.*)-alpine"}, {"1.2.3", true}, {"1.2.3"}), std::nullopt) << "another flavor";
}

TEST(ReadChartValues, SaysWhichFileIsDamaged) {
  EXPECT_THAT(ReadChartValues({{"Chart.yaml", "name: a"}, {"values.yaml", "[1]"}}).error().message,
              HasSubstr("values.yaml"));
  EXPECT_EQ(ReadChartValues({{"Chart.yaml", "name: a"}})->values, Json::object());
}

TEST(TermsToInstall, AreThoseThatWereApprovedAndNotThoseOfTheAirlockNow) {
  api::Airlock airlock;
  airlock.channels = {
      {"web", {{.name = "app", .values = {{"image.tag", "{tag}@{digest}"}}}}, "", {R"({"rbac":true})"}}};
  api::Release release{.channel = "web", .version = "2.0.0", .images = {{"app", "acme/web", "sha256:ab", "v7"}}};
  release.chart = {api::kChartName, "acme/my_shop"};
  const api::ReleaseTerms now = airlock::CurrentTerms(release, airlock);
  EXPECT_EQ(now, (api::ReleaseTerms{false, R"({"rbac":true})", {{"image.tag", "v7@sha256:ab"}}, "my-shop"}));
  EXPECT_EQ(airlock::TermsToInstall(release, airlock).values, "") << "nobody has approved them for this release";
  EXPECT_EQ(airlock::TermsToInstall(release, airlock).image_values, now.image_values);
  release.approved = {false, "{}", {{"old", "{registry}/acme/web"}}};
  EXPECT_EQ(airlock::TermsToInstall(release, airlock), release.approved);
  EXPECT_EQ(airlock::NestImageValues(release.approved.value_or(now).image_values, "r.example"),
            (Json{{"old", "r.example/acme/web"}}));
}

}  // namespace
}  // namespace rempart::reception::chart_values_test
