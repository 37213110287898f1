#include "operator/cli/report/tenant_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/cli/report/tables.h"
#include "tests/support/checks/simulated_history.h"
#include "tests/unit/cli/report/report_cluster.h"

namespace rempart::cli::tenant_report_test {
namespace {

using namespace report_cluster;
using ::testing::HasSubstr;
using ::testing::Not;

std::string TenantHtml(const checks::Facts& facts) { return TenantReportHtml("acme", facts, {.now = Now()}); }
constexpr const char* kInside = "No pod of the namespace runs outside";

TEST(TenantReport, NamesOnlyItsOwnViolations) {
  EXPECT_THAT(TenantHtml(SoundCluster()), HasSubstr("found none"));
  checks::Facts facts = Patched(R"({"status": {"audit": {"violations": 3}, "violations": [
      {"rule": "RP-301", "count": 3, "objects": ["Pod acme/web", "Pod acme-rival/secret", "StorageClass acme"]}]}})");
  EXPECT_THAT(TenantHtml(facts), HasSubstr("Pod acme/web"));
  for (const char* foreign : {"rival", "StorageClass acme", "group:tenants", "staff:", "incomplete"})
    EXPECT_THAT(TenantHtml(facts), Not(HasSubstr(foreign)));
  facts.regions.front()["status"]["violations"][0]["objects"] = {"Pod acme-rival/secret"};
  EXPECT_THAT(TenantHtml(facts), HasSubstr("may be incomplete"));
}

TEST(TenantReport, PlacementNeedsTheNodesAndALiveOperator) {
  checks::Facts facts = SoundCluster();
  EXPECT_THAT(TenantHtml(facts), HasSubstr(kInside));
  facts.pods["acme"]["frankfurt-1"] = 1;
  EXPECT_THAT(TenantHtml(facts), HasSubstr("Pods of the namespace run outside"));
  facts = SoundCluster();
  facts.unread["nodes"] = "forbidden";
  EXPECT_THAT(TenantHtml(facts), Not(HasSubstr(kInside)));
  EXPECT_THAT(TenantHtml(Patched(R"({"status": {"checks": {"time": "2026-12-01T09:00:00Z"}}})")),
              Not(HasSubstr(kInside)));
  EXPECT_THAT(TenantHtml(Patched(R"({"spec": {"exemptNamespaces": ["acme"]}})")), HasSubstr("No region governs"));
}

TEST(TenantReport, OfADeletedNamespaceHasTheHistoryOfItsLastTenantAlone) {
  using namespace std::chrono_literals;
  history::simulated::Operator site;
  const WallTime begin = site.clock.Now();
  const auto come_and_go = [&](const std::string& pod) {
    AddTenant(site.facts, "shop", {});
    site.facts.namespaces.back().meta.created = site.clock.Now();
    site.facts.violations = {{{"RP-303", "shop", 1, "Pod shop/" + pod}}};
    site.RunFor(10min);
    site.facts.violations.emplace();
    for (const char* region : {"none", "france", "none"}) {
      site.facts.namespaces.back().labels = {{"rempart.dev/region", region}};
      site.RunFor(10min);
    }
    site.facts.namespaces.pop_back();
    site.RunFor(10min);
  };
  come_and_go("of-the-first");
  come_and_go("of-the-second");
  const ReportHistory history{.record = site.Read(), .since = begin, .until = site.clock.Now()};
  const history::Timeline timeline = TenantTimelines("shop", {}, history).at("france");
  EXPECT_EQ(timeline.since, begin + 50min);
  EXPECT_EQ(timeline.until, begin + 80min);
  const std::string page = TenantReportHtml("shop", {}, {.now = site.clock.Now(), .history = &history});
  EXPECT_THAT(page,
              ::testing::AllOf(HasSubstr("was deleted"), HasSubstr("of-the-second"), Not(HasSubstr("of-the-first"))));
  EXPECT_FALSE(LifetimeOf("shpo", {}, history.record));
}

TEST(SustainabilityTable, HasOnlyCurrentAndValidDeclarations) {
  const Json valid = Json::parse(R"({"metadata": {"generation": 2}, "spec": {"nodeName": "paris-1"},
      "status": {"observedGeneration": 2, "site": "DC3", "host": "Host", "pue": 1.25, "reportingYear": 2025, "authorities": ["auditor"],
                 "validUntil": "2027-01-01T00:00:00Z", "conditions": [{"type": "Valid", "status": "True"}]}})");
  const auto is_shown = [&](const char* patch) {
    Json attestation = valid;
    attestation.merge_patch(Json::parse(patch));
    std::vector<checks::SiteFacts> sites;
    if (const auto site = Read(checks::ReadSiteFacts, attestation.dump())) sites.push_back(*site);
    ReportPage page(Language::kEnglish);
    WriteSustainability(sites, {"paris-1", "paris-2"}, Now(), page);
    const std::string html = page.Take();
    return html.contains("<td>1.25</td><td></td><td>2025</td><td>auditor</td><td>1</td>") &&
           html.contains("Nodes without one: 1.");
  };
  EXPECT_TRUE(is_shown("{}"));
  for (const char* patch : {R"({"metadata": {"generation": 3}})", R"({"spec": {"nodeName": "frankfurt-1"}})",
                            R"({"status": {"validUntil": "2026-12-01T10:00:00Z"}})",
                            R"({"status": {"conditions": [{"type": "Valid", "status": "False"}]}})"})
    EXPECT_FALSE(is_shown(patch)) << patch;
}

}  // namespace
}  // namespace rempart::cli::tenant_report_test
