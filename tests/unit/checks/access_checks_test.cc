#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/checks/facts/access_classes.h"
#include "tests/support/checks/sound_cluster.h"

namespace rempart::checks::access_checks_test {
namespace {

using namespace sound_cluster;
using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

access::RbacBinding Bind(const char* ns, const char* role, access::RbacSubject subject) {
  return {ns, "b", "ClusterRole", role, {std::move(subject)}};
}

Facts With(std::vector<access::RbacBinding> bindings, std::string_view patch = "{}") {
  Facts facts = Patched(patch);
  facts.rbac = Rbac(std::move(bindings));
  return facts;
}

std::string_view ResultOf(const Facts& facts, std::string_view id = "tenant-isolation", WallTime now = Now()) {
  return NameOf(VerdictOf(VerdictsOf(facts, now), id).result());
}

TEST(AccessChecks, AnUnexplainedSubjectPreventsHolds) {
  const access::RbacSubject person{"User", "", "contractor"}, account{"ServiceAccount", "backup", "velero"};
  for (const auto& binding :
       {Bind("", "secrets", person), Bind("kube-system", "secrets", person),
        Bind("rempart-system", "everything", person), Bind("", "secrets", account), Bind("acme", "secrets", account)})
    EXPECT_EQ(ResultOf(With({binding})), "Unknown") << binding.ns;
  for (const auto& binding : {Bind("acme", "everything", person), Bind("elsewhere", "everything", person),
                              Bind("", "harmless", person), Bind("", "secrets", {"Group", "", "system:masters"}),
                              Bind("", "secrets", {"ServiceAccount", "kube-system", "job-controller"})})
    EXPECT_EQ(ResultOf(With({binding})), "Holds") << binding.ns;
  for (const char* list : {R"({"admins": ["user:contractor"]})", R"({"reviewed": {"admins": ["user:contractor"]}})"})
    EXPECT_EQ(ResultOf(With({Bind("", "secrets", person)}, fmt::format(R"({{"spec": {{"access": {}}}}})", list))),
              "Holds");
}

TEST(AccessChecks, WhoCanTakeOverAnAcceptedControllerMustBeExplainedToo) {
  const char* accepted =
      R"({"spec": {"access": {"reviewed": {"controllers": ["group:system:serviceaccounts:backup"]}}}})";
  const auto velero = Bind("", "secrets", {"ServiceAccount", "backup", "velero"});
  EXPECT_EQ(ResultOf(With({velero}, accepted)), "Holds");
  EXPECT_EQ(ResultOf(With({velero, Bind("backup", "named-proxy", {"User", "", "intern"})}, accepted)), "Holds");
  EXPECT_EQ(ResultOf(With({velero, Bind("backup", "everything", {"User", "", "intern"})}, accepted)), "Unknown");
  EXPECT_EQ(ResultOf(With({velero, Bind("backup", "everything", {"Group", "", "tenants"})}, accepted)), "Violated");
}

TEST(AccessChecks, OnlyTheChartsBindingsAreRemparts) {
  auto binding = Bind("", "secrets", {"ServiceAccount", "rempart-system", "rempart"});
  EXPECT_EQ(ResultOf(With({binding})), "Unknown");
  binding.of_rempart = true;
  EXPECT_EQ(ResultOf(With({binding})), "Holds");
  binding.subjects.front().ns = "other";
  EXPECT_EQ(ResultOf(With({binding})), "Unknown");
}

TEST(AccessChecks, AnUpgradePagesNobodyButANewMistakeDoes) {
  const char* upgraded =
      R"({"spec": {"access": {"reviewed": null}}, "status": {"checks": {"classifiedSince": "2026-12-01T09:00:00Z"}}})";
  std::vector bindings = {Bind("", "secrets", {"Group", "", "tenants"}),
                          Bind("acme", "secrets", {"User", "", "staff:sam"}),
                          Bind("", "secrets", {"ServiceAccount", "argocd", "controller"})};
  for (const auto& [check, verdict] : VerdictsOf(With(bindings, upgraded)))
    EXPECT_FALSE(verdict.needs_attention()) << check->id;
  for (const char* id : {"tenant-isolation", "support-consent"}) {
    EXPECT_EQ(ResultOf(With(bindings, upgraded), id), "NotConfigured");
    EXPECT_EQ(ResultOf(With(bindings), id), "Violated") << "after the review";
  }
  for (auto& one : bindings) one.created = Now();
  for (const char* id : {"tenant-isolation", "support-consent"})
    EXPECT_EQ(ResultOf(With(bindings, upgraded), id), "Violated");
}

TEST(AccessChecks, AnExceptionAcceptsOneSubjectOfOneBindingUntilItsEnd) {
  const char* excepted =
      R"({"spec": {"exceptions": [{"name": "key", "checks": ["tenant-isolation"], "binding": "kube-system/b",
    "subject": "group:system:authenticated", "access": ["proxy"], "reason": "public", "until": "2026-12-01T10:01:00Z"}]}})";
  const access::RbacSubject everybody{"Group", "", "system:authenticated"};
  const Facts facts = With({Bind("kube-system", "named-proxy", everybody)}, excepted);
  EXPECT_EQ(ResultOf(facts), "Holds");
  EXPECT_THAT(VerdictOf(VerdictsOf(facts), "tenant-isolation").left_out(),
              Contains(HasSubstr("key (group:system:authenticated in kube-system/b)")));
  EXPECT_EQ(ResultOf(facts, "support-consent"), "Violated") << "another check";
  EXPECT_EQ(ResultOf(facts, "expiry"), "Violated") << "it ends soon";
  EXPECT_EQ(VerdictOf(VerdictsOf(facts), "expiry").findings().at(0).ns, "kube-system") << "no tenant's report has it";
  EXPECT_EQ(ResultOf(With({}, excepted), "expiry"), "Holds") << "nothing needs it";
  EXPECT_EQ(ResultOf(facts, "tenant-isolation", Now() + 30s), "Violated");
  EXPECT_EQ(ResultOf(With({Bind("kube-system", "everything", everybody)}, excepted)), "Violated") << "the role grew";
  EXPECT_EQ(ResultOf(With({Bind("", "named-proxy", everybody)}, excepted)), "Violated");
  EXPECT_EQ(ResultOf(With({Bind("kube-system", "named-proxy", {"User", "", "system:anonymous"})}, excepted)),
            "Violated");
}

