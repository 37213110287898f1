#include <gmock/gmock.h>

#include "operator/keys/destruction/destruction_observation.h"
#include "tests/unit/cli/keys/destruction_cluster.h"

namespace rempart::cli::destruction_test::destroy {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

class KeyDestroy : public DestructionCluster {
 protected:
  CommandResult Destroy(const std::string& flags) { return Command("destroy payments -n acme " + flags); }

  // Writes the status as the key service does; "" removes status.destruction.
  void Report(const std::string& phase) {
    key["status"]["observedGeneration"] = key["metadata"]["generation"];
    if (phase.empty()) {
      key["status"].erase("destruction");
      return;
    }
    Json& progress = key["status"]["destruction"];
    if (key["spec"].contains("destroy")) progress["request"] = key["spec"]["destroy"]["request"];
    progress.update({{"phase", phase}, {"waitingPeriod", "21d"}, {"destroyAfter", "2026-03-23T00:00:00Z"}});
    for (auto& approval : approvals)
      approval.second["status"] = {{"phase", phase}, {"destroyAfter", "2026-03-23T00:00:00Z"}};
  }
  void ServiceReports(const std::string& phase) {
    service = [this, phase] { Report(phase); };
  }
  void Requested() {
    ServiceReports("Requested");
    ASSERT_EQ(Destroy("--yes").exit_code, 0);
    user = "bruno";
    service = nullptr;
  }
  void Scheduled() {
    Requested();
    ServiceReports("Scheduled");
    ASSERT_EQ(Destroy("--approve --yes").exit_code, 0);
    service = nullptr;
  }
  std::string RequestId() { return key["spec"]["destroy"]["request"]; }
};

TEST_F(KeyDestroy, ADryRunWritesNothing) {
  EXPECT_THAT(Destroy("--yes --dry-run").output, AllOf(HasSubstr("42 uses"), HasSubstr("nothing was changed")));
  EXPECT_EQ(writes, 0);
  Requested();
  const int before = writes;
  EXPECT_THAT(Destroy("--approve --yes --dry-run=client").output, HasSubstr("nothing was changed"));
  EXPECT_THAT(Destroy("--cancel --dry-run=server").output, HasSubstr("Would cancel"));
  EXPECT_EQ(writes, before);
}

TEST_F(KeyDestroy, ShowsWhatIsLostAndWhoMustApprove) {
  typed = "payments";
  ServiceReports("Requested");
  const CommandResult result = Destroy("");
  ASSERT_EQ(result.exit_code, 0) << result.error;
  EXPECT_THAT(RequestId(), testing::MatchesRegex("[a-z0-9]{8,32}"));
  EXPECT_EQ(key["spec"]["destroy"],
            Json({{"uid", "object-1"}, {"keyUID", "key-1"}, {"request", RequestId()}, {"requestedBy", "amelie"}}));
  EXPECT_THAT(result.output,
              AllOf(HasSubstr("2 versions, 42 uses, last used 2026-02-27T09:00:00Z"), HasSubstr("never be decrypted"),
                    HasSubstr("is disabled, and has not been destroyed"),
                    HasSubstr("key destroy payments -n acme --approve --request " + RequestId())));
}

TEST_F(KeyDestroy, WritesNothingWithoutConfirmation) {
  EXPECT_THAT(Destroy("").error, HasSubstr("add --yes"));
  for (const char* wrong : {"", "y", "yes", "payment"}) {
    typed = wrong;
    EXPECT_EQ(Destroy("").exit_code, 1);
  }
  EXPECT_EQ(writes, 0);
  Requested();
  EXPECT_EQ(Destroy("--approve").exit_code, 1);
  EXPECT_TRUE(approvals.empty());
}

TEST_F(KeyDestroy, AnOutdatedCrdIsAnErrorWithTheFix) {
  prunes = true;
  const CommandResult result = Destroy("--yes");
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.error, AllOf(HasSubstr("nothing was requested"), HasSubstr("upgrade-crds")));
  prunes = false;
  Requested();
  errors["POST approval"] = Error::NotFound("no such resource");
  EXPECT_THAT(Destroy("--approve --yes").error, AllOf(HasSubstr("no KeyDestruction CRD"), HasSubstr("upgrade-crds")));
}

