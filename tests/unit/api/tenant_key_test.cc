#include "operator/api/tenant_key.h"

#include <gtest/gtest.h>

#include "tests/support/api/decoding.h"

namespace rempart::api::tenant_key_test {
namespace {

Json Good() {
  return {{"metadata", MetaJson("payments", "acme")},
          {"spec",
           {{"region", "france"},
            {"algorithm", "aes256-gcm"},
            {"operations", {"encrypt", "decrypt"}},
            {"allow", Json::array({{{"workload", "web"}}, {{"serviceAccount", "billing"}}})}}},
          {"status", {{"conditions", Json::array({{{"type", "Ready"}, {"status", "True"}}})}}}};
}

TenantKey Read(const Json& object) { return Decoded(object, DecodeTenantKey).value(); }

TEST(DecodeTenantKey, ReadsAll) {
  const TenantKey key = Read(Good());
  EXPECT_TRUE(key.Usable()) << key.invalid;
  EXPECT_EQ(key.meta.key, (kube::ObjectKey{"acme", "payments"}));
  EXPECT_EQ(key.region, "france");
  EXPECT_EQ(key.algorithm, KeyAlgorithm::kAes256Gcm);
  EXPECT_TRUE(key.IsFor(KeyOperation::kEncrypt));
  EXPECT_TRUE(key.IsFor(KeyOperation::kDecrypt));
  EXPECT_FALSE(key.IsFor(KeyOperation::kRotate));
  EXPECT_TRUE(key.AllowsWorkload("web"));
  EXPECT_FALSE(key.AllowsWorkload("billing"));
  EXPECT_TRUE(key.AllowsAccount("billing"));
  EXPECT_FALSE(key.AllowsAccount("web"));
  EXPECT_TRUE(key.ready);
}

// An entry for an account has no workload; a pod that is in no workload must not be taken for a member of it.
TEST(DecodeTenantKey, NoNameAllowsNobody) {
  EXPECT_FALSE(Read(Good()).AllowsWorkload(""));
  EXPECT_FALSE(Read(Good()).AllowsAccount(""));
}

TEST(DecodeTenantKey, WhatMayBeLeftOut) {
  Json object = Good();
  object["spec"] = {{"operations", {"encrypt"}}};
  object.erase("status");
  const TenantKey key = Read(object);
  EXPECT_TRUE(key.Usable()) << key.invalid;
  EXPECT_EQ(key.region, "");
  EXPECT_EQ(key.algorithm, KeyAlgorithm::kAes256Gcm);
  EXPECT_TRUE(key.allow.empty());
  EXPECT_FALSE(key.ready);
}

TEST(DecodeTenantKey, ReadsARateLimit) {
  EXPECT_EQ(Read(Good()).uses_per_second, 0);
  const TenantKey key = Read(With(Good(), "/spec/rateLimit", {{"usesPerSecond", 50}, {"burst", 200}}));
  EXPECT_EQ(key.uses_per_second, 50);
  EXPECT_EQ(key.burst, 200);
  EXPECT_TRUE(
      Read(With(Good(), "/spec/rateLimit/usesPerSecond", 0)).invalid.starts_with("spec.rateLimit.usesPerSecond"));
}

TEST(DecodeTenantKey, ReadsRotationAndVersionStates) {
  EXPECT_EQ(Read(With(Good(), "/spec/rotation/every", "90d")).rotate_every, std::chrono::days(90));
  EXPECT_EQ(Read(With(Good(), "/spec/rotation/every", "1h30m")).rotate_every, std::chrono::minutes(90));
  for (const char* every : {"59m", "0d", "-1d", "10000d", "1d2h", "d", ""})
    EXPECT_TRUE(Read(With(Good(), "/spec/rotation/every", every)).invalid.starts_with("spec.rotation.every")) << every;
  const TenantKey key = Read(With(With(Good(), "/spec/minVersion", 2), "/spec/disabledVersions", {5, 3}));
  EXPECT_EQ(key.StateOf(1), VersionState::kRetired);
  EXPECT_EQ(key.StateOf(2), VersionState::kActive);
  EXPECT_EQ(key.StateOf(3), VersionState::kDisabled);
}

TEST(DecodeTenantKey, ACopiedDestructionRequestHasNoEffect) {
  const Json object = Good();
  EXPECT_TRUE(Read(With(object, "/spec/destroy/uid", object["metadata"]["uid"])).IsDisabled());
  EXPECT_FALSE(Read(With(object, "/spec/destroy/uid", "of-the-original")).IsDisabled());
}

TEST(DecodeTenantKey, CancellingASecondRequestDoesNotEnableADestroyedKey) {
  const Json cancelled = With(Good(), "/status/destruction/phase", "Scheduled");
  EXPECT_FALSE(Read(cancelled).IsDisabled());
  EXPECT_TRUE(Read(With(cancelled, "/status/destruction/destroyedAt", "2026-12-01T00:00:00Z")).IsDestroyed());
}

TEST(DecodeTenantKey, ARefusalSaysFieldAndFix) {
  const std::pair<Json, std::string> kCases[] = {
      {Without(Good(), "/spec"), "spec: is missing: give an object"},
      {Without(Good(), "/spec/operations"), "spec.operations: is missing: give at least 1, each one of encrypt"},
      {With(Good(), "/spec/operations", Json::array()), "spec.operations: has 0 elements"},
      {With(Good(), "/spec/operations/0", "wrap"), "spec.operations[0]: \"wrap\" is not one of encrypt, decrypt"},
      {With(Good(), "/spec/operations/0", "decrypt"), "spec.operations[1]: \"decrypt\" is listed twice"},
      {With(Good(), "/spec/operations/0", "sign"),
       "spec.operations: an aes256-gcm key cannot sign: use encrypt, decrypt and rotate, or create "
       "another TenantKey with algorithm ecdsa-p256"},
      {With(Good(), "/spec/algorithm", "ecdsa-p256"),
       "spec.operations: an ecdsa-p256 key cannot encrypt: use sign, verify and rotate"},
      {With(Good(), "/spec/algorithm", "rsa"), "spec.algorithm: \"rsa\" is not one of aes256-gcm, ecdsa-p256"},
      {With(Good(), "/spec/region", "France"), "spec.region: \"France\" is not a region's name"},
      {With(Good(), "/spec/allow", Json(std::vector<int>(101))), "spec.allow: has 101 elements: give 0 to 100"},
      {With(Good(), "/spec/allow/0", Json::object()), "spec.allow[0]: give exactly one of workload and serviceAccount"},
      {With(Good(), "/spec/allow/0/serviceAccount", "web"), "spec.allow[0]: give exactly one of workload and"},
      {With(Good(), "/spec/allow/0/workload", "Web"), "spec.allow[0].workload: \"Web\" is not a TenantWorkload's name"},
      {With(Good(), "/spec/allow/1/serviceAccount", "*"), "spec.allow[1].serviceAccount: \"*\" is not a ServiceAcc"},
      {With(Good(), "/metadata/name", std::string(64, 'a')), "metadata.name: has 64 characters"},
  };
  for (const auto& [object, expected] : kCases) {
    const TenantKey key = Read(object);
    EXPECT_TRUE(key.invalid.starts_with(expected)) << key.invalid;
    EXPECT_FALSE(key.Usable());
  }
}

TEST(DecodeTenantKey, UnreadableMetadataIsAnError) {
  const auto key = Decoded(Without(Good(), "/metadata/uid"), DecodeTenantKey);
  ASSERT_FALSE(key);
  EXPECT_EQ(key.error().kind, ErrorKind::kInvalid);
  EXPECT_TRUE(key.error().message.starts_with("decode TenantKey: "));
}

}  // namespace
}  // namespace rempart::api::tenant_key_test
