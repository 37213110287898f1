// Keyless and unsigned suppliers, from the Airlock's spec to the verdict. hack/demo.d/local_sigstore.py wrote the
// vectors.
#include <gmock/gmock.h>

#include <set>
#include <string>
#include <utility>

#include "operator/airlock/release/approval.h"
#include "operator/airlock/release/image_signature.h"
#include "operator/airlock/release/verification.h"
#include "src/base/json_members.h"
#include "tests/support/airlock/vectors.h"
#include "tests/unit/airlock/fake_registry.h"

namespace rempart::airlock::keyless_test {
namespace {

using test::Vector;
using ::testing::HasSubstr;
using ::testing::Not;

class KeylessTest : public ::testing::Test {
 protected:
  api::Airlock Decode() const {
    const Json approver = {{"name", "a"}, {"publicKey", Vector("p256.pub")}};
    Json spec = {{"region", "france"},
                 {"registry", {{"host", "r.example"}}},
                 {"signatures", signers},
                 {"approvals", {{"quorum", 1}, {"approvers", Json::array({approver})}}},
                 {"waves", Json::array({{{"name", "all"}, {"selector", Json::object()}}})}};
    if (!root.is_null()) spec["sigstore"]["trustedRoot"] = root.dump();
    const Json object = {{"metadata", {{"name", "a"}, {"uid", "a"}, {"resourceVersion", "1"}}}, {"spec", spec}};
    return *api::DecodeAirlock(*kube::ParseOnThread(object.dump()));
  }
  // "signed", or what the signature is instead.
  std::string Verdict(const SignatureLayer& layer) const {
    const api::Airlock airlock = Decode();
    EXPECT_EQ(airlock.invalid, "");
    std::set<std::string> unusable;
    return SignatoriesOf({&layer, 1}, digest, airlock.signatories, &unusable).empty() ? ListUnusable(unusable)
                                                                                      : "signed";
  }
  std::string OfBundle() const { return Verdict({std::string(kBundleType), bundle.dump(), ""}); }
  std::string OfOlderFormat() const {
    return Verdict({std::string(kSimpleSigningType), Vector("keyless.sig.layer.json"),
                    MemberText(annotations, "dev.cosignproject.cosign/signature"),
                    oci::ReadKeylessAnnotations({{"annotations", annotations}})});
  }
  void ExpectBoth(const std::string& words) const {
    EXPECT_THAT(OfBundle(), HasSubstr(words));
    EXPECT_THAT(OfOlderFormat(), HasSubstr(words));
  }
  Json& Keyless() { return signers[0]["keyless"]; }

