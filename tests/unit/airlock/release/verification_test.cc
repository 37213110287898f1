#include "operator/airlock/release/verification.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "src/oci/platforms.h"
#include "tests/support/airlock/vectors.h"
#include "tests/unit/airlock/fake_registry.h"

namespace rempart::airlock::verification_test {
namespace {

using test::FakeRegistry;
using test::Vector;
using ::testing::HasSubstr;

class VerificationTest : public ::testing::Test {
 protected:
  VerificationTest() {
    image_ = registry_->Add(Vector("image.manifest.json"));
    release_.meta.key.name = "web-2.4.1";
    release_.images = {{"web", "acme/web", image_}};
    auto key = crypto::VendorKey::FromPem(Vector("p256.pub"));
    EXPECT_TRUE(key);
    if (key) airlock_.signatories = {{"vendor", *key, {"acme/**"}}};
  }
  void Sign() {
    registry_->Add(Vector("p256.sign.bundle.json"));
    registry_->referrers[image_].push_back(registry_->Add(Vector("p256.sign.referrer.json")));
  }
  // The fake does not compare digests, so the signed image can be replaced by an index.
  void SignIndex(const std::vector<Json>& entries) {
    Sign();
    registry_->things[image_] = Json{{"manifests", entries}}.dump();
  }
  static Json Platform(const std::string& os, const std::string& architecture) {
    return {{"digest", "sha256:" + crypto::Sha256Hex(architecture)},
            {"platform", {{"os", os}, {"architecture", architecture}}}};
  }
  // Asks the registry, as the operator does again after an error.
  Verification Find() {
    const Status found = verifications_.Find(release_, airlock_, api::Language::kEnglish, {});
    const Verification known = verifications_.Get(release_, airlock_);
    EXPECT_EQ(found.has_value(), known.result == Verification::kVerified) << known.message;
    return known;
  }

  // The test owns the registry, and the operator gets a proxy to it.
  struct Seen final : oci::Registry {
    explicit Seen(std::shared_ptr<FakeRegistry> of) : registry(std::move(of)) {}
    Result<oci::Manifest> GetManifest(const std::string& name, const std::string& at, std::stop_token stop) override {
      return registry->GetManifest(name, at, std::move(stop));
    }
    Result<std::string> GetBlob(const std::string& name, const std::string& digest, std::size_t max_bytes,
                                std::stop_token stop) override {
      return registry->GetBlob(name, digest, max_bytes, std::move(stop));
    }
    Result<std::vector<std::string>> Referrers(const std::string& name, const std::string& digest,
                                               std::stop_token stop) override {
      return registry->Referrers(name, digest, std::move(stop));
    }
    std::shared_ptr<FakeRegistry> registry;
  };

