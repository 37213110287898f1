#include "operator/checks/controller/check_plan.h"

#include <gtest/gtest.h>

#include "tests/support/checks/sound_cluster.h"

namespace rempart::checks::check_plan_test {
namespace {

using namespace sound_cluster;
using namespace std::chrono_literals;

// Applies the plan to the region in `facts`.
CheckPlan Reconcile(Facts& facts, WallTime now, const Json& patch = nullptr) {
  Json& object = facts.regions.front();
  const auto region = api::DecodeSovereignRegion(kube::ParseOnThread(object.dump()).value()).value();
  CheckPlan plan = PlanChecks(region, patch, facts, {30s, 5min}, now);
  if (!plan.status_patch.is_null()) object["status"].merge_patch(plan.status_patch);
  return plan;
}

TEST(PlanChecks, AtRestWritesOnlyTheHeartbeat) {
  Facts facts = SoundCluster();
  const Json conditions = Reconcile(facts, Now()).status_patch.at("conditions");
  EXPECT_EQ(conditions.front()["type"], "Ready");
  EXPECT_EQ(conditions.back()["reason"], "AllHold");
  const CheckPlan idle = Reconcile(facts, Now() + 10s);
  EXPECT_EQ(idle.status_patch, nullptr);
  EXPECT_EQ(idle.requeue_after, 20s);
  EXPECT_EQ(Reconcile(facts, Now() + 30s).status_patch, Json::parse(R"({"checks": {"time": "2026-12-01T10:01:00Z"}})"));
  EXPECT_NE(Reconcile(facts, Now()).status_patch, nullptr) << "the clock was set back";
}

TEST(PlanChecks, AChangeAndItsVerdictsAreOneWrite) {
  Facts facts = SoundCluster();
  const Json patch = Reconcile(facts, Now(), {{"podsOutside", 1}, {"outside", nullptr}}).status_patch;
  EXPECT_EQ(patch.at("podsOutside"), 1);
  EXPECT_EQ(patch.at("outside"), nullptr);
  EXPECT_EQ(patch.at("conditions").back()["message"], "violated: placement, data-in-eu");
}

TEST(PlanChecks, SwitchingAFeatureOffIsOneEvent) {
  Facts facts = SoundCluster();
  EXPECT_TRUE(Reconcile(facts, Now()).events.empty());
  facts.regions.front()["spec"].erase("network");
  EXPECT_EQ(Reconcile(facts, Now()).events.size(), 1);
  EXPECT_TRUE(Reconcile(facts, Now()).events.empty());
}

TEST(PlanChecks, FixingAViolationInAuditModeSwitchesNothingOff) {
  Facts facts = Patched(R"({"spec": {"enforcement": "Audit"}, "status": {"podsOutside": 1}})");
  EXPECT_EQ(VerdictOf(Reconcile(facts, Now()).verdicts, "placement").result(), CheckResult::kViolated);
  const CheckPlan fixed = Reconcile(facts, Now(), {{"podsOutside", 0}});
  EXPECT_EQ(VerdictOf(fixed.verdicts, "placement").result(), CheckResult::kNotConfigured);
  EXPECT_TRUE(fixed.events.empty());
}

TEST(PlanChecks, SinceStartsAgainWithANewResultOrAfterAGap) {
  Facts facts = SoundCluster();
  const auto since = [&](WallTime now, const Json& patch = nullptr) {
    Reconcile(facts, now, patch);
    return ReadRegionStatus(facts.regions.front()).checks.at("placement").since;
  };
  EXPECT_EQ(since(Now()), Now());
  EXPECT_EQ(since(Now() + 30s), Now());
  EXPECT_EQ(since(Now() + 40s, {{"podsOutside", 1}}), Now() + 40s);
  EXPECT_EQ(since(Now() + 5min), Now() + 5min);
}

TEST(PlanChecks, FieldsThatAnOlderCrdPrunesWaitForTheHeartbeat) {
  Facts facts = SoundCluster();
  Reconcile(facts, Now());
  Json& checks = facts.regions.front()["status"]["checks"];
  checks.erase("classifiedSince");
  for (Json& one : checks["results"]) one.erase("since");
  EXPECT_EQ(Reconcile(facts, Now() + 1s).status_patch, nullptr);
}

TEST(PlanChecks, ReplacesADamagedStatus) {
  for (const char* status : {R"({"status": null})", R"({"status": {"checks": 1, "conditions": "x"}})",
                             R"({"status": {"checks": {"time": [], "results": [3]}, "conditions": [1]}})"}) {
    Facts facts = Patched(status);
    EXPECT_EQ(Reconcile(facts, Now()).status_patch.at("conditions").back()["status"], "Unknown") << status;
  }
}

}  // namespace
}  // namespace rempart::checks::check_plan_test