TEST(AccessChecks, TheLabelOpensOnlyANamedProxyOfThePlatform) {
  const auto labelled = [](const char* ns, const char* role) {
    auto binding = Bind(ns, role, {"Group", "", "system:authenticated"});
    binding.shared_controller = true;
    return ResultOf(With({binding}));
  };
  EXPECT_EQ(labelled("kube-system", "named-proxy"), "Holds");
  EXPECT_EQ(labelled("kube-system", "secrets"), "Violated");
  EXPECT_EQ(labelled("acme", "named-proxy"), "Violated");
}

TEST(AccessChecks, TheProposalKeepsTheListsAndLeavesOutTenants) {
  const Facts facts =
      With({Bind("", "secrets", {"Group", "", "tenants"}), Bind("", "secrets", {"ServiceAccount", "acme", "ci"}),
            Bind("", "everything", {"User", "", "eks:manager"}), Bind("", "secrets", {"User", "", "a\"\nb"})});
  const std::string text = ProposeReviewed(ViewRegion(facts.regions.front(), facts), 0);
  EXPECT_THAT(text, ::testing::EndsWith("reviewed:\n  admins:\n  - \"group:admins\"\n  controllers:\n"
                                        "  # ClusterRoleBinding b: everything\n  - \"user:eks:manager\"\n"));
  EXPECT_THAT(text, HasSubstr("because it is a tenant's: \"group:tenants\""));
  EXPECT_THAT(text, Not(HasSubstr("\nb")));
}

}  // namespace
}  // namespace rempart::checks::access_checks_test