  test::FakeRegistry registry;
  const std::string digest = registry.Add(Vector("image.manifest.json"));
  Json root = Json::parse(Vector("keyless.root.json")), bundle = Json::parse(Vector("keyless.sign.bundle.json")),
       annotations = Json::parse(Vector("keyless.sig.annotations.json"));
  Json signers = Json::parse(R"([{"name": "ci", "repositories": ["acme/**"], "keyless": {
      "issuer": "https://token.actions.githubusercontent.com", "sourceRepository": "https://github.com/acme/web",
      "subjectPattern": "https://github.com/acme/workflows/.github/workflows/release.yaml@refs/tags/v.+"}}])");
};

TEST_F(KeylessTest, BothFormatsVerifyLongAfterTheCertificateHasExpired) {
  EXPECT_EQ(OfBundle(), "signed");
  EXPECT_EQ(OfOlderFormat(), "signed");
}

TEST_F(KeylessTest, IssuerSubjectAndSourceMustAllMatchInFull) {
  const Json right = Keyless();
  for (const Json& change :
       {Json{{"issuer", "https://token.actions.githubusercontent.com/other"}},
        Json{{"sourceRepository", "https://github.com/acme/we"}}, Json{{"subjectPattern", "https://github.com/acme/"}},
        Json{{"subjectPattern", nullptr}, {"subject", "https://github.com/acme/workflows"}}}) {
    Keyless() = right;
    Keyless().merge_patch(change);
    ExpectBoth("by another identity: subject https://github.com/acme/workflows/");
  }
}

TEST_F(KeylessTest, AnOutdatedRootIsNotCalledUnsigned) {
  const Json right = root;
  for (const char* pointer :
       {"/tlogs/0/publicKey/validFor", "/ctlogs/0/publicKey/validFor", "/certificateAuthorities/0/validFor"}) {
    root = right;
    root[Json::json_pointer(pointer)]["end"] = "2021-01-01T00:00:00Z";
    ExpectBoth("update the trusted root");
  }
  root = right;
  std::swap(root["tlogs"], root["ctlogs"]);
  ExpectBoth("its transparency log is unknown: update the trusted root");
}

TEST_F(KeylessTest, TheLogMustHaveSignedThisSignatureWhileTheCertificateWasValid) {
  const Json late = Json::parse(Vector("keyless.late.bundle.json")), right = bundle;
  const Json::json_pointer entries("/verificationMaterial/tlogEntries");
  bundle = late;
  EXPECT_THAT(OfBundle(), HasSubstr("was not valid when it was signed"));
  bundle[entries] = right[entries];
  EXPECT_THAT(OfBundle(), HasSubstr("entry is for another signature"));
  bundle = right;
  bundle[entries][0].erase("inclusionPromise");
  EXPECT_THAT(OfBundle(), HasSubstr("no signed time"));
  Json logged = Json::parse(MemberText(annotations, "dev.sigstore.cosign/bundle"));
  logged["Payload"]["integratedTime"] = logged["Payload"]["integratedTime"].get<std::int64_t>() + 1;
  annotations["dev.sigstore.cosign/bundle"] = logged.dump();
  EXPECT_THAT(OfOlderFormat(), HasSubstr("signed timestamp of its transparency log entry is invalid"));
  annotations.erase("dev.sigstore.cosign/bundle");
  EXPECT_THAT(OfOlderFormat(), HasSubstr("no transparency log entry"));
}

TEST_F(KeylessTest, SignaturesThatCannotBeUsedAreNamed) {
  signers = {{{"name", "key"}, {"repositories", {"**"}}, {"publicKey", Vector("p256.pub")}}};
  ExpectBoth("the airlock has no keyless signer");
  EXPECT_THAT(Verdict({"application/cose", "", ""}), HasSubstr("Notation"));
}

TEST_F(KeylessTest, AnUnsafeOrIncompleteSignerMakesTheAirlockInvalid) {
  Keyless().erase("sourceRepository");
  EXPECT_THAT(Decode().invalid, HasSubstr("spec.signatures[0].keyless.sourceRepository"));
  root.erase("ctlogs");
  EXPECT_THAT(Decode().invalid, HasSubstr("ctlogs must list"));
  root = nullptr;
  EXPECT_THAT(Decode().invalid, HasSubstr("needs spec.sigstore.trustedRoot"));
  signers = {{{"name", "none"}, {"repositories", {"acme/*"}}, {"unsigned", true}}};
  EXPECT_THAT(Decode().invalid, HasSubstr("spec.signatures[0].repositories"));
}

TEST_F(KeylessTest, UnsignedHoldsForTheNamedRepositoryAloneAndApproversSignIt) {
  signers.push_back({{"name", "none"}, {"repositories", {"acme/legacy"}}, {"unsigned", true}});
  const api::Airlock airlock = Decode();
  api::Release release{.images = {{"old", "acme/legacy", digest}}};
  const auto verified = VerifyRelease(release, airlock, registry, api::Language::kEnglish, {});
  ASSERT_TRUE(verified);
  EXPECT_TRUE(verified->keys.at(0).is_unsigned());
  EXPECT_THAT(ApprovalStatement(release, airlock, "c", {}), HasSubstr(R"("unsigned":["old"])"));
  release.images[0].repository = "acme/web";
  EXPECT_FALSE(VerifyRelease(release, airlock, registry, api::Language::kEnglish, {})) << "it is no fallback";
  EXPECT_THAT(ApprovalStatement(release, airlock, "c", {}), Not(HasSubstr("unsigned")));
  signers[0]["repositories"] = {"acme/legacy"};
  EXPECT_THAT(Decode().invalid, HasSubstr("both as signed and as unsigned"));
}

}  // namespace
}  // namespace rempart::airlock::keyless_test
