// Which states of a Release are Reconciling, and which Stalled.
#include <gtest/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "operator/airlock/release/quarantine.h"
#include "operator/airlock/release/release_status.h"
#include "tests/support/kube/status_after.h"

namespace rempart::airlock::release_health_test {
namespace {

struct ReleaseHealthTest : ::testing::Test {
  ReleaseHealthTest() {
    release->meta.uid = "u";
    release->attempt = 1;
  }
  // The conditions that kstatus reads, but Reconciling and Stalled only while True.
  std::string In(State state) {
    facts.progress.state = state;
    const Json status = kube::test::StatusAfter(release->status_json, PlanReleaseStatus(facts, WallTime()).patch);
    if (!status.is_null()) release->status_json = status.dump();
    const Json stored = Json::parse(release->status_json);
    std::string text;
    for (const Json& one : stored.at("conditions")) {
      const std::string type = one.at("type");
      if (type == "Ready") text += "Ready=" + one.at("status").get<std::string>();
      if ((type == "Reconciling" || type == "Stalled") && one.at("status") == "True")
        text += type + ":" + one.at("reason").get<std::string>() + " ";
    }
    return text;
  }

  std::shared_ptr<api::Release> release = std::make_shared<api::Release>();
  ReleaseFacts facts{.release = release, .verification = {Verification::kVerified, "signed", true}};
};

TEST_F(ReleaseHealthTest, NamesTheEvaluatorIfItHasNotSeenTheApprovals) {
  QuarantineStatus status;
  status.has_report = true;
  status.promoted = {"Promoted", "False", "ApprovalsMissing", "0 of 2 approvals"};
  EXPECT_FALSE(status.Obstacle(facts.approval).contains("evaluator"));
  facts.approval.enough = true;
  EXPECT_TRUE(status.Obstacle(facts.approval).contains("evaluator"));
}

TEST_F(ReleaseHealthTest, IsReadyOnceTheApiServerAdmitsItEverywhereAndStaysSo) {
  facts.denied_somewhere = true;
  EXPECT_EQ(In(State::kRolledOut), "Reconciling:NotLetIn Ready=False");
  facts.denied_somewhere = false;
  EXPECT_EQ(In(State::kRolledOut), "Ready=True");
  facts.denied_somewhere = true;
  EXPECT_EQ(In(State::kRolledOut), "Ready=True") << "after a restart nothing is confirmed yet";
}

TEST_F(ReleaseHealthTest, EveryState) {
  for (const State state : {State::kPending, State::kWaiting, State::kRollingOut, State::kRollingBack})
    EXPECT_EQ(In(state), "Reconciling:" + std::string(ToString(state)) + " Ready=False");
  for (const State state : {State::kRolledBack, State::kStopped, State::kAborted})
    EXPECT_EQ(In(state), "Stalled:" + std::string(ToString(state)) + " Ready=False");
  EXPECT_EQ(In(State::kRolledOut), "Ready=True");
  EXPECT_EQ(In(State::kPaused), "Ready=False");
  EXPECT_EQ(In(State::kSuperseded), "") << "the Ready of before is removed";
  EXPECT_TRUE(PlanReleaseStatus(facts, WallTime()).patch.is_null());
  EXPECT_EQ(In(State::kPending), "Reconciling:Pending Ready=False");
}

TEST_F(ReleaseHealthTest, AFailedReleaseIsNotStalledOnceANewerOneHasRolledOut) {
  facts.progress.cause = "wave canary failed";
  for (const State state : {State::kStopped, State::kRolledBack, State::kAborted}) {
    facts.outdated = false;
    EXPECT_TRUE(In(state).starts_with("Stalled"));
    facts.outdated = true;
    EXPECT_EQ(In(state), "");
  }
  EXPECT_EQ(ReadProgress(*release).cause, facts.progress.cause);
}

TEST_F(ReleaseHealthTest, ARollbacksCauseIsStoredWithoutItsAdvice) {
  facts.progress.cause = "wave canary failed";
  for (const State state : {State::kRollingBack, State::kRolledBack, State::kAborted}) {
    facts.progress.message = "wave canary failed; the rollback waits for pod a/b";
    In(state);
    EXPECT_EQ(ReadProgress(*release).cause, facts.progress.cause);
    EXPECT_EQ(ReadProgress(*release).message, facts.progress.message);
  }
  In(State::kRollingOut);
  EXPECT_EQ(ReadProgress(*release).cause, "");
}

TEST_F(ReleaseHealthTest, AMissingSignatureStallsAndAnUnavailableRegistryDoesNot) {
  facts.verification.result = Verification::kRefused;
  EXPECT_EQ(In(State::kPending), "Stalled:NotSigned Ready=False");
  EXPECT_EQ(In(State::kRollingOut), "Stalled:NotSigned Ready=False");
  facts.verification.result = Verification::kUnknown;
  EXPECT_EQ(In(State::kPending), "Reconciling:Pending Ready=False");
}

TEST_F(ReleaseHealthTest, FailedEvidenceStallsUnlessItIsApproved) {
  api::Airlock airlock;
  airlock.reception.emplace();
  facts.airlock = &airlock;
  facts.in_quarantine = true;
  EXPECT_EQ(In(State::kPending), "Reconciling:Pending Ready=False") << "not evaluated yet";
  Json status = Json::parse(R"({"evaluation": {"uid": "u", "rules": "", "attempt": 1, "result": "Failed", "checks": [
      {"name": "signature", "result": "Passed"}, {"name": "vulnerabilities", "result": "Failed", "reason": "Vulnerable"}],
      "promotion": {"reason": "ApprovalsMissing"}}})");
  release->status_json = status.dump();
  EXPECT_EQ(In(State::kPending), "Stalled:Vulnerable Ready=False");
  status["evaluation"]["promotion"]["reason"] = "Copying";
  release->status_json = status.dump();
  EXPECT_EQ(In(State::kPending), "Reconciling:Pending Ready=False");
}

}  // namespace
}  // namespace rempart::airlock::release_health_test
