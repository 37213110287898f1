// The forms of pull Secret that the kubelet accepts.
#include "src/oci/logins.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace rempart::oci::logins_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::vector<Login> Find(const std::string& config, const std::string& host = "r.example") {
  return FindLogins(config, host, "acme/web").value();
}
std::string Entry(const std::string& key, const std::string& user = "u") {
  return '"' + key + R"(":{"password":"p","username":")" + user + "\"}";
}
bool Matches(const std::string& key, const std::string& host = "r.example") {
  return !Find("{" + Entry(key) + "}", host).empty();
}

TEST(Logins, ReadsEveryFormOfEntryInBothFormats) {
  for (const std::string entry :
       {R"({"auth":"dTpwOnE="})", R"({"auth":"dTpwOnE"})", R"({"auth":"dTpw\r\nOnE=\n"})",
        R"({"username":"u","password":"p:q"})", R"({"Username":"u","Password":"p:q","auth":""})",
        R"({"username":"x","password":"y","auth":"dTpwOnE="})"}) {
    const std::string dockercfg = R"({"r.example":)" + entry + "}";
    for (const std::string& config : {dockercfg, R"({"auths":)" + dockercfg + "}"})
      EXPECT_THAT(Find(config), ElementsAre(Login{"u", "p:q"})) << config;
  }
}

TEST(Logins, MatchesSchemesPathsWildcardsAndPorts) {
  for (const char* key : {"r.example", "http://r.example", "https://r.example/v1/", "*.example", "r*.*",
                          "*.example/v2/acme", "*.example/acme/", "*.example/acme/web"})
    EXPECT_TRUE(Matches(key)) << key;
  for (const char* key : {"", "*", "example", "*.r.example", "r.example.org", "r.example:5000", "*.example/other",
                          "*.example/*", "other/r.example"})
    EXPECT_FALSE(Matches(key)) << key;
  EXPECT_TRUE(Matches("*.example:5000", "r.example:5000"));
  for (const char* key : {"r.example", "r.*", "r.example:*"}) EXPECT_FALSE(Matches(key, "r.example:5000")) << key;
  EXPECT_TRUE(Matches("https://index.docker.io/v1/", "registry-1.docker.io"));
}

TEST(Logins, TheMostSpecificComesFirst) {
  EXPECT_THAT(Find("{" + Entry("*.example", "3") + "," + Entry("r.example", "2") + "," +
                   Entry("https://r.example/acme", "1") + "," + Entry("r.example/other") + "}"),
              ElementsAre(Login{"1", "p"}, Login{"2", "p"}, Login{"3", "p"}));
  EXPECT_TRUE(Matches("r.example/other")) << "if the registry has no better entry";
}

TEST(Logins, RejectsMalformedFiles) {
  for (const char* empty : {"{}", R"({"auths":{"r.example":{}}})", R"({"credsStore":"pass"})"})
    EXPECT_TRUE(Find(empty).empty());
  for (const char* bad : {"", "[]", R"({"auths":7})", R"({"auths":{"r.example":{"auth":"!"}}})"})
    EXPECT_FALSE(FindLogins(bad, "r.example", "a")) << bad;
}

TEST(Logins, LoadsAFileOrAMountedSecret) {
  std::string folder = ::testing::TempDir() + "logins-XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  EXPECT_THAT(LoadLogins(folder, "r.example", "a").error().message, HasSubstr("create the pull Secret"));
  for (const std::string name : {".dockercfg", ".dockerconfigjson"}) {
    std::ofstream(folder + "/" + name) << "{" << Entry("r.example", name) << "}";
    for (const std::string& path : {folder, folder + "/" + name})
      EXPECT_THAT(LoadLogins(path, "r.example", "a").value(), ElementsAre(Login{name, "p"}));
  }
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace rempart::oci::logins_test
