#include "src/oci/registry.h"

#include <gmock/gmock.h>

#include <deque>

#include "src/crypto/digest.h"

namespace rempart::oci::registry_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// What was asked where, and the answers in their order.
struct Script {
  std::deque<http::Response> answers;
  std::vector<std::string> asked;  // "<origin><target> [<authorization>]"
};

class ScriptedClient final : public http::Client {
 public:
  ScriptedClient(Script& script, std::string origin) : script_(script), origin_(std::move(origin)) {}
  Result<http::Response> Send(const http::Request& request, std::stop_token) override {
    const std::string* authorization = http::Find(request.headers, "Authorization");
    script_.asked.push_back(origin_ + request.target + (authorization ? " " + *authorization : ""));
    if (script_.answers.empty()) return Fail(Error::Transient("no more answers"));
    http::Response answer = std::move(script_.answers.front());
    script_.answers.pop_front();
    return answer;
  }
  Result<http::Response> Stream(const http::Request&, const Sink&, std::stop_token) override {
    return Fail(Error::Internal("not used"));
  }

 private:
  Script& script_;
  std::string origin_;
};

class RegistryTest : public ::testing::Test {
 protected:
  std::unique_ptr<Registry> Open(const std::optional<Login>& login = {}) {
    auto registry =
        MakeRegistry({.host = "r.example", .ca_pem = "", .login = [login] { return login; }, .user_agent = "t"}, clock_,
                     [this](const std::string& origin, const http::TlsOptions&) {
                       return Result<std::unique_ptr<http::Client>>(std::make_unique<ScriptedClient>(script_, origin));
                     });
    EXPECT_TRUE(registry);
    return *std::move(registry);
  }
  void Answer(int status, std::string body = "", http::Headers headers = {}) {
    script_.answers.push_back({status, std::move(headers), std::move(body)});
  }
  static std::string Digest(const std::string& bytes) { return "sha256:" + crypto::Sha256Hex(bytes); }

  SimClock clock_;
  Script script_;
  const std::string index_ = R"({"manifests":[{"digest":")" + Digest("a") + R"("},{"digest":"sha512:0"},7]})";
  const http::Headers index_type_ = {{"Content-Type", "application/vnd.oci.image.index.v1+json"}};
};

