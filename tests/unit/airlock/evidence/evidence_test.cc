// From signed attestations in a registry to verdicts.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "operator/airlock/evidence/changes.h"
#include "tests/unit/airlock/evidence/evidence_fixture.h"

namespace rempart::evidence::evidence_test {
namespace {

using namespace test;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;

// goharbor/harbor#16732
TEST_F(EvidenceTest, NoMissingOrUnreadableReportPasses) {
  EXPECT_EQ(Reason(), "Missing");
  Json undated = Grype("Low"), of_another = Grype("Low"), other_id = Grype("Low");
  undated["metadata"]["scanFinishedOn"] = "0001-01-01T00:00:00Z";
  of_another["scanner"]["result"]["source"]["target"] = {{"repoDigests", {"acme/web@sha256:" + std::string(64, '0')}}};
  other_id["scanner"]["result"]["source"]["target"]["imageID"] = "sha256:" + std::string(64, '0');
  for (const Json& report :
       {Json::object(), Json("text"), undated, of_another, other_id, Grype("Low", kNow + 1h),
        Json::parse(R"({"CreatedAt":"2026-12-18T00:00:00Z","SchemaVersion":2})"),
        Json::parse(R"({"descriptor":{"name":"grype","timestamp":"2026-12-18T00:00:00Z"},"matches":null})")}) {
    Reset();
    Attest("scanner", kScan, report);
    EXPECT_EQ(Reason(), "Unreadable") << report;
    Attest("scanner", kScan, Grype("Low", kNow + 1s));
    EXPECT_EQ(Reason(), "Passed") << "a later scan replaces it: " << report;
  }
}

TEST_F(EvidenceTest, AnOlderReportDoesNotHideADamagedOrUndatedOne) {
  Attest("scanner", kScan, Grype("Low", kNow - 1h));
  Attest("scanner", kScan, Grype("Critical", kNow + 1h));
  EXPECT_THAT(Checks().back().message, HasSubstr("is ignored: its scan time is in the future"));
  registry.failing[Attest("scanner", kScan, Grype("Critical"))] = Error::Invalid("it has another digest");
  EXPECT_FALSE(reader->Read(registry, {}));
}

TEST_F(EvidenceTest, OnlyTheScannersReportOfThisImageCounts) {
  Attest("vendor", kScan, Grype("Low"));
  Attest("stranger", kScan, Grype("Low"));
  Attest("scanner", kScan, Grype("Low"), "sha256:" + std::string(64, '0'));
  EXPECT_EQ(Reason(), "Missing");
}

TEST_F(EvidenceTest, TheLatestReportDecidesAndUnknownIsNotLow) {
  Attest("scanner", kScan, Grype("Low", kNow - 200h));
  EXPECT_EQ(Reason(), "Stale");
  Attest("scanner", kScan, Grype("Unknown", kNow - 1h));
  Attest("scanner", kScan, Grype("Negligible", kNow - 2h));
  EXPECT_EQ(Reason(), "Vulnerable");
  if (policy.vulnerabilities) policy.vulnerabilities->allow_unknown = true;
  EXPECT_EQ(Reason(), "Passed");
}

TEST_F(EvidenceTest, VexDismissesOnlyWhatItNames) {
  const auto id = [](const std::string& text) { return Json{{"@id", text}}; };
  const auto part = [&](const Json& one) {
    return Json{{"@id", "pkg:oci/web"}, {"subcomponents", Json::array({one})}};
  };
  const std::vector<std::pair<Json, bool>> products{{id("pkg:oci/web@" + image), true},
                                                    {id("registry.example/acme/web@" + image), true},
                                                    {id("pkg:npm/@acme/pad@1.0"), true},
                                                    {part(id("pkg:npm/%40acme/pad")), true},
                                                    {id("pkg:oci/web@sha256:" + std::string(64, '0')), false},
                                                    {id("pkg:oci/other"), false},
                                                    {id("pkg:npm/%40acme/pad@2.0"), false},
                                                    {id("pkg:npm/%40acme/pad"), false},
                                                    {part(id("pkg:npm/other")), false},
                                                    {part(Json::object()), false}};
  for (const auto& [product, dismisses] : products) {
    Reset();
    Attest("scanner", kScan, Grype("Critical"));
    Attest("vendor", kVex, Vex(product));
    EXPECT_EQ(Reason(), dismisses ? "Passed" : "Vulnerable") << product;
  }
}

TEST_F(EvidenceTest, VexNeedsItsSignerAndALaterStatementUndoesIt) {
  const Json product = {{"@id", "pkg:oci/web"}};
  Attest("scanner", kScan, Grype("Critical"));
  Attest("scanner", kVex, Vex(product, "not_affected", kNow - 2h));
  EXPECT_EQ(Reason(), "Vulnerable");
  Attest("vendor", kVex, Vex(product, "not_affected", kNow - 1h));
  EXPECT_EQ(Reason(), "Passed");
  Attest("vendor", kVex, Vex(product, "affected"));
  EXPECT_EQ(Reason(), "Vulnerable");
}

// sigstore/cosign#4801
TEST_F(EvidenceTest, AnAttestationCountsOnlyAsItsOwnType) {
  policy = {.needs_sbom = true, .builders = {"https://ci.example"}};
  Attest("vendor", "https://spdx.dev/Document/v3", Sbom());
  EXPECT_THAT(Checks(), ElementsAre(Field(&Check::reason, "Passed"), Field(&Check::reason, "Missing"),
                                    Field(&Check::reason, "Missing")));
  Attest("vendor", kSpdx, Sbom());
  EXPECT_EQ(Reason(), "Missing");
  Attest("vendor", kProvenance, {{"builder", {{"id", "https://ci.example.evil"}}}});
  EXPECT_EQ(Reason(), "WrongBuilder");
  Attest("vendor", kProvenance, {{"builder", {{"id", "https://ci.example"}}}});
  EXPECT_EQ(Reason(), "Passed");
}

TEST_F(EvidenceTest, BuildKitsStatementsCountWhereTheIndexIsSigned) {
  policy = {.needs_sbom = true};
  Json platform = Entry("manifest", registry.things[image]);
  platform["platform"] = {{"os", "linux"}, {"architecture", "amd64"}};
  Json attestation = Entry("manifest", Manifest({Entry(kInToto, StatementOf(kSpdx, Sbom(), image))}).dump());
  attestation["platform"] = {{"os", "unknown"}, {"architecture", "unknown"}};
  attestation["annotations"] = {{"vnd.docker.reference.type", "attestation-manifest"}};
  image = registry.Add(Json{{"schemaVersion", 2}, {"manifests", {platform, attestation}}}.dump());
  EXPECT_THAT(Checks(), ElementsAre(Field(&Check::reason, "NotSigned"), Field(&Check::reason, "Missing")));
  Attest("vendor", "https://sigstore.dev/cosign/sign/v1", Json::object());
  EXPECT_EQ(Reason(), "Passed");
}

TEST_F(EvidenceTest, EachEntryOfAnIndexNeedsItsOwnReport) {
  const Json plain = Entry("manifest", registry.things[image]);
  Json hidden = plain, first = plain, second = Entry("manifest", Manifest({Entry("layer", "v3")}).dump());
  hidden["platform"] = {{"os", "unknown"}, {"architecture", "unknown"}};
  hidden["annotations"] = {{"vnd.docker.reference.type", "attestation-manifest"}};
  first["platform"] = second["platform"] = {{"os", "linux"}, {"architecture", "amd64"}};
  second["platform"]["variant"] = "v3";
  image = registry.Add(Json{{"schemaVersion", 2}, {"manifests", {hidden, first, second}}}.dump());
  Attest("vendor", "https://sigstore.dev/cosign/sign/v1", Json::object());
  Json report = Grype("Low");
  report["scanner"]["result"]["source"]["target"] = {
      {"os", "linux"}, {"architecture", "amd64"}, {"repoDigests", {"acme/web@" + image}}};
  Attest("scanner", kScan, report);
  EXPECT_EQ(Reason(), "Missing") << "it could be of either";
  Attest("scanner", kScan, report, second["digest"]);
  EXPECT_EQ(Reason(), "Missing") << "the first is also listed as an attestation";
  Attest("scanner", kScan, report, first["digest"]);
  EXPECT_EQ(Reason(), "Passed");
}

TEST_F(EvidenceTest, KeepsTheRemarksOfEveryPlatformOnce) {
  Json amd = Entry("manifest", registry.things[image]), arm = Entry("manifest", Manifest({Entry("layer", "a")}).dump());
  amd["platform"] = {{"os", "linux"}, {"architecture", "amd64"}};
  arm["platform"] = {{"os", "linux"}, {"architecture", "arm64"}};
  image = registry.Add(Json{{"schemaVersion", 2}, {"manifests", {amd, arm}}}.dump());
  Attest("vendor", "https://sigstore.dev/cosign/sign/v1", Json::object());
  const std::string vex = Attest("vendor", kVex, Json::object());
  std::vector<std::string> ignored;
  for (const Json& platform : {amd, arm}) {
    Attest("scanner", kScan, Grype("Low"), platform["digest"]);
    ignored.push_back(Attest("scanner", kScan, Grype("Low", kNow + 1h), platform["digest"]));
  }
  const Check check = Checks().back();
  EXPECT_EQ(check.reason, "Passed");
  for (const std::string& report : ignored) EXPECT_THAT(check.message, HasSubstr("report " + report + " is ignored"));
  EXPECT_THAT(check.message, HasSubstr(vex));
  EXPECT_EQ(check.message.find(vex), check.message.rfind(vex));
}

TEST_F(EvidenceTest, VexFromTheFutureOrBesideAnUnreadableOneDismissesNothing) {
  const Json product = {{"@id", "pkg:oci/web"}};
  Attest("scanner", kScan, Grype("Critical"));
  Attest("vendor", kVex, Vex(product, "not_affected", kNow + 24h));
  EXPECT_EQ(Reason(), "Vulnerable");
  Attest("vendor", kVex, Vex(product));
  Attest("vendor", kVex, Json::object());
  EXPECT_THAT(Checks().back().message, HasSubstr("in pad; VEX is ignored"));
}

TEST_F(EvidenceTest, JunkBesideARealSignatureNeitherBlocksNorIsPromoted) {
  policy = {};
  const Json real = Json::parse(registry.things[registry.referrers[image].front()])["layers"][0];
  Json junk = Entry("application/vnd.dsse.envelope.v1+json", "smuggled"), short_one = junk;
  short_one["size"] = 1;
  Json manifest = Manifest({real, junk, short_one});
  registry.Add(manifest.dump(), oci::ReferrersTag(image) + ".att");
  manifest["subject"] = {{"digest", image}};
  registry.referrers[image].push_back(registry.Add(manifest.dump()));
  registry.referrers[image].push_back(registry.Add("no manifest"));
  EXPECT_EQ(Reason(), "Passed");
  const oci::ImageGraph promoted = SelectTrusted(reader->graph(), reader->evidence(), {});
  EXPECT_EQ(promoted.nodes.size(), 3U) << "image, signature, and the tag with the real layer alone";
  for (const oci::GraphNode& node : promoted.nodes)
    EXPECT_FALSE(node.manifest.bytes.contains(MemberText(junk, "digest")));
}

TEST_F(EvidenceTest, ReadsAnSbomOf50Megabytes) {
  policy = {.needs_sbom = true};
  Json sbom = Sbom();
  for (int i = 0; i < 10'000; ++i)
    sbom["packages"].push_back({{"name", std::to_string(i)}, {"comment", std::string(5'000, 'x')}});
  Attest("vendor", kSpdx, sbom);
  EXPECT_EQ(Reason(), "Passed");
}

// giantswarm/retagger#1239
TEST_F(EvidenceTest, AThrottledListIsAnErrorAndNotUnsigned) {
  Checks();
  registry.failing["referrers"] = Error::Transient("429");
  EXPECT_FALSE(reader->Read(registry, {}));
}

TEST_F(EvidenceTest, StrangersAttachmentsAndOldScansAreNotPromoted) {
  Attest("stranger", kSpdx, Sbom());
  Attest("scanner", kScan, Grype("Low", kNow - 24h));
  Attest("scanner", kScan, Grype("Low"));
  const auto cited = Seen().digests;
  EXPECT_EQ(reader->graph().nodes.size(), 5U);
  EXPECT_EQ(SelectTrusted(reader->graph(), reader->evidence(), cited).nodes.size(), 3U)
      << "image, signature and the last scan";
}

TEST_F(EvidenceTest, ApprovalsOutlastALaterScanAndTheReportsAge) {
  Attest("scanner", kScan, Grype("Low", kNow - 1h));
  Approve("anne", Seen());
  EXPECT_EQ(Plan().reason, "ApprovalsMissing");
  Approve("bruno", Seen());
  Attest("scanner", kScan, Grype("Critical"));
  EXPECT_TRUE(Plan(kNow + 500h).allowed);
}

TEST_F(EvidenceTest, AnApprovalDoesNotCoverWhatWasKnownBeforeItArrived) {
  Attest("scanner", kScan, Grype("Low", kNow - 2h));
  auto stale = Seen();
  Attest("scanner", kScan, Grype("Critical", kNow - 1h));
  for (const char* who : {"anne", "bruno"}) Approve(who, stale);
  EXPECT_THAT(Plan().message, HasSubstr("predates the approval, image web, vulnerabilities: above Medium: GHSA-aaaa"));
  release.promoted_under = airlock.rules_digest = "rules";
  approvals.clear();
  for (const char* who : {"anne", "bruno"}) Approve(who, stale);
  EXPECT_TRUE(Plan().allowed) << "a report that is attested late stops no rollout";
  release.promoted_under.clear();
  stale.accepted = {{"GHSA-aaaa", "not reachable", kNow + 1h}};
  for (const char* who : {"anne", "bruno"}) Approve(who, stale);
  EXPECT_TRUE(Plan().allowed);
}

TEST_F(EvidenceTest, OnlyAnEarlierRevocationOfVexVoidsAnApproval) {
  const Json product = {{"@id", "pkg:oci/web"}};
  Attest("scanner", kScan, Grype("Critical", kNow - 3h));
  Attest("vendor", kVex, Vex(product, "not_affected", kNow - 2h));
  for (const char* who : {"anne", "bruno"}) Approve(who, Seen());
  Attest("vendor", kVex, Vex(product, "affected", kNow + 1min));
  EXPECT_TRUE(Plan(kNow + 1h).allowed);
  Attest("vendor", kVex, Vex(product, "affected", kNow - 1h));
  EXPECT_FALSE(Plan(kNow + 1h).allowed);
}

TEST_F(EvidenceTest, BuildersAndSourcesMatchByPattern) {
  policy = {.builders = {"https://ci.example/acme/web/runs/**"}, .source_repositories = {"https://git.example/acme/*"}};
  const auto reason = [&](const char* builder, const char* source) {
    Reset();
    Attest(
        "vendor", kProvenance,
        {{"builder", {{"id", builder}}},
         {"invocation", {{"configSource", {{"uri", source}}}}},
         {"materials", Json::array({{{"uri", "pkg:docker/golang"}}, {{"uri", "git+https://git.example/acme/web"}}})}});
    return Reason();
  };
  const char* run = "https://ci.example/acme/web/runs/1/attempts/1";
  EXPECT_EQ(reason(run, "git+https://git.example/acme/web.git@refs/tags/v1"), "Passed");
  EXPECT_EQ(reason("https://ci.example/acme/web-fork/runs/1", "https://git.example/acme/web"), "WrongBuilder");
  EXPECT_EQ(reason("https://ciXexample/acme/web/runs/1", "https://git.example/acme/web"), "WrongBuilder");
  for (const char* source : {"https://git.example/fork/web", "https://git.example/acme/a/b", ""})
    EXPECT_EQ(reason(run, source), "WrongSource") << source;
}

TEST_F(EvidenceTest, ABuilderAttestsProvenanceAndSignsNoImage) {
  policy = {.builders = {"b"}, .provenance_signers = {{"builder", Public("stranger")}}};
  Attest("stranger", kProvenance, {{"builder", {{"id", "b"}}}});
  EXPECT_EQ(Reason(), "Passed");
  registry.referrers.clear();
  Attest("stranger", "https://sigstore.dev/cosign/sign/v1", Json::object());
  EXPECT_EQ(Reason(), "NotSigned");
}

TEST_F(EvidenceTest, OnlyTheFinalStagesSbomCountsInAnIndex) {
  policy = {.needs_sbom = true};
  const std::string plain = image;
  const auto build = [&](const std::vector<std::string>& names) {
    std::vector<Json> layers;
    for (const std::string& name : names) {
      Json sbom = Sbom();
      sbom["name"] = name;
      if (name != "sbom") sbom["packages"].push_back({{"name", "gcc"}});
      layers.push_back(Entry(kInToto, StatementOf(kSpdx, sbom, plain)));
    }
    layers.push_back(Entry(kInToto, StatementOf(kProvenance, {{"builder", {{"id", "b"}}}}, plain)));
    Json attestation = Entry("manifest", Manifest(layers).dump());
    attestation["platform"] = {{"os", "unknown"}, {"architecture", "unknown"}};
    attestation["annotations"] = {{"vnd.docker.reference.type", "attestation-manifest"}};
    image = registry.Add(
        Json{{"schemaVersion", 2}, {"manifests", {Entry("manifest", registry.things[plain]), attestation}}}.dump());
    Attest("vendor", "https://sigstore.dev/cosign/sign/v1", Json::object());
  };
  build({"sbom-builder"});
  EXPECT_EQ(Reason(), "Missing");
  build({"sbom", "sbom-builder"});
  EXPECT_EQ(Checks().back().message, "SPDX-2.3 with 1 packages");
  airlock.signatories = {{"none", api::SignerIdentity::Unsigned(), {"acme/web"}}};
  policy.builders = {"b"};
  EXPECT_THAT(Checks(), ElementsAre(Field(&Check::reason, "Unsigned"), Field(&Check::reason, "Passed"),
                                    Field(&Check::reason, "Missing")))
      << "nobody has signed the provenance of an unsigned index";
}

TEST_F(EvidenceTest, AnApprovalWithoutPassingEvidenceDoesNotCount) {
  Attest("scanner", kScan, Grype("Low"));
  Approve("anne", Seen());
  Approve("bruno", std::nullopt);
  EXPECT_THAT(Plan().message, HasSubstr("pins no evidence"));
  Approve("bruno", airlock::EvidenceTerms());
  EXPECT_EQ(Plan().reason, "EvidenceNotApproved");
}

TEST_F(EvidenceTest, TheWholeQuorumMustAcceptAFindingUntilItsExpiry) {
  Attest("scanner", kScan, Grype("High"));
  auto accepting = Seen();
  accepting.accepted = {{"GHSA-aaaa", "not reachable", kNow + 1h}};
  Approve("anne", accepting);
  Approve("bruno", Seen());
  EXPECT_FALSE(Plan().allowed);
  Approve("bruno", accepting);
  EXPECT_TRUE(Plan().allowed);
  EXPECT_EQ(Plan().changes_at, kNow + 1h);
  EXPECT_FALSE(Plan(kNow + 1h).allowed);
}

TEST(ComparePackages, TellsUpgradesFromDowngradesAndEcosystemsApart) {
  const auto changes =
      ComparePackages({{"a", "1.9", "deb"}, {"b", "2.0", "deb"}, {"c", "1", "npm"}, {"same", "1", ""}},
                      {{"a", "1.10", "deb"}, {"b", "1.0", "deb"}, {"c", "1", "pypi"}, {"same", "1", ""}});
  EXPECT_THAT(changes.upgraded, ElementsAre(Field(&PackageChange::name, "a")));
  EXPECT_THAT(changes.downgraded, ElementsAre(Field(&PackageChange::name, "b")));
  EXPECT_THAT(changes.added, ElementsAre(Field(&PackageChange::name, "c")));
  EXPECT_THAT(changes.removed, ElementsAre(Field(&PackageChange::name, "c")));
}

}  // namespace
}  // namespace rempart::evidence::evidence_test