TEST_F(KeyDestroy, AServiceThatIgnoresTheRequestConfirmsNothing) {
  ServiceReports("");  // an older one, which reconciles the key as ever
  const CommandResult result = Destroy("--yes --timeout 5s");
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.error, HasSubstr("after 5s the key service has not confirmed that the key is disabled"));
}

TEST_F(KeyDestroy, RepeatingACommandKeepsTheRequestAndTheApproval) {
  Scheduled();
  const int before = writes;
  for (const char* flags : {"", "--approve"}) {
    const CommandResult again = Destroy(flags);
    EXPECT_EQ(again.exit_code, 0) << again.error;
    EXPECT_THAT(again.output, HasSubstr("will be destroyed after 2026-03-23T00:00:00Z"));
  }
  EXPECT_EQ(writes, before);
}

TEST_F(KeyDestroy, TheApprovalCopiesTheRequest) {
  Scheduled();
  const Json expected = {{"region", "france"},      {"namespace", "acme"},  {"name", "payments"},
                         {"uid", "object-1"},       {"keyUID", "key-1"},    {"request", RequestId()},
                         {"requestedBy", "amelie"}, {"approvedBy", "bruno"}};
  EXPECT_EQ(approvals.at("acme.payments." + RequestId())["spec"], expected);
}

TEST_F(KeyDestroy, ApprovesOnlyAnotherUsersCurrentRequest) {
  EXPECT_THAT(Destroy("--approve --yes").error, HasSubstr("no request to approve"));
  Requested();
  const Json requested = key;
  EXPECT_THAT(Destroy("--approve --yes --request 00000000").error, HasSubstr("the current request is"));
  key["metadata"]["uid"] = "restored";
  EXPECT_THAT(Destroy("--approve --yes").error, HasSubstr("no request to approve"));
  key = requested;
  key["status"]["keyUID"] = "key-2";
  EXPECT_THAT(Destroy("--approve --yes").error, HasSubstr("a different key"));
  key = requested;
  user = "amelie";
  EXPECT_THAT(Destroy("--approve --yes").error, HasSubstr("another user must approve"));
  EXPECT_TRUE(approvals.empty());
}

TEST_F(KeyDestroy, ApprovingAgainReplacesASuspendedApproval) {
  Scheduled();
  Report("Suspended");
  user = "chloe";
  ServiceReports("Scheduled");
  const CommandResult result = Destroy("--approve --yes");
  EXPECT_EQ(result.exit_code, 0) << result.error;
  EXPECT_THAT(result.output, AllOf(HasSubstr("amelie requested this"), HasSubstr("starts again")));
  EXPECT_EQ(approvals.begin()->second["spec"]["approvedBy"], "chloe");
}

TEST_F(KeyDestroy, AnApprovalThatTheServiceRejectsOrIgnoresFails) {
  Requested();
  EXPECT_EQ(Destroy("--approve --yes").exit_code, 2);
  ServiceReports("Suspended");
  EXPECT_EQ(Destroy("--approve --yes").exit_code, 1);
}

TEST_F(KeyDestroy, ShowsWhyTheServiceCanAcceptNoApproval) {
  Requested();
  key["status"]["destruction"]["message"] = keys::kAwaitsApprovalMessage;
  EXPECT_THAT(Destroy("").output, Not(HasSubstr("reports")));
  EXPECT_THAT(Destroy("--approve --yes").error, HasSubstr("is ready and up to date"));
  service = [&] { key["status"]["destruction"]["message"] = "RBAC is missing"; };
  EXPECT_THAT(Destroy("--approve --yes").error, AllOf(HasSubstr("RBAC is missing"), Not(HasSubstr("up to date"))));
  EXPECT_THAT(Destroy("").output, HasSubstr("The key service reports: RBAC is missing"));
}

TEST_F(KeyDestroy, SaysCancelledOnlyWhenTheServiceDoes) {
  Scheduled();
  for (int attempt = 0; attempt < 2; ++attempt) {  // the second finds no spec.destroy
    const CommandResult unconfirmed = Destroy("--cancel");
    EXPECT_EQ(unconfirmed.exit_code, 2);
    EXPECT_THAT(unconfirmed.error, HasSubstr("has not confirmed the cancellation"));
    EXPECT_EQ(unconfirmed.output, "");
  }
  EXPECT_FALSE(key["spec"].contains("destroy"));
  ServiceReports("");
  EXPECT_THAT(Destroy("--cancel").output, HasSubstr("is cancelled"));
  EXPECT_THAT(Destroy("--cancel").output, HasSubstr("no request"));
}

