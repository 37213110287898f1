#include "operator/airlock/scan/scan_plan.h"

#include <gmock/gmock.h>

namespace rempart::scan::scan_plan_test {
namespace {

using namespace std::chrono_literals;

TEST(PlatformsToScan, AreThoseWithoutACurrentReportOfThisScanner) {
  constexpr WallTime kNow = std::chrono::sys_days(std::chrono::year(2026) / 12 / 18);
  const evidence::Statement report{.kind = evidence::Kind::kReport,
                                   .subjects = {"amd"},
                                   .format = "Trivy",
                                   .scanned = kNow - 5h,
                                   .database_built = kNow - 6h};
  const evidence::ImageEvidence image{
      .platforms = {{"linux/amd64", "amd"}, {"linux/arm64", "arm"}, {"linux/arm64/v8", "arm"}},
      .documents = {{.scanners = {"ours"}, .statement = report}}};
  api::EvidencePolicy policy{.vulnerabilities = api::VulnerabilityPolicy()};
  const auto due = [&](const ScanSchedule& schedule) { return PlatformsToScan(image, policy, schedule).size(); };
  EXPECT_EQ(due({"ours", "Trivy", kNow - 6h, 24h, kNow}), 1U);
  EXPECT_EQ(due({"other", "Trivy", kNow - 6h, 24h, kNow}), 2U);
  EXPECT_EQ(due({"ours", "Grype", kNow - 6h, 24h, kNow}), 2U);
  EXPECT_EQ(due({"ours", "Trivy", kNow - 1h, 24h, kNow}), 2U) << "the database is newer";
  EXPECT_EQ(due({"ours", "Trivy", kNow - 6h, 4h, kNow}), 2U);
  policy = {.platforms = {"linux/amd64"}, .vulnerabilities = api::VulnerabilityPolicy{.max_age = 8h}};
  EXPECT_EQ(due({"ours", "Trivy", kNow - 6h, 24h, kNow}), 1U) << "half of maxAge has passed";
}

}  // namespace
}  // namespace rempart::scan::scan_plan_test