  std::shared_ptr<FakeRegistry> registry_ = std::make_shared<FakeRegistry>();
  std::string image_;
  api::Release release_;
  api::Airlock airlock_;
  Verifications verifications_{[this](const api::Airlock&) -> Result<std::unique_ptr<oci::Registry>> {
    return std::make_unique<Seen>(registry_);
  }};
};

// "Could not be read" is never "unsigned", and never "fine".
TEST_F(VerificationTest, WhatCouldNotBeReadIsNotKnownAndAskedAgain) {
  Sign();
  for (const std::string& thing : {image_, std::string("referrers")}) {
    registry_->failing.emplace(thing, Error::Transient("503 Service Unavailable"));
    EXPECT_EQ(Find().result, Verification::kUnknown) << thing;
    EXPECT_THAT(Find().message, HasSubstr("503"));
    registry_->failing.clear();
  }
  EXPECT_EQ(Find().result, Verification::kVerified);
  EXPECT_EQ(Find().message, "signed by vendor");
}

TEST_F(VerificationTest, AnImageOnItsWayIsNotKnownYet) {
  const std::string bytes = registry_->things.extract(image_).mapped();
  EXPECT_EQ(Find().result, Verification::kUnknown);
  EXPECT_THAT(Find().message, HasSubstr("is not in the registry"));
  registry_->Add(bytes);
  Sign();
  EXPECT_EQ(Find().result, Verification::kVerified);
}

TEST_F(VerificationTest, ASignatureMayFollowItsImage) {
  EXPECT_EQ(Find().result, Verification::kRefused);
  EXPECT_THAT(Find().message, HasSubstr("is not signed by any of: vendor"));
  Sign();
  EXPECT_EQ(Find().result, Verification::kVerified);
}

// Replication brings the list before what it lists.
TEST_F(VerificationTest, AListedSignatureThatIsMissingIsNotKnown) {
  Sign();
  const std::string signature = "sha256:" + crypto::Sha256Hex(Vector("p256.sign.bundle.json"));
  const std::string bytes = registry_->things.extract(signature).mapped();
  EXPECT_EQ(Find().result, Verification::kUnknown);
  EXPECT_THAT(Find().message, HasSubstr("lists a signature"));
  registry_->Add(bytes);
  EXPECT_EQ(Find().result, Verification::kVerified);
}

TEST_F(VerificationTest, AKeySignsForItsRepositoriesAlone) {
  Sign();
  airlock_.signatories[0].repositories = {"others/**"};
  const Verification found = verifications_.Get(release_, airlock_);
  EXPECT_EQ(found.result, Verification::kUnknown);
  EXPECT_TRUE(verifications_.Find(release_, airlock_, api::Language::kEnglish, {}));
  EXPECT_EQ(verifications_.Get(release_, airlock_).result, Verification::kRefused);
}

// A cached result is not valid for a recreated object of the same name.
TEST_F(VerificationTest, ARecreatedReleaseIsVerifiedAgain) {
  Sign();
  ASSERT_EQ(Find().result, Verification::kVerified);
  release_.meta.uid = "recreated";
  EXPECT_FALSE(verifications_.Get(release_, airlock_).asked);
}

TEST_F(VerificationTest, ListsEveryKeyThatVerifiedEachImage) {
  Sign();
  registry_->Add(Vector("p384.sign.bundle.json"));
  registry_->referrers[image_].push_back(registry_->Add(Vector("p384.sign.referrer.json")));
  airlock_.signatories.push_back({"vend", crypto::VendorKey::FromPem(Vector("p384.pub")).value(), {"acme/web"}});
  release_.images.push_back({"job", "acme/job", image_});
  const std::string first = airlock_.signatories[0].identity.id(), second = airlock_.signatories[1].identity.id();
  const std::vector<VerifyingKey> keys{{"web", "vendor", first}, {"web", "vend", second}, {"job", "vendor", first}};
  EXPECT_EQ(Find().keys, keys);
  EXPECT_EQ(Find().message, "signed by vendor, vend");
  airlock_.signatories[0].name = "renamed";
  EXPECT_EQ(Find().keys.at(0).name, "renamed");
}

TEST_F(VerificationTest, AnIndexNeedsAPlatformAndNamesTheMissingOnes) {
  SignIndex({Platform("linux", "amd64"), Platform("linux", "arm64"), Platform("unknown", "unknown")});
  registry_->Add("unknown");
  EXPECT_EQ(Find().result, Verification::kUnknown);
  EXPECT_THAT(Find().message, HasSubstr("no platform of the index"));
  registry_->failing = {{registry_->Add("amd64"), Error::Transient("3 vulnerabilities")}};
  EXPECT_EQ(Find().message, "image web: platform linux/amd64: 3 vulnerabilities");
  registry_->failing.clear();
  EXPECT_EQ(Find().message, "signed by vendor; image web is not in the registry for linux/arm64");
}

TEST_F(VerificationTest, NestedIndexesAreFollowedWithinALimit) {
  SignIndex({});
  EXPECT_THAT(Find().message, HasSubstr("no platform of the index"));
  const Json nested = {
      {"digest", registry_->Add(Json{{"manifests", Json::array({Platform("linux", "amd64")})}}.dump())}};
  SignIndex(std::vector<Json>(oci::kMaxIndexEntries, nested));
  EXPECT_THAT(Find().message, HasSubstr("more than 128 manifests"));
  SignIndex(std::vector<Json>(1, nested));
  EXPECT_THAT(Find().message, HasSubstr("no platform of the index"));
  registry_->Add("amd64");
  EXPECT_EQ(Find().message, "signed by vendor");
}

TEST_F(VerificationTest, AMissingImageHasTheRegistrysExplanation) {
  registry_->failing = {{image_, {ErrorKind::kNotFound, "project acme not found", "NAME_UNKNOWN"}}};
  EXPECT_THAT(Find().message, HasSubstr("is not in the registry (project acme not found)"));
}

}  // namespace
}  // namespace rempart::airlock::verification_test
