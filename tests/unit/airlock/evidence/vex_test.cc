// Which OpenVEX statement applies. test_reception_scanners.py compares with Trivy and Grype.
#include "operator/airlock/evidence/vex.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "operator/airlock/evidence/purl.h"
#include "tests/unit/airlock/evidence/evidence_fixture.h"

namespace rempart::evidence::vex_test {
namespace {

using namespace test;
using ::testing::HasSubstr;

Json Said(const char* status, const Json& product, WallTime at = kNow) {
  Json statement = Vex(product.is_string() ? Json{{"@id", product}} : product, status)["statements"][0];
  statement["timestamp"] = FormatTime(at);
  return statement;
}

Json Within(const char* product, const char* part) { return {{"@id", product}, {"subcomponents", {{{"@id", part}}}}}; }

// "dismissed", or why not.
std::string Verdict(const std::vector<Json>& statements) {
  const Json predicate = {{"@context", "https://openvex.dev/ns/v0.2.0"}, {"statements", statements}};
  const Json document = {
      {"_type", "https://in-toto.io/Statement/v1"}, {"predicateType", kVex}, {"predicate", predicate}};
  Content content;
  EXPECT_EQ(ParseStatement(document.dump(), content)->error, "");
  VexIndex index(kNow + 1h);
  index.Add(content.statements);
  const VexVerdict verdict = index.Find(
      {.id = "CVE-2099-1", .purl = "pkg:golang/x.example/lib@v1?arch=amd64", .program = "pkg:golang/x.example/web@v2"},
      {"acme/web", {"sha256:ab"}, "linux/amd64/v3", "2.4.1", "docker.io"});
  return verdict.dismisses ? "dismissed" : verdict.text;
}

TEST(VexIndex, DismissesOnlyForThisBuildAndSaysWhyNot) {
  const std::vector<std::pair<Json, const char*>> rows{
      {"pkg:oci/web?tag=2.4.1&arch=amd64&os=linux", "dismissed"},
      {"PKG://OCI/web@sha256%3Aab?Repository_URL=index.docker.io%2Facme%2Fweb&tag=", "dismissed"},
      {"pkg:oci/web@sha256:ab?repository_url=docker.io/acme", "dismissed"},
      {{{"hashes", {{"sha-256", "ab"}}}}, "dismissed"},
      {Within("pkg:golang/x.example/web", "pkg:golang/x.example/lib"), "dismissed"},
      {"pkg:oci/web?tag=2.4.2", "it is for tag=2.4.2, not 2.4.1"},
      {"pkg:oci/web?arch=arm64", "it is for arch=arm64, not amd64"},
      {"pkg:oci/web?flavor=fips", "its flavor=fips cannot be confirmed"},
      {"pkg:oci/web?repository_url=other.example/acme/web", "it is for other.example/acme/web, not docker.io/acme/web"},
      {"pkg:oci/other@sha256:ab", "does not name the image as pkg:oci/NAME"},
      {"pkg:oci/other", "it is for another product, pkg:oci/other"},
      {{{"@id", "pkg:oci/web"}, {"hashes", {{"sha-256", "cd"}}}}, "its hash is another image's"},
      {"pkg:golang/x.example/lib@v1?arch=arm64", "it is for arch=arm64"},
      {"pkg:golang/x.example/lib@v1#sub", "only for the part sub"},
      {Within("pkg:golang/x.example/lib@v1", "pkg:golang/other"), "only for some subcomponents"},
      {Within("pkg:golang/x.example/web@v3", "pkg:golang/x.example/lib"), "it is for version=v3, not v2"},
      {Within("pkg:golang/x.example/tool", "pkg:golang/x.example/lib"), "another product"}};
  for (const auto& [product, words] : rows) EXPECT_THAT(Verdict({Said("fixed", product)}), HasSubstr(words)) << product;
}

TEST(VexIndex, AnAliasOfAnEarlierDismissalRestoresAFindingAndNeverDismissesOne) {
  const auto about = [](const char* status, WallTime at, const Json& vulnerability) {
    Json statement = Said(status, "pkg:oci/web", at);
    statement["vulnerability"] = vulnerability;
    return statement;
  };
  const Json advisory = {{"name", "DSA-1"}};
  const Json earlier = about("not_affected", kNow - 2h, {{"name", "DSA-1"}, {"aliases", {"CVE-2099-1"}}});
  EXPECT_EQ(Verdict({earlier, about("affected", kNow - 3h, advisory)}), "dismissed");
  EXPECT_THAT(Verdict({earlier, about("affected", kNow - 1h, advisory)}), HasSubstr("a later statement says affected"));
  EXPECT_NE(Verdict({earlier, about("affected", kNow - 1h, advisory), about("fixed", kNow, advisory)}), "dismissed");
  EXPECT_EQ(Verdict({earlier, about("affected", kNow - 1h, {{"name", "DSA-2"}})}), "dismissed");
}

TEST(VexIndex, ALaterStatementRestoresAFindingIfItMayApply) {
  const Json earlier = Said("not_affected", "pkg:oci/web", kNow - 1h);
  for (const char* product :
       {"pkg:golang/x.example/lib", "pkg:oci/web?tag=latest", "pkg:oci/web?tag=2.4", "pkg:docker/acme/web@2.4.1",
        "pkg:oci/web?repository_url=mirror.example/web", "pkg:golang/x.example/lib@v1?distro=a"})
    EXPECT_THAT(Verdict({earlier, Said("affected", product)}), HasSubstr("a later statement says affected")) << product;
  for (const char* product :
       {"pkg:oci/web?tag=2.4.0", "pkg:oci/web?arch=arm64", "pkg:golang/x.example/lib@v0", "pkg:oci/other"})
    EXPECT_EQ(Verdict({earlier, Said("affected", product)}), "dismissed") << product;
}

TEST(VexIndex, AnEditDoesNotLiftADismissalAboveItsRevocation) {
  Json edited = Said("not_affected", "pkg:oci/web", kNow - 2h), revoked = Said("affected", "pkg:oci/web", kNow - 1h);
  edited["last_updated"] = FormatTime(kNow);
  EXPECT_NE(Verdict({edited, revoked}), "dismissed");
  revoked["timestamp"] = FormatTime(kNow - 3h);
  EXPECT_EQ(Verdict({edited, revoked}), "dismissed");
  revoked["last_updated"] = FormatTime(kNow - 1h);
  EXPECT_NE(Verdict({edited, revoked}), "dismissed");
}

TEST(VexIndex, NotAffectedNeedsAKnownJustificationOrAnImpactStatement) {
  Json statement = Said("not_affected", "pkg:oci/web");
  statement["justification"] = "trust_me";
  EXPECT_THAT(Verdict({statement}), HasSubstr("needs one of OpenVEX's justifications"));
  statement["impact_statement"] = "the parser is compiled out";
  EXPECT_EQ(Verdict({statement}), "dismissed");
}

TEST(ParsePurl, NormalisesOnlyWhatTheTypeIgnores) {
  const auto name = [](const char* text) { return ParsePurl(text).value_or(Purl()).name; };
  EXPECT_EQ(name("pkg:PyPI/Django_Rest@1"), "django-rest");
  EXPECT_EQ(name("pkg:maven/org.Acme/Lib@1"), "org.Acme/Lib");
  for (const char* text : {"pkg:deb", "pkg:deb/", "pkg:deb/a?arch=1&arch=2", "deb/a"})
    EXPECT_FALSE(ParsePurl(text)) << text;
}

}  // namespace
}  // namespace rempart::evidence::vex_test