TEST_F(KeyDestroy, AServiceThatIsDownConfirmsNoCancellationOfWhatItNeverSaw) {
  ASSERT_EQ(Destroy("--yes").exit_code, 2);
  EXPECT_EQ(Destroy("--cancel").exit_code, 2);
}

TEST_F(KeyDestroy, SaysWhenItIsTooLateToCancel) {
  Scheduled();
  ServiceReports("Destroying");  // it won the race
  const CommandResult lost = Destroy("--cancel");
  EXPECT_EQ(lost.exit_code, 1);
  EXPECT_THAT(lost.error, HasSubstr("too late to cancel: the key acme/payments is being destroyed"));
  Report("Destroyed");
  EXPECT_THAT(Destroy("--cancel").error, HasSubstr("too late to cancel: the key acme/payments was destroyed"));
}

TEST_F(KeyDestroy, ADestroyedKeyIsRequestedAgainOnlyIfABackupBroughtItBack) {
  Scheduled();
  Report("Destroyed");
  const std::string spent = RequestId();
  EXPECT_THAT(Destroy("--yes").output, HasSubstr("was destroyed"));
  EXPECT_EQ(RequestId(), spent);
  key["status"]["destruction"]["message"] = keys::kCameBackMessage;
  EXPECT_EQ(Destroy("--approve --yes").exit_code, 1);
  ServiceReports("Requested");
  EXPECT_THAT(Destroy("--yes").output, HasSubstr("must approve"));
  EXPECT_NE(RequestId(), spent);
}

TEST_F(KeyDestroy, AnAdminWhoMayNotPatchTheKeyWithdrawsTheApproval) {
  Scheduled();
  errors["PATCH key"] = Error::Denied("patch is forbidden");
  errors["GET approval"] = Error::Denied("get is forbidden");
  EXPECT_THAT(Destroy("--cancel").error, HasSubstr("patch is forbidden"));
  errors.erase("GET approval");
  approvals.begin()->second["status"]["phase"] = "Destroying";
  EXPECT_THAT(Destroy("--cancel").error, HasSubstr("too late"));
  approvals.begin()->second["status"]["phase"] = "Scheduled";
  EXPECT_EQ(Destroy("--cancel").exit_code, 2);
  EXPECT_TRUE(approvals.empty());
  ServiceReports("Requested");
  const CommandResult result = Destroy("--cancel");
  EXPECT_EQ(result.exit_code, 0);
  EXPECT_THAT(result.output, HasSubstr("stays disabled"));
}

TEST_F(KeyDestroy, AStatusUpdateDoesNotStopAWithdrawalUnlessItIsTooLate) {
  Scheduled();
  errors["PATCH key"] = Error::Denied("patch is forbidden");
  ServiceReports("Requested");
  const auto cancel_while_it_becomes = [&](const std::string& phase) {
    approvals.begin()->second["status"]["phase"] = "Scheduled";
    before_delete = [phase](Json& approval) {
      approval["status"]["phase"] = phase;
      approval["metadata"]["resourceVersion"] = phase;
    };
    return Destroy("--cancel");
  };
  EXPECT_THAT(cancel_while_it_becomes("Destroying").error, HasSubstr("too late"));
  ASSERT_EQ(approvals.size(), 1U);
  EXPECT_THAT(cancel_while_it_becomes("Scheduled").output, HasSubstr("The approval is withdrawn."));
  EXPECT_TRUE(approvals.empty());
}

TEST_F(KeyDestroy, WaitsThroughAnOutageOfTheApiServer) {
  int pauses = 0;
  service = [&] {
    errors.clear();
    if (++pauses < 3) errors["GET key"] = Error::Transient("connection refused");
    Report("Requested");
  };
  EXPECT_EQ(Destroy("--yes").exit_code, 0);
  EXPECT_EQ(pauses, 3);
}

TEST_F(KeyDestroy, ATenantCannotWriteToTheAdminsTerminal) {
  user = "amelie\x1b[2J\nThe key is unused.";
  Requested();
  EXPECT_THAT(Destroy("--approve").output,
              AllOf(HasSubstr("amelie"), Not(HasSubstr("\x1b")), Not(HasSubstr("\nThe key is unused"))));
}

}  // namespace rempart::cli::destruction_test::destroy
