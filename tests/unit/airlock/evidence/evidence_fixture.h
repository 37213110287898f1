// A signed image in a registry, and an airlock that evaluates it. The vulnerabilities are invented.
#pragma once

#include <gmock/gmock.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "operator/airlock/evidence/evidence_reader.h"
#include "operator/airlock/reception/promotion.h"
#include "src/base/json_members.h"
#include "src/crypto/dsse.h"
#include "src/crypto/private_key.h"
#include "tests/unit/airlock/fake_registry.h"

namespace rempart::evidence::test {

using namespace std::chrono_literals;

inline constexpr WallTime kNow = std::chrono::sys_days(std::chrono::year(2026) / 12 / 18);
inline constexpr const char* kInToto = "application/vnd.in-toto+json";
inline constexpr const char* kScan = "https://cosign.sigstore.dev/attestation/vuln/v1";
inline constexpr const char* kVex = "https://openvex.dev/ns";
inline constexpr const char* kProvenance = "https://slsa.dev/provenance/v0.2";
inline constexpr const char* kSpdx = "https://spdx.dev/Document";

inline Json Sbom() {
  return Json::parse(R"({"spdxVersion":"SPDX-2.3","packages":[{"name":"zlib","versionInfo":"1.3"}]})");
}

// That of every image here: they have one config.
inline std::string ImageId() { return "sha256:" + crypto::Sha256Hex("{}"); }

inline Json Grype(const char* severity, WallTime at = kNow) {
  Json report = Json::parse(R"({"descriptor":{"name":"grype"},"matches":[{"vulnerability":{"id":"GHSA-aaaa"},
      "relatedVulnerabilities":[{"id":"CVE-2099-1"}],"artifact":{"name":"pad","version":"1.0","purl":"pkg:npm/%40acme/pad@1.0"}}]})");
  report["matches"][0]["vulnerability"]["severity"] = severity;
  report["source"]["target"]["imageID"] = ImageId();
  return {{"scanner", {{"result", report}}}, {"metadata", {{"scanFinishedOn", FormatTime(at)}}}};
}

inline Json Vex(const Json& product, const char* status = "not_affected", WallTime at = kNow) {
  const Json statement = {{"vulnerability", {{"name", "CVE-2099-1"}}},
                          {"products", Json::array({product})},
                          {"status", status},
                          {"justification", "component_not_present"}};
  return {{"@context", "https://openvex.dev/ns/v0.2.0"},
          {"timestamp", FormatTime(at)},
          {"statements", Json::array({statement})}};
}

class EvidenceTest : public ::testing::Test {
 protected:
  EvidenceTest() {
    for (const char* name : {"vendor", "scanner", "stranger", "anne", "bruno"})
      keys.emplace(name, *crypto::PrivateKey::Generate(crypto::KeyKind::kEcdsaP256));
    airlock.signatories.push_back({"vendor", Public("vendor"), {"acme/**"}});
    airlock.quorum = 2;
    for (const char* name : {"anne", "bruno"}) airlock.approvers.push_back({name, "", keys.at(name).public_key()});
    policy.vulnerabilities = {.max_severity = api::Severity::kMedium,
                              .signers = {{"scanner", Public("scanner")}},
                              .vex_signers = {{"vendor", Public("vendor")}}};
    Reset();
  }
  crypto::VendorKey Public(const char* name) { return *crypto::VendorKey::FromPem(keys.at(name).public_key().ToPem()); }

  // A new, signed image.
  void Reset() {
    registry = {};
    image = registry.Add(Manifest({}).dump());
    Attest("vendor", "https://sigstore.dev/cosign/sign/v1", Json::object());
  }
  Json Entry(const std::string& type, const std::string& bytes) {
    return {{"mediaType", type}, {"digest", registry.Add(bytes)}, {"size", bytes.size()}};
  }
  Json Manifest(const std::vector<Json>& layers) {
    return {{"schemaVersion", 2}, {"config", Entry("config", "{}")}, {"layers", layers}};
  }
  static std::string StatementOf(const char* type, const Json& predicate, const std::string& subject) {
    return Json{{"_type", "https://in-toto.io/Statement/v1"},
                {"subject", {{{"digest", {{"sha256", subject.substr(7)}}}}}},
                {"predicateType", type},
                {"predicate", predicate}}
        .dump();
  }
  // Returns the document's digest.
  std::string Attest(const char* key, const char* type, const Json& predicate, const std::string& subject = "") {
    const auto envelope =
        crypto::SignDsse(kInToto, StatementOf(type, predicate, subject.empty() ? image : subject), keys.at(key));
    const Json layer = Entry("application/vnd.dev.sigstore.bundle.v0.3+json",
                             Json{{"dsseEnvelope", crypto::EncodeDsse(*envelope)}}.dump());
    Json manifest = Manifest({layer});
    manifest["subject"] = {{"digest", image}};
    registry.referrers[image].push_back(registry.Add(manifest.dump()));
    return layer["digest"];
  }

  std::vector<Check> Checks(const Terms& terms = {.at = kNow}) {
    airlock.reception = api::Reception{.source = api::RegistryAddress{"registry.example", "", ""}, .evidence = policy};
    reader = std::make_unique<EvidenceReader>(std::make_shared<api::Airlock>(airlock),
                                              api::ReleaseImage{"web", "acme/web", image}, "2.4.1");
    EXPECT_TRUE(reader->Read(registry, {}));
    return Evaluate(reader->evidence(), policy, terms, reader->Loader(registry, {})).checks;
  }
  std::string Reason() {
    const auto checks = Checks();
    return WorstOf(checks)->reason;
  }

  void Approve(const char* who, const std::optional<airlock::EvidenceTerms>& terms) {
    auto approval = std::make_shared<api::ReleaseApproval>();
    approval->meta.created = kNow;
    approval->envelope =
        *crypto::SignDsse(kInToto, airlock::ApprovalStatement(release, airlock, "c", kNow + 720h, terms), keys.at(who));
    approvals.push_back(approval);
  }
  airlock::EvidenceTerms Seen() {
    airlock::EvidenceTerms terms;
    for (const Check& check : Checks()) terms.digests.insert(check.evidence.begin(), check.evidence.end());
    return terms;
  }
  reception::PromotionPlan Plan(WallTime now = kNow) {
    return reception::PlanPromotion(
        release, airlock, "c", approvals, [&](const Terms& terms) { return Checks(terms); }, now);
  }

  std::map<std::string, crypto::PrivateKey> keys;
  api::Airlock airlock;
  api::EvidencePolicy policy;
  api::Release release;
  std::vector<api::ReleaseApprovalPtr> approvals;
  airlock::test::FakeRegistry registry;
  std::string image;
  std::unique_ptr<EvidenceReader> reader;
};

}  // namespace rempart::evidence::test
