// Behaviour common to all of Vault's API: addresses, the envelope, errors, namespaces.
#include "operator/keys/vault/vault_api.h"

#include <gmock/gmock.h>

#include "tests/unit/keys/vault/vault_fake.h"

namespace rempart::keys::vault_api_test {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using ::testing::Not;

constexpr char kHello[] = R"({"plaintext":"aGVsbG8="})";

TEST_F(VaultTest, AnswersInAnEnvelope) {
  const Answer answer = Ask("PUT", "/v1/transit/encrypt/payments", kHello);
  EXPECT_EQ(answer.status, 200);
  EXPECT_THAT(answer.body["request_id"].get<std::string>(),
              MatchesRegex("[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}"));
  EXPECT_EQ(operations.callers.back().request, answer.body["request_id"].get<std::string>());
  EXPECT_EQ(operations.callers.back().peer, "10.0.0.7");
  Json rest = answer.body;
  rest.erase("request_id");
  EXPECT_EQ(rest, Json::parse(R"({"lease_id":"","renewable":false,"lease_duration":0,"wrap_info":null,"warnings":null,
                                  "auth":null,"data":{"ciphertext":"vault:v2:fHxoZWxsbw==","key_version":2}})"));
}

TEST_F(VaultTest, TakesAddressesAsClientsWriteThem) {
  for (const std::string target :
       {"/v1/transit/encrypt/payments", "/v1/transit/encrypt/payments/", "/v1//transit/encrypt/payments",
        "/v1/transit%2Fencrypt%2Fpayments", "/v1/acme/transit/encrypt/payments", "/v1/acme%2Ftransit/encrypt/payments",
        "/v1/transit/encrypt/payments?x=y"}) {
    EXPECT_EQ(Ask("POST", target, kHello).status, 200) << target;
    EXPECT_EQ(operations.callers.back().ns, target.find("acme") == target.npos ? "" : "acme") << target;
  }
  for (const std::string target : {"/", "/v1", "/v1/", "/v2/transit/encrypt/payments", "/v1/secret/data/x",
                                   "/v1/transit", "/v1/transit/encrypt", "/v1/transit/encrypt/a/b", "/v1/transit/x/y",
                                   "/v1/a/b/transit/encrypt/payments", "/v1/sys", "/v1/sys/raw", "/ui/", "*", "/%zz"})
    EXPECT_EQ(Ask("PUT", target, kHello).status, 404) << target;
  VaultApi deep(operations, clock, random, {.mount = "acme/transit"});
  EXPECT_EQ(deep.Answer({.method = "PUT",
                         .target = "/v1/acme/transit/encrypt/payments",
                         .headers = {{"X-Vault-Token", "good"}},
                         .body = kHello},
                        {})
                .status,
            200);
  EXPECT_EQ(operations.callers.back().ns, "");
}

TEST_F(VaultTest, OfSomebodyUnknownNoBodyIsRead) {
  const Answer answer = Ask("PUT", "/v1/transit/encrypt/payments", "{no JSON", {{"X-Vault-Token", "bad"}});
  EXPECT_EQ(answer.status, 403) << answer.body;
  EXPECT_EQ(Ask("PUT", "/v1/transit/encrypt/payments", "{no JSON").status, 400);
  const std::string large = R"({"jwt":")" + std::string(100'000, 'x') + R"("})";
  EXPECT_EQ(Ask("PUT", "/v1/auth/kubernetes/login", large).status, 413);
  EXPECT_EQ(operations.calls, std::vector<std::string>{"no encrypt"});
}

TEST_F(VaultTest, KnowsMethods) {
  for (const std::string method : {"PUT", "POST"})
    EXPECT_EQ(Ask(method, "/v1/transit/encrypt/payments", kHello).status, 200);
  for (const std::string method : {"GET", "LIST", "DELETE", "PATCH", "BREW"})
    EXPECT_EQ(Ask(method, "/v1/transit/encrypt/payments", kHello).status, 405) << method;
  EXPECT_EQ(Ask("GET", "/v1/transit/keys?list=true").body["data"]["keys"], Json({"payments", "release"}));
  EXPECT_EQ(Ask("LIST", "/v1/transit/keys").body["data"]["keys"], Json({"payments", "release"}));
  EXPECT_EQ(Ask("LIST", "/v1/transit/keys/").status, 200);
  EXPECT_EQ(Ask("GET", "/v1/transit/keys").status, 405);
  operations.names.clear();
  EXPECT_EQ(Ask("LIST", "/v1/transit/keys").status, 404);
}

TEST_F(VaultTest, TakesTheTokenFromEitherHeader) {
  EXPECT_EQ(Ask("GET", "/v1/auth/token/lookup-self", "", {{"x-vault-token", "good"}}).status, 200);
  EXPECT_EQ(Ask("GET", "/v1/auth/token/lookup-self", "", {{"Authorization", "Bearer good"}}).status, 200);
  EXPECT_EQ(Ask("GET", "/v1/auth/token/lookup-self", "", {{"Authorization", "Basic good"}}).status, 403);
  EXPECT_EQ(Ask("GET", "/v1/auth/token/lookup-self", "", {{"X-Vault-Token", ""}}).status, 403);
}

// Go clients log in again when a refusal says "permission denied", and try again after a 5xx: a deliberate refusal is
// always a 403.
TEST_F(VaultTest, RefusesInTheWordsThatClientsKnow) {
  const Answer denied = Ask("PUT", "/v1/transit/encrypt/payments", kHello, {{"X-Vault-Token", "other"}});
  EXPECT_EQ(denied.status, 403);
  EXPECT_EQ(denied.Why(), R"(["permission denied: this token is unknown"])");
  ASSERT_NE(http::Find(denied.headers, "X-Request-Id"), nullptr);
  EXPECT_EQ(*http::Find(denied.headers, "X-Request-Id"), operations.callers.back().request);
  const Answer missing = Ask("PUT", "/v1/transit/encrypt/other", kHello);
  EXPECT_EQ(missing.status, 400);
  EXPECT_THAT(missing.Why(), HasSubstr("kubectl apply"));
  EXPECT_EQ(Ask("GET", "/v1/transit/keys/other").body, Json::parse(R"({"errors":[]})"));
  EXPECT_EQ(Ask("GET", "/v1/transit/keys/other").status, 404);
  const Answer unavailable = Ask("PUT", "/v1/transit/encrypt/payments", R"({"plaintext":"Z29uZQ=="})");
  EXPECT_EQ(unavailable.status, 503);
  EXPECT_THAT(unavailable.Why(), HasSubstr("the HSM is unavailable"));
}

TEST_F(VaultTest, HandsNamespacesOn) {
  const auto asked = [&](const std::string& target, http::Headers headers) {
    headers.emplace_back("X-Vault-Token", "good");
    const Answer answer = Ask("PUT", target, kHello, headers);
    return std::to_string(answer.status) + " " + operations.callers.back().ns;
  };
  EXPECT_EQ(asked("/v1/transit/encrypt/payments", {{"X-Vault-Namespace", "acme"}}), "200 acme");
  EXPECT_EQ(asked("/v1/transit/encrypt/payments", {{"X-Vault-Namespace", "/acme/"}}), "200 acme");
  EXPECT_EQ(asked("/v1/transit/encrypt/payments", {{"X-Vault-Namespace", "/"}}), "200 ");
  EXPECT_EQ(asked("/v1/transit/encrypt/payments", {{"X-Vault-Namespace", "other"}}), "403 other");
  EXPECT_EQ(asked("/v1/other/transit/encrypt/payments", {}), "403 other");
  EXPECT_EQ(asked("/v1/acme/transit/encrypt/payments", {{"X-Vault-Namespace", "acme"}}), "403 acme/acme");
}

TEST_F(VaultTest, NeverAnswersUnwrappedWhereAWrappingIsAskedFor) {
  const auto asked = [&](const std::string& time) {
    return Ask("PUT", "/v1/transit/datakey/plaintext/payments", "",
               {{"X-Vault-Token", "good"}, {"X-Vault-Wrap-TTL", time}});
  };
  EXPECT_EQ(asked("60").status, 400);
  EXPECT_THAT(asked("5m").Why(), HasSubstr("wrapping is not supported"));
  EXPECT_TRUE(operations.calls.empty()) << "nothing was done";
  EXPECT_EQ(asked("0").status, 200);
}

TEST_F(VaultTest, SaysWhereKeysAreManaged) {
  const auto why = [&](const std::string& method, const std::string& path) {
    const Answer answer = Ask(method, "/v1/transit/" + path, "{}");
    EXPECT_EQ(answer.status, 400) << path;
    return answer.Why();
  };
  EXPECT_THAT(why("POST", "keys/new"), HasSubstr("kubectl apply"));
  EXPECT_THAT(why("POST", "keys/payments/config"), HasSubstr("kubectl apply"));
  EXPECT_THAT(why("POST", "keys/payments/trim"), HasSubstr("nothing to trim"));
  EXPECT_THAT(why("DELETE", "keys/payments"), HasSubstr("kubectl delete"));
  EXPECT_THAT(why("POST", "keys/payments/import"), HasSubstr("never leave"));
  for (const std::string path : {"export/encryption-key/payments", "backup/payments", "wrapping_key"})
    EXPECT_THAT(why("GET", path), HasSubstr("never leave"));
  // Creating an existing key succeeds, as `cosign generate-key-pair` and setup scripts expect.
  EXPECT_EQ(Data("POST", "/v1/transit/keys/release", R"({"type":"ecdsa-p256"})")["name"], "release");
  for (const std::string path : {"sys/mounts/transit", "sys/auth/kubernetes"}) {
    const Answer enabled = Ask("POST", "/v1/" + path, R"({"type":"transit"})");
    EXPECT_EQ(enabled.status, 400);
    EXPECT_THAT(enabled.Why(), HasSubstr("path is already in use at"));
  }
}

TEST_F(VaultTest, DescribesKeys) {
  const Json aes = Data("GET", "/v1/transit/keys/payments");
  EXPECT_EQ(aes["type"], "aes256-gcm96");
  EXPECT_EQ(aes["keys"], Json::parse(R"({"1":1767225600,"2":1767225600})"));
  EXPECT_EQ(aes["supports_encryption"], true);
  EXPECT_EQ(aes["supports_decryption"], false) << "its TenantKey does not allow that";
  const Json hmac = Data("GET", "/v1/transit/keys/tags");
  EXPECT_EQ(hmac["type"], "hmac");
  EXPECT_EQ(hmac["keys"], aes["keys"]);
  EXPECT_EQ(hmac["key_size"], 64);
  EXPECT_EQ(hmac["min_decryption_version"], 2);
  for (const char* use : {"supports_encryption", "supports_derivation", "supports_signing"})
    EXPECT_EQ(hmac[use], false);
  const Json ec = Data("GET", "/v1/transit/keys/release");
  EXPECT_EQ(ec["type"], "ecdsa-p256");
  EXPECT_TRUE(ec["latest_version"].is_number_integer()) << "cosign looks at the type";
  EXPECT_EQ(ec["keys"]["2"],
            Json::parse(R"({"name":"P-256","creation_time":"2026-01-01T00:00:00Z","public_key":"PEM\n2"})"));
  EXPECT_EQ(Data("POST", "/v1/transit/keys/release/rotate")["latest_version"], 2);
  EXPECT_EQ(operations.calls.back(), "rotate");
}

TEST_F(VaultTest, DescribesItself) {
  const Answer health = Ask("GET", "/v1/sys/health");
  EXPECT_EQ(health.status, 200);
  EXPECT_EQ(health.body["sealed"], false);
  EXPECT_EQ(health.body["version"], "1.2.3");
  EXPECT_EQ(health.body["server_time_utc"], 1'767'225'600);
  EXPECT_FALSE(health.body.contains("data")) << "no envelope";
  EXPECT_EQ(Ask("HEAD", "/v1/sys/health?standbycode=299&activecode=299").status, 299);
  EXPECT_EQ(Ask("GET", "/v1/sys/seal-status").body["sealed"], false);
  EXPECT_EQ(Ask("GET", "/v1/sys/leader").body["ha_enabled"], false);
  operations.ready = Fail(Error::Transient("no HSM"));
  EXPECT_EQ(Ask("GET", "/v1/sys/health").status, 503);
  EXPECT_EQ(Ask("GET", "/v1/sys/health?sealedcode=299").status, 299);
  EXPECT_EQ(Ask("GET", "/v1/sys/health?sealedcode=7").status, 503);
  EXPECT_EQ(Ask("GET", "/v1/sys/seal-status").body["sealed"], true);
  const Json mount = Data("GET", "/v1/sys/internal/ui/mounts/transit/encrypt/payments");
  EXPECT_EQ(mount["path"], "transit/");
  EXPECT_EQ(mount["type"], "transit");
  EXPECT_TRUE(mount.contains("options") && mount["options"].is_null());
  EXPECT_EQ(Ask("GET", "/v1/sys/internal/ui/mounts/secret/x").status, 404);
  EXPECT_EQ(Ask("GET", "/v1/sys/internal/ui/mounts/transit", "", {{"X-Vault-Token", "x"}}).status, 403);
}

// vaultrs 0.8 fails to decode an answer that lacks one of these.
TEST_F(VaultTest, HealthHasTheMembersThatVaultrsRequires) {
  for (const Status& state : {Status(), Status(Fail(Error::Transient("no HSM")))}) {
    operations.ready = state;
    Json body = Ask("GET", "/v1/sys/health").body;
    for (const char* flag : {"initialized", "sealed", "standby", "performance_standby"})
      EXPECT_TRUE(body[flag].is_boolean()) << flag;
    for (const char* text : {"replication_performance_mode", "replication_dr_mode", "version"})
      EXPECT_TRUE(body[text].is_string()) << text;
    EXPECT_TRUE(body["server_time_utc"].is_number_integer());
    EXPECT_FALSE(body.contains("errors")) << "it would report an API error instead of a sealed server";
  }
}

TEST_F(VaultTest, WritesUsersTextAsText) {
  const Answer answer = Ask("PUT", "/v1/transit/encrypt/%22%3Cscript%3E%0d%0aX:%20y%ff", kHello);
  EXPECT_EQ(answer.status, 400);
  EXPECT_THAT(answer.Why(), HasSubstr("<script>"));
  EXPECT_EQ(VaultApi::ErrorBody(413, "a \"b\"\n"), "{\"errors\":[\"a \\\"b\\\"\\n\"]}");
}

TEST_F(VaultTest, GeneratesRandomBytesAndHashes) {
  EXPECT_EQ(Data("POST", "/v1/transit/random", R"({"bytes":3})")["random_bytes"], "////");
  EXPECT_EQ(Data("POST", "/v1/transit/random/2", R"({"format":"hex"})")["random_bytes"], "ffff");
  EXPECT_EQ(Data("POST", "/v1/transit/random/platform/1", R"({"format":"hex"})")["random_bytes"], "ff");
  EXPECT_EQ(Data("POST", "/v1/transit/random")["random_bytes"].get<std::string>().size(), 44U);
  for (const std::string bytes : {"0", "-1", "200000", "\"x\""})
    EXPECT_EQ(Ask("POST", "/v1/transit/random", "{\"bytes\":" + bytes + "}").status, 400) << bytes;
  const std::string sum = "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824";
  EXPECT_EQ(Data("POST", "/v1/transit/hash", R"({"input":"aGVsbG8="})")["sum"], sum);
  EXPECT_EQ(Data("POST", "/v1/transit/hash/sha2-256", R"({"input":"aGVsbG8="})")["sum"], sum);
  EXPECT_EQ(Ask("POST", "/v1/transit/hash/md5", R"({"input":"aGVsbG8="})").status, 400);
  EXPECT_EQ(Ask("POST", "/v1/transit/hash", "{}", {{"X-Vault-Token", "x"}}).status, 403);
}

}  // namespace
}  // namespace rempart::keys::vault_api_test
