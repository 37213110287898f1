// Logins, and what clients do with their token.
#include <gmock/gmock.h>

#include "tests/unit/keys/vault/vault_fake.h"

namespace rempart::keys::vault_tokens_test {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr char kLogin[] = R"({"role":"any","jwt":"jwt"})";

TEST_F(VaultTest, LogsInUnderAnyMount) {
  for (const std::string target : {"/v1/auth/kubernetes/login", "/v1/auth/jwt/login", "/v1/auth/clusters/paris/login",
                                   "/v1/acme/auth/k8s/login"}) {
    const Answer answer = Ask("PUT", target, kLogin, {{"X-Vault-Token", "an old one"}});
    EXPECT_EQ(answer.status, 200) << target;
    EXPECT_EQ(operations.callers.back().token, "") << "an old token is ignored";
    EXPECT_TRUE(answer.body["data"].is_null());
    const Json& auth = answer.body["auth"];
    EXPECT_EQ(auth["client_token"], "good");
    EXPECT_EQ(auth["lease_duration"], 3600);
    EXPECT_EQ(auth["renewable"], true);
    EXPECT_EQ(auth["metadata"]["service_account_name"], "web");
    EXPECT_EQ(auth["metadata"]["service_account_namespace"], "acme");
    EXPECT_TRUE(auth["mfa_requirement"].is_null());
  }
  EXPECT_EQ(operations.role, "any");
}

TEST_F(VaultTest, RefusesLoginsOfOthers) {
  EXPECT_EQ(Ask("PUT", "/v1/auth/kubernetes/login", R"({"role":"any","jwt":"forged"})").status, 403);
  const Answer secret = Ask("PUT", "/v1/auth/approle/login", R"({"role_id":"a","secret_id":"b"})");
  EXPECT_EQ(secret.status, 400);
  EXPECT_THAT(secret.Why(), HasSubstr("missing jwt"));
  EXPECT_EQ(Ask("GET", "/v1/auth/kubernetes/login").status, 405);
  EXPECT_THAT(Ask("POST", "/v1/auth/kubernetes/role/web", "{}").Why(), HasSubstr("spec.allow"));
}

TEST_F(VaultTest, LooksTokensUp) {
  clock.Advance(seconds(600));
  const Json data = Data("GET", "/v1/auth/token/lookup-self");
  EXPECT_EQ(data["ttl"], 3000);
  EXPECT_TRUE(data["ttl"].is_number_integer());
  EXPECT_EQ(data["creation_ttl"], 3600);
  EXPECT_EQ(data["type"], "service");
  EXPECT_EQ(data["expire_time"], "2026-01-01T01:00:00Z");
  EXPECT_EQ(data["id"], "good");
  EXPECT_EQ(Ask("POST", "/v1/auth/token/lookup", R"({"token":"good"})", {{"X-Vault-Token", "x"}}).status, 200);
  EXPECT_EQ(Ask("POST", "/v1/auth/token/lookup", R"({"token":"other"})").status, 403);
  clock.Advance(seconds(3600));
  EXPECT_EQ(Data("GET", "/v1/auth/token/lookup-self")["ttl"], 0);
}

TEST_F(VaultTest, RenewsAndRevokes) {
  const auto wish = [&](const std::string& body) {
    const Answer answer = Ask("PUT", "/v1/auth/token/renew-self", body);
    EXPECT_EQ(answer.status, 200) << body << answer.Why();
    EXPECT_EQ(answer.body["auth"]["client_token"], "good");
    return std::chrono::round<seconds>(operations.wish).count();
  };
  EXPECT_EQ(wish(""), 0);
  EXPECT_EQ(wish("null"), 0);
  EXPECT_EQ(wish(R"({"increment":0})"), 0);
  EXPECT_EQ(wish(R"({"increment":600})"), 600);
  EXPECT_EQ(wish(R"({"increment":"600"})"), 600);
  EXPECT_EQ(wish(R"({"increment":"10m"})"), 600);
  EXPECT_EQ(wish(R"({"increment":9223372036854775807})"), 366 * 86'400);
  EXPECT_EQ(Ask("PUT", "/v1/auth/token/renew-self", R"({"increment":"soon"})").status, 400);
  const Answer revoked = Ask("PUT", "/v1/auth/token/revoke-self");
  EXPECT_EQ(revoked.status, 204);
  EXPECT_TRUE(revoked.body.is_null());
  EXPECT_EQ(operations.calls.back(), "revoke");
  EXPECT_EQ(Ask("GET", "/v1/auth/token/revoke-self").status, 405);
  EXPECT_EQ(Ask("POST", "/v1/auth/token/create", "{}").status, 400);
}

}  // namespace
}  // namespace rempart::keys::vault_tokens_test