TEST_F(RegistryTest, WhatComesIsWhatWasAskedFor) {
  const auto registry = Open();
  Answer(200, "{}", {{"Content-Type", "application/x; charset=utf-8"}});
  const auto manifest = registry->GetManifest("acme/web", Digest("{}"), {});
  ASSERT_TRUE(manifest) << manifest.error().message;
  EXPECT_EQ(manifest->media_type, "application/x");
  Answer(200, "{ }");
  EXPECT_EQ(registry->GetManifest("acme/web", Digest("{}"), {}).error().kind, ErrorKind::kInvalid);
  Answer(200, "other");
  EXPECT_EQ(registry->GetBlob("acme/web", Digest("blob"), 100, {}).error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(script_.asked.front(), "https://r.example/v2/acme/web/manifests/" + Digest("{}"));
}

TEST_F(RegistryTest, OnlyNotFoundMeansNotThere) {
  const auto registry = Open();
  for (const auto& [status, kind] : {std::pair{404, ErrorKind::kNotFound},
                                     {403, ErrorKind::kDenied},
                                     {401, ErrorKind::kDenied},
                                     {429, ErrorKind::kTransient},
                                     {503, ErrorKind::kTransient}}) {
    Answer(status);
    EXPECT_EQ(registry->GetManifest("a", "t", {}).error().kind, kind) << status;
    if (status == 404) continue;
    Answer(status);
    EXPECT_EQ(registry->Referrers("a", Digest("x"), {}).error().kind, kind) << status;
  }
}

TEST_F(RegistryTest, LogsInWhereItIsAsked) {
  const auto registry = Open(Login{"u", "p"});
  Answer(401, "",
         {{"WWW-Authenticate", R"(Bearer realm="https://auth.example/token",service="r",scope="repository:a:pull")"}});
  Answer(200, R"({"token":"t1","expires_in":300})");
  Answer(200, "x");
  ASSERT_TRUE(registry->GetManifest("a", "t", {}));
  Answer(200, "x");
  ASSERT_TRUE(registry->GetManifest("a", "t", {}));  // by the same token
  EXPECT_THAT(script_.asked, ElementsAre("https://r.example/v2/a/manifests/t",
                                         "https://auth.example/token?service=r&scope=repository%3Aa%3Apull Basic dTpw",
                                         "https://r.example/v2/a/manifests/t Bearer t1",
                                         "https://r.example/v2/a/manifests/t Bearer t1"));
  clock_.Advance(std::chrono::minutes(5));
  Answer(200, "x");
  ASSERT_TRUE(registry->GetManifest("a", "t", {}));
  EXPECT_EQ(script_.asked.back(), "https://r.example/v2/a/manifests/t");
}

TEST_F(RegistryTest, APasswordGoesOverTlsAlone) {
  const auto registry = Open(Login{"u", "p"});
  Answer(401, "", {{"WWW-Authenticate", R"(Bearer realm="http://auth.example/token")"}});
  EXPECT_EQ(registry->GetManifest("a", "t", {}).error().kind, ErrorKind::kDenied);
  EXPECT_EQ(script_.asked.size(), 1u);
}

TEST_F(RegistryTest, AnotherHostDoesNotSeeWhoAsks) {
  const auto registry = Open(Login{"u", "p"});
  Answer(401, "", {{"WWW-Authenticate", "Basic realm=x"}});
  Answer(307, "", {{"Location", "https://store.example/b?sig=1"}});
  Answer(200, "blob");
  ASSERT_TRUE(registry->GetBlob("a", Digest("blob"), 100, {}));
  EXPECT_THAT(script_.asked[1], HasSubstr("Basic"));
  EXPECT_EQ(script_.asked[2], "https://store.example/b?sig=1");
  Answer(307, "", {{"Location", "http://store.example/b"}});
  EXPECT_FALSE(registry->GetBlob("a", Digest("blob"), 100, {}));
}

TEST_F(RegistryTest, ReferrersComeInPages) {
  const auto registry = Open();
  http::Headers more = index_type_;
  more.emplace_back("Link", "</v2/a/referrers/x?last=1>; rel=\"next\"");
  Answer(200, index_, more);
  Answer(200, index_, index_type_);
  EXPECT_THAT(*registry->Referrers("a", Digest("x"), {}), ElementsAre(Digest("a"), Digest("a")));
  EXPECT_EQ(script_.asked.back(), "https://r.example/v2/a/referrers/x?last=1");
}

TEST_F(RegistryTest, WithoutTheApiThereIsATag) {
  const auto registry = Open();
  for (const int status : {404, 400, 406, 200}) {  // and one that answers with a page for people
    Answer(status, "<html>", {{"Content-Type", "text/html"}});
    Answer(200, index_);
    EXPECT_THAT(*registry->Referrers("a", Digest("x"), {}), ElementsAre(Digest("a"))) << status;
    EXPECT_EQ(script_.asked.back(), "https://r.example/v2/a/manifests/sha256-" + Digest("x").substr(7));
  }
  Answer(404);
  Answer(404);
  EXPECT_TRUE(registry->Referrers("a", Digest("x"), {})->empty());
  Answer(404);
  Answer(429);
  EXPECT_EQ(registry->Referrers("a", Digest("x"), {}).error().kind, ErrorKind::kTransient);
}

TEST(ReadLogin, FindsTheHost) {
  constexpr std::string_view kFile =
      R"({"auths":{"other":{"auth":"eDp5"},"https://r.example/v1/":{"auth":"dTpwOnE="}}})";
  const auto login = ReadLogin(kFile, "r.example");
  ASSERT_TRUE(login && *login);
  EXPECT_EQ((*login)->user, "u");
  EXPECT_EQ((*login)->password, "p:q");
  EXPECT_FALSE(*ReadLogin(kFile, "none.example"));
  EXPECT_FALSE(*ReadLogin("{}", "r.example"));
  for (const char* bad : {"", "[]", R"({"auths":7})", R"({"auths":{"r.example":{"auth":"!"}}})"})
    EXPECT_FALSE(ReadLogin(bad, "r.example")) << bad;
}

}  // namespace
}  // namespace rempart::oci::registry_test
