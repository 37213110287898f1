#include <gtest/gtest.h>

#include "tests/support/checks/sound_cluster.h"

namespace rempart::checks::identity_checks_test {
namespace {

using namespace sound_cluster;

// Returns the results of local-identity, mfa and separate-issuers.
std::string Results(const Facts& facts) {
  const Verdicts verdicts = VerdictsOf(facts);
  std::string text;
  for (const char* id : {"local-identity", "mfa", "separate-issuers"})
    text.append(text.empty() ? "" : " ").append(NameOf(VerdictOf(verdicts, id).result()));
  return text;
}

Facts With(const char* pointer, const char* value) {
  Facts facts = SoundCluster();
  facts.regions.front()["spec"]["access"]["identity"][Json::json_pointer(pointer)] = Json::parse(value);
  return facts;
}

TEST(IdentityChecks, NeedTheirOwnModeAndASelfTestOfThePolicy) {
  EXPECT_EQ(Results(With("/enforcement", R"("Warn")")), "NotConfigured NotConfigured NotConfigured");
  EXPECT_EQ(Results(Patched(R"({"status": {"gate": {"notProbed": ["RP-714"]}}})")), "Unknown Unknown Unknown");
  Facts of_older_operator = SoundCluster();
  of_older_operator.policies = of_older_operator.policy_bindings = {"france.pods.rempart.dev"};
  EXPECT_EQ(Results(of_older_operator), "Violated Violated Violated");
}

TEST(IdentityChecks, OnlyAKnownSecondFactorIsMfa) {
  for (const char* require : {"null", R"({"rempart.dev/acr": ["1"]})", R"({"rempart.dev/amr": ["otp", "sms"]})",
                              R"({"example.org/team": ["mfa"]})"})
    EXPECT_EQ(Results(With("/issuers/0/require", require)), "Holds NotConfigured Holds") << require;
  EXPECT_EQ(Results(With("/issuers/0/require", R"({"rempart.dev/amr": ["otp", "pwd"]})")), "Holds Violated Holds");
}

TEST(IdentityChecks, AnIssuerCanDeclareWhichValuesMeanMfaButNotAPassword) {
  const auto with = [](const char* require, const char* declared) {
    Facts facts = With("/issuers/0/require", require);
    facts.regions.front()["spec"]["access"]["identity"]["issuers"][0]["mfaValues"] = Json::parse(declared);
    return Results(facts);
  };
  const char* gold = R"({"rempart.dev/acr": ["gold"]})";
  EXPECT_EQ(with(R"({"rempart.dev/acr": ["gold", "eidas2"]})", gold), "Holds Holds Holds");
  EXPECT_EQ(with(R"({"rempart.dev/acr": ["gold", "eidas1"]})", gold), "Holds NotConfigured Holds");
  EXPECT_EQ(with(R"({"rempart.dev/amr": ["gold"]})", gold), "Holds NotConfigured Holds");
  EXPECT_EQ(with(R"({"rempart.dev/amr": ["pwd"]})", R"({"rempart.dev/amr": ["pwd"]})"), "Holds Violated Holds");
}

TEST(IdentityChecks, IssuersDifferByTheirUrls) {
  EXPECT_EQ(Results(With("/issuers/0/url", R"("https://b")")), "Holds Holds Violated");
  EXPECT_EQ(Results(With("/issuers/0/url", "null")), "Holds Holds Unknown");
}

TEST(IdentityChecks, AWayAroundTheLoginViolatesAll) {
  constexpr std::string_view kViolated = "Violated Violated Violated";
  EXPECT_EQ(Results(With("/except", R"(["group:system:authenticated"])")), kViolated);
  Facts facts = With("/except", R"(["user:break-glass", "user:system:serviceaccount:flux:acme"])");
  const auto bind = [&](const char* ns, const char* user, const char* role = "everything") {
    facts.rbac = Rbac({{ns, "binding", "ClusterRole", role, {{"User", "", user}}}});
    return Results(facts);
  };
  EXPECT_EQ(bind("acme", "break-glass"), "Holds Holds Holds");
  EXPECT_EQ(bind("acme", "acme:anne"), "Holds Holds Holds");
  EXPECT_EQ(bind("acme", "contractor"), kViolated);
  EXPECT_EQ(bind("flux", "acme:anne"), kViolated) << "she can impersonate the excepted account";
  EXPECT_EQ(bind("", "acme:anne", "impersonate"), kViolated);
  EXPECT_EQ(bind("", "acme:anne"), "Holds Holds Holds") << "a cluster admin";
  EXPECT_EQ(bind("", "kube-apiserver-kubelet-client"), "Holds Holds Holds") << "kubeadm's";
}

}  // namespace
}  // namespace rempart::checks::identity_checks_test
