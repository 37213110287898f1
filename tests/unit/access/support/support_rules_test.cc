// Tests our evaluator. The integration tests of support access check the same rules on an API server.
#include <gtest/gtest.h>

#include <string>

#include "operator/rules/judge.h"
#include "tests/support/rules/builders.h"

namespace rempart::rules::support_test {
namespace {

constexpr std::int64_t kNow = 1'800'000'000;

std::string AccountEndingIn(std::int64_t seconds) {
  return "rempart-support-" + std::to_string(kNow + seconds) + "-0a1b2c3d";
}

class SupportRules : public ::testing::Test {
 protected:
  SupportRules() {
    region_.rules.access.support = {{"user:sam", "user:both"}, {"user:alice", "user:both"}};
    region_.rules.access.node_proxy = {"nobody"};
  }
  std::string Broken(Gate gate, const Json& object, const Json& request) const {
    std::string ids;
    for (const auto& violation : Judge(RulesOf(region_, {}), region_.rules.language, ParametersOf(region_, {"n1"}),
                                       {gate, &object, nullptr, &request}))
      ids += (ids.empty() ? "" : " ") + violation.rule;
    return ids;
  }
  static Json Created(const std::string& name) {
    return {{"metadata", {{"name", name}, {"creationTimestamp", FormatTime(WallTime(std::chrono::seconds(kNow)))}}}};
  }
  std::string Approve(const std::string& user, const std::string& name) const {
    Json account = Created(name), request = test::RequestBy(user);
    account["metadata"]["annotations"] = {{"rempart.dev/approved-by", user},
                                          {"rempart.dev/support-person", "sam"},
                                          {"rempart.dev/support-level", "Look"}};
    request["resource"]["resource"] = "serviceaccounts";
    return Broken(Gate::kSupport, account, request);
  }
  std::string Token(const std::string& user, const std::string& name, const Json& seconds) const {
    Json token = Created(name), request = test::RequestBy(user);
    token["spec"]["expirationSeconds"] = seconds;
    request.update({{"name", name}, {"subResource", "token"}, {"resource", {{"resource", "serviceaccounts"}}}});
    return Broken(Gate::kSupport, token, request);
  }

  api::SovereignRegion region_ = test::Region();
};

TEST_F(SupportRules, TheIdentityRulesLeaveTheSelfTestsAccountToRP707) {
  region_.rules.access.identity = {.issuers = {{"customers", "acme:"}, {"staff", "staff:"}}, .support_issuer = "staff"};
  const auto is_denied = [&](const std::string& user) {
    const Json account = Created("rempart-support-probe");
    Json request = test::RequestBy(user);
    request["resource"]["resource"] = "serviceaccounts";
    return !Judge(RulesOf(region_, {"operator"}), {}, Json::object(), {Gate::kIdentity, &account, nullptr, &request})
                .empty();
  };
  EXPECT_FALSE(is_denied("operator"));
  EXPECT_TRUE(is_denied("system:kube-scheduler"));
}

TEST_F(SupportRules, ApproversCreateAccountsWithinTheLongestDuration) {
  EXPECT_EQ(Approve("alice", AccountEndingIn(28'800)), "");
  EXPECT_EQ(Approve("alice", AccountEndingIn(28'801)), "RP-708");
  EXPECT_EQ(Approve("alice", AccountEndingIn(0)), "RP-708");
  EXPECT_EQ(Approve("alice", "rempart-support-forever"), "RP-708");
  EXPECT_EQ(Approve("both", AccountEndingIn(600)), "RP-707");
  EXPECT_EQ(Approve("bob", "web"), "");
}

TEST_F(SupportRules, TokensExpire70SecondsBeforeTheEnd) {
  EXPECT_EQ(Token("sam", AccountEndingIn(670), 600), "");
  EXPECT_EQ(Token("sam", AccountEndingIn(669), 600), "RP-710");
  EXPECT_EQ(Token("sam", AccountEndingIn(670), nullptr), "RP-710");
  EXPECT_EQ(Token("sam", AccountEndingIn(670), INT64_MAX), "RP-710") << "the sum must not wrap around";
  EXPECT_EQ(Token("alice", AccountEndingIn(670), 600), "RP-709");
  EXPECT_EQ(Token("alice", "web", 86'400), "");
}

TEST_F(SupportRules, WithoutSupportOnlyTheNamesAreReserved) {
  region_.rules.access.support.reset();
  EXPECT_EQ(Approve("alice", AccountEndingIn(3600)), "RP-707");
  EXPECT_EQ(Token("sam", AccountEndingIn(3600), 600), "RP-707");
  EXPECT_EQ(Token("sam", "web", 600), "");
}

TEST_F(SupportRules, NodeProxyAdmitsWholeMetricsPathsOnly) {
  const auto proxy = [&](const char* name, const char* path) {
    Json request = test::RequestBy("bob", {}, "CONNECT");
    request["name"] = name;
    return Broken(Gate::kNodeProxy, {{"path", path}}, request);
  };
  EXPECT_EQ(proxy("n1", "/metrics/cadvisor"), "");
  EXPECT_EQ(proxy("n2", "/pods"), "");
  EXPECT_EQ(proxy("https:n1:10250", "/pods"), "RP-713");
  EXPECT_EQ(proxy("n1", "/metrics/../pods"), "RP-713");
}

TEST_F(SupportRules, DenyInAuditModeToo) {
  region_.rules.enforcement = api::RegionRules::Enforcement::kAudit;
  int denying = 0;
  for (const Policy& policy : PoliciesOf(region_, test::Context())) {
    const bool denies = policy.binding["spec"]["validationActions"][0] == "Deny";
    EXPECT_EQ(denies, policy.name.starts_with("france.support")) << policy.name;
    EXPECT_EQ(denies, policy.policy["spec"]["failurePolicy"] == "Fail") << policy.name;
    denying += denies ? 1 : 0;
  }
  EXPECT_EQ(denying, 3);
}

TEST_F(SupportRules, OnlyTheExpiryOfTokensAppliesOutsideTheRegion) {
  const auto cluster_wide = [&] {
    std::string ids;
    for (const Policy& policy : PoliciesOf(region_, test::Context())) {
      if (!policy.name.starts_with("france.support") || policy.binding["spec"].contains("matchResources")) continue;
      EXPECT_FALSE(policy.policy["spec"].contains("paramKind")) << "missing parameters would deny every token";
      ids += policy.policy["spec"]["validations"][0]["message"].get<std::string>().substr(0, 6);
    }
    return ids;
  };
  EXPECT_EQ(cluster_wide(), "RP-710");
  EXPECT_EQ(Token("sam", "rempart-support-bot", 600), "RP-708") << "which does not apply outside";
  region_.rules.access.support.reset();
  EXPECT_EQ(cluster_wide(), "");
}

}  // namespace
}  // namespace rempart::rules::support_test
