// A Token on HSMs with the limits that vendors document.
#include <gmock/gmock.h>

#include <array>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "src/pkcs11/key_trial.h"
#include "src/pkcs11/module.h"
#include "src/pkcs11/objects.h"
#include "src/pkcs11/short_labels.h"
#include "tests/unit/pkcs11/limited_hsm.h"

namespace rempart::pkcs11::limits_test {
namespace {

using std::chrono::seconds;
using test::Works;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Longer than any that the CRDs allow.
std::string TenantLabel(const std::string& algorithm, int version) {
  return "rempart/" + std::string(63, 'r') + "/" + std::string(63, 'n') + "/" + std::string(253, 'k') +
         "/3f1c6a52-0f3e-4a77-9d55-7f0e8a1b2c3d/" + algorithm + "/" + std::to_string(version) + "/1766073600";
}

class LifeCycle : public test::LimitedHsm, public testing::WithParamInterface<const char*> {};

TEST_P(LifeCycle, CreatesUsesRotatesRestartsAndDestroys) {
  Limit(GetParam());
  ASSERT_TRUE(Works(Open()));
  struct Version {
    KeyType type;
    std::string proof;
  };
  std::map<std::string, Version> versions{
      {TenantLabel("aes256-gcm", 1), {KeyType::kAes256}}, {TenantLabel("aes256-gcm", 2), {KeyType::kAes256}},
      {TenantLabel("ecdsa-p256", 1), {KeyType::kEcP256}}, {TenantLabel("ecdsa-p256", 2), {KeyType::kEcP256}},
      {TenantLabel("hmac", 1), {KeyType::kHmac}},         {TenantLabel("rsa-2048", 1), {KeyType::kRsa2048}}};
  if (std::string_view(GetParam()).contains("sessions 2")) versions.erase(TenantLabel("rsa-2048", 1));  // needs 3
  std::vector<std::string> labels;
  for (auto& [label, version] : versions) {
    ASSERT_TRUE(Works(token_->Stage("rempart-staged/1", version.type)));
    ASSERT_TRUE(Works(token_->Rename("rempart-staged/1", label)));
    ASSERT_TRUE(Works(TryOutKey(*token_, label, version.type, version.proof)));
    labels.push_back(label);
  }
  ASSERT_TRUE(Works(Open()));
  for (auto& [label, version] : versions) EXPECT_TRUE(Works(TryOutKey(*token_, label, version.type, version.proof)));
  EXPECT_EQ(token_->List("rempart/").value(), labels);
  EXPECT_EQ(token_->Make(labels[0], KeyType::kAes256).error().kind, ErrorKind::kConflict);
  EXPECT_TRUE(Works(token_->Probe()));
  while (!labels.empty()) {
    ASSERT_TRUE(Works(token_->Destroy(labels.back())));
    EXPECT_FALSE(token_->Has(labels.back()).value());
    labels.pop_back();
    ASSERT_TRUE(Works(Open()));
    EXPECT_EQ(token_->List("rempart/").value(), labels);
  }
  token_.reset();
  EXPECT_EQ(Objects(), 0);
}

INSTANTIATE_TEST_SUITE_P(Limits, LifeCycle,
                         testing::Values("", "max-label 127", "max-label 255 0x6", "truncate-label 127",
                                         "max-objects 10", "max-sessions 2", "hidden-max-sessions 2", "max-find 64",
                                         "no-session-keys", "no-secret-id",
                                         "max-label 127\nmax-objects 15\nhidden-max-sessions 2\nno-secret-id"));

class ReusedHandles : public test::LimitedHsm {
 protected:
  // To the Token, this is as if another replica had destroyed the object, and a new one had got its handle.
  void Replace(const std::string& label, CK_OBJECT_CLASS kind, const std::string& other) const {
    Session s{LoadModule(options_.module).value()};
    std::array<CK_SLOT_ID, 4> slots{};
    CK_ULONG count = slots.size();
    ASSERT_EQ(s.module->C_GetSlotList(CK_TRUE, slots.data(), &count), CKR_OK);
    ASSERT_EQ(s.module->C_OpenSession(slots[0], CKF_SERIAL_SESSION | CKF_RW_SESSION, nullptr, nullptr, &s.handle),
              CKR_OK);
    Template wanted, change;
    wanted.Add(CKA_LABEL, label).Add(CKA_CLASS, kind);
    change.Add(CKA_LABEL, other).Add(CKA_ID, other);
    const CK_OBJECT_HANDLE object = FindObjects(s, wanted, 1).value().at(0);
    EXPECT_EQ(s.module->C_SetAttributeValue(s.handle, object, change.data(), change.size()), CKR_OK);
    s.module->C_CloseSession(s.handle);
  }
};

TEST_F(ReusedHandles, TheSelfTestDestroysNoOtherKey) {
  Limit("no-session-keys");
  ASSERT_TRUE(Works(Open()));
  Replace("rempart-self-test", CKO_SECRET_KEY, "rempart/tenant");
  ASSERT_TRUE(Works(Open()));
  EXPECT_THAT(token_->List("").value(), ElementsAre("rempart/tenant"));
}

TEST_F(ReusedHandles, TheSelfTestKeyOfAnotherProcessStays) {
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("rempart-self-test", KeyType::kAes256)));
  Limit("no-session-keys");
  ASSERT_TRUE(Works(Open()));
  token_.reset();
  EXPECT_EQ(Objects(), 1);
}

TEST_F(ReusedHandles, ALabelStopsUsingAnotherKey) {
  Limit("");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("mine", KeyType::kAes256)));
  ASSERT_TRUE(Works(token_->Encrypt("mine", "text", "")));
  Replace("mine", CKO_SECRET_KEY, "theirs");
  clock_.Advance(seconds(11));
  const auto sealed = token_->Encrypt("mine", "text", "");
  ASSERT_FALSE(sealed);
  EXPECT_EQ(sealed.error().kind, ErrorKind::kNotFound);
}

TEST_F(ReusedHandles, DestroySparesThePublicKeyOfAnotherPair) {
  Limit("");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("mine", KeyType::kEcP256)));
  Replace("mine", CKO_PUBLIC_KEY, "theirs");
  (void)token_->Destroy("mine");  // half a pair counts as not found
  EXPECT_FALSE(token_->Has("mine").value());
  EXPECT_EQ(Objects(), 1);
}

using FullHsm = test::LimitedHsm;

TEST_F(FullHsm, ServesItsKeysAfterARestartWithNoRoomAtAll) {
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("rempart/aes", KeyType::kAes256)));
  ASSERT_TRUE(Works(token_->Make("rempart-ledger/a", KeyType::kEcP256)));
  const std::string sealed = token_->Encrypt("rempart/aes", "text", "").value();
  // Also without CKF_HW_SLOT, where copies are tried, and with a vendor's own return value.
  for (const char* limit : {"max-objects 3", "max-objects 4\nhardware", "max-objects 3 0x80000004\nhardware"}) {
    hsm_.Fail(limit);
    ASSERT_TRUE(Works(Open())) << limit;
    EXPECT_TRUE(Works(token_->Probe()));
    const long logins = Calls("C_Login");
    EXPECT_EQ(token_->Make("rempart/more", KeyType::kAes256).error().kind, ErrorKind::kTransient);
    EXPECT_EQ(token_->Decrypt("rempart/aes", sealed, "").value(), "text");
    EXPECT_EQ(token_->Decrypt("rempart/aes", sealed, "other").error().kind, ErrorKind::kInvalid);
    EXPECT_TRUE(Works(token_->Sign("rempart-ledger/a", std::string(32, 'd'))));
    EXPECT_EQ(Calls("C_Login"), logins);
  }
}

TEST_F(FullHsm, StillRunsTheSelfTest) {
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("rempart/aes", KeyType::kAes256)));
  Limit("max-objects 1");
  options_.iv = IvSource::kTheirsInPlace;
  EXPECT_THAT(Open().error().message, HasSubstr("generated no IV"));
}

TEST_F(FullHsm, NeverUsesTheKeyOfAnotherApplication) {
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("payroll", KeyType::kAes256)));
  Limit("max-objects 1");
  EXPECT_THAT(Open().error().message, HasSubstr("the HSM is full"));
}

TEST_F(FullHsm, WarnsUntilThereIsRoom) {
  Limit("max-objects 5");
  ASSERT_TRUE(Works(Open()));
  EXPECT_EQ(token_->Warning(), "");
  for (const char* label : {"rempart/a", "rempart/b"}) ASSERT_TRUE(Works(token_->Make(label, KeyType::kEcP256)));
  for (const KeyType type : {KeyType::kAes256, KeyType::kEcP256, KeyType::kHmac, KeyType::kRsa2048}) {
    const Error error = token_->Stage("more", type).error();
    EXPECT_EQ(error.reason, kHsmFull);
    EXPECT_THAT(error.message, HasSubstr("the HSM is full"));
  }
  EXPECT_TRUE(Works(token_->Probe()));
  EXPECT_THAT(token_->Warning(), HasSubstr("the HSM is full"));
  ASSERT_TRUE(Works(Open()));
  EXPECT_THAT(token_->Warning(), HasSubstr("the HSM is full")) << "before anybody asks for a key";
  ASSERT_TRUE(Works(token_->Destroy("rempart/b")));
  clock_.Advance(seconds(11));
  EXPECT_TRUE(Works(token_->Probe()));
  EXPECT_EQ(token_->Warning(), "");
  EXPECT_EQ(Objects(), 2);
}

TEST_F(FullHsm, WarnsWhileOnlySmallerKeysFit) {
  const auto warning_after = [this](Duration time) {
    clock_.Advance(time);
    EXPECT_TRUE(Works(token_->Probe()));
    return token_->Warning();
  };
  Limit("max-label 127\nmax-objects 3");
  ASSERT_TRUE(Works(Open()));
  ASSERT_FALSE(token_->Make(TenantLabel("aes", 1), KeyType::kAes256));
  Limit("max-label 127");
  EXPECT_THAT(warning_after(seconds(11)), HasSubstr("the HSM is full"));
  ASSERT_TRUE(Works(token_->Make(TenantLabel("aes", 1), KeyType::kAes256)));
  EXPECT_EQ(warning_after(seconds(11)), "");

  Limit("max-objects 1");
  ASSERT_FALSE(token_->Stage("rsa", KeyType::kRsa2048));
  Limit("");
  EXPECT_THAT(warning_after(seconds(11)), HasSubstr("the HSM is full"));
  EXPECT_EQ(warning_after(seconds(3600)), "");
}

using LongLabels = test::LimitedHsm;

TEST(ShortForm, FitsAndExpandsForEverySize) {
  for (std::size_t size = 128; size <= 512; ++size) {
    for (const std::string& tail : {std::string(), std::string("/a/b/c"), "/a/b/" + std::string(90, 'c')}) {
      const std::string label = std::string(size - tail.size(), 'x') + tail;
      const ShortForm form = Shorten(label);
      LabelExpander expander;
      for (const std::string& part : form.parts) {
        EXPECT_EQ(expander.Expand(form.label), std::nullopt);
        EXPECT_LE(part.size(), 127U);
        expander.Add(part);
      }
      EXPECT_LE(form.label.size(), 127U);
      EXPECT_EQ(expander.Expand(form.label), label);
    }
  }
}

// HSMs store this form.
TEST(ShortForm, DoesNotChange) {
  const ShortForm form = Shorten(std::string(120, 'x') + "/hmac/1/1766073600");
  EXPECT_EQ(form.label, "rempart~36443772ad5eab1a86e08a24/hmac/1/1766073600");
  EXPECT_THAT(form.parts, ElementsAre("rempart~36443772ad5eab1a86e08a24=0/" + std::string(92, 'x'),
                                      "rempart~36443772ad5eab1a86e08a24=1/" + std::string(28, 'x') + "/"));
}

TEST_F(LongLabels, AreStoredAsTheyAreWhereTheHsmTakesThem) {
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make(TenantLabel("aes", 1), KeyType::kAes256)));
  EXPECT_EQ(Objects(), 1);
  EXPECT_FALSE(token_->Limits().short_labels);
  hsm_.Fail("fail 0x30 C_SetAttributeValue");
  EXPECT_FALSE(token_->Make(TenantLabel("aes", 2), KeyType::kAes256));
  EXPECT_FALSE(token_->Limits().short_labels) << "a broken connection is no limit";
}

TEST_F(LongLabels, SurviveTwoGeneralErrors) {
  Limit("flaky-label 2");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make(TenantLabel("ec", 1), KeyType::kEcP256)));
  EXPECT_FALSE(token_->Limits().short_labels);
  EXPECT_TRUE(Works(token_->Destroy(TenantLabel("ec", 1))));
  EXPECT_EQ(Objects(), 0);
}

TEST_F(LongLabels, OfBothFormsWorkSideBySide) {
  const std::string first = TenantLabel("aes", 1), second = TenantLabel("aes", 2);
  Limit("max-label 127");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make(first, KeyType::kAes256)));
  EXPECT_TRUE(token_->Limits().short_labels);
  const std::string sealed = token_->Encrypt(first, "text", "").value();
  Limit("");  // new firmware
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make(second, KeyType::kAes256)));
  EXPECT_THAT(token_->List("").value(), ElementsAre(first, second));
  EXPECT_EQ(token_->Decrypt(first, sealed, "").value(), "text");
  for (const std::string& label : {first, second}) EXPECT_TRUE(Works(token_->Destroy(label)));
  EXPECT_EQ(Objects(), 0);
}

TEST_F(LongLabels, AnAnchorIsRenamedOnAFullHsm) {
  const auto anchor = [](const std::string& sequence, const std::string& state) {
    return "rempart-anchor/kms." + std::string(64, 'n') + "/0/" + sequence + state + std::string(64, 'a');
  };
  const std::string first = anchor("1", "/open/1:"), later = anchor("123456789", "/closed/123456789012:");
  Limit("max-label 127");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Stage(first, KeyType::kAes256)));
  Limit("max-label 127\nmax-objects 1");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Rename(first, later)));
  EXPECT_THAT(token_->List("rempart-anchor/").value(), ElementsAre(later));
}

// Each limit stops the rename after another part, as a crash would.
TEST_F(LongLabels, AnInterruptedRenameKeepsTheKeyAndIsCompletedByAnotherProcess) {
  const std::string label = TenantLabel("ec", 1);
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Stage("rempart-staged/1", KeyType::kEcP256)));
  const std::string public_key = token_->PublicKey("rempart-staged/1").value();
  for (int room = 3; room < 8; ++room) {
    Limit("truncate-label 127\nmax-objects " + std::to_string(room));
    ASSERT_TRUE(Works(Open()));
    EXPECT_EQ(token_->Rename("rempart-staged/1", label).error().reason, kHsmFull);
    EXPECT_THAT(token_->List("").value(), ElementsAre("rempart-staged/1"));
  }
  Limit("truncate-label 127\nmax-objects 8");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Rename("rempart-staged/1", label)));
  EXPECT_THAT(token_->List("").value(), ElementsAre(label));
  EXPECT_EQ(token_->PublicKey(label).value(), public_key);
}

TEST_F(LongLabels, AFailedMakeLeavesNoStagedKey) {
  Limit("max-label 127\nmax-objects 3");
  ASSERT_TRUE(Works(Open()));
  EXPECT_EQ(token_->Make(TenantLabel("aes", 1), KeyType::kAes256).error().reason, kHsmFull);
  EXPECT_THAT(token_->List("").value(), IsEmpty());
}

class Sessions : public test::LimitedHsm {
 protected:
  // Errors close a session, so half of the calls have a wrong ciphertext.
  void RunLoad() {
    ASSERT_TRUE(Works(Open()));
    ASSERT_TRUE(Works(token_->Make("key", KeyType::kAes256)));
    std::vector<std::jthread> callers;
    for (int i = 0; i < 16; ++i) {
      callers.emplace_back([this, i] {
        const auto here = i % 2 == 0 ? std::make_unique<MayHang>() : nullptr;
        for (int call = 0; call < 20; ++call) {
          const auto sealed = token_->Encrypt("key", "text", "");
          ASSERT_TRUE(Works(sealed));
          EXPECT_EQ(token_->Decrypt("key", *sealed, "other").error().kind, ErrorKind::kInvalid);
        }
      });
    }
  }
};

TEST_F(Sessions, StayWithinTheLimitThatTheTokenNames) {
  Limit("max-sessions 3");
  RunLoad();
  EXPECT_EQ(token_->Limits().sessions, 3);
  EXPECT_EQ(Calls("CKR_SESSION_COUNT"), 0);
}

TEST_F(Sessions, StayWithinTheSetting) {
  Limit("hidden-max-sessions 3");
  options_.sessions = 3;
  RunLoad();
  EXPECT_EQ(Calls("CKR_SESSION_COUNT"), 0);
}

TEST_F(Sessions, ALimitThatIsNotNamedFailsNoCall) {
  Limit("hidden-max-sessions 2");
  RunLoad();
  EXPECT_EQ(Calls("C_Login"), 1);
}

TEST_F(Sessions, ACallWaitsForASessionAndMoreAreOpenedLater) {
  Limit("hidden-max-sessions 2");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("key", KeyType::kAes256)));
  const auto encrypt = [this] { EXPECT_TRUE(Works(token_->Encrypt("key", "text", ""))); };
  Limit("hidden-max-sessions 2\nhang C_EncryptInit");
  std::vector<std::jthread> callers;
  callers.emplace_back(encrypt);
  AwaitCalls("C_EncryptInit hangs", 1);
  callers.emplace_back([this] { EXPECT_TRUE(Works(token_->Make("other", KeyType::kAes256))); });
  AwaitCalls("CKR_SESSION_COUNT", 1);
  Limit("");
  callers.clear();
  EXPECT_EQ(token_->Limits().sessions, 2);
  clock_.Advance(seconds(11));
  encrypt();
  Limit("hang C_EncryptInit");
  for (int i = 0; i < 3; ++i) callers.emplace_back(encrypt);
  AwaitCalls("C_EncryptInit hangs", 4);
  Limit("");
}

TEST_F(Sessions, CallersThatNeverPauseDoNotStarveAnother) {
  Limit("max-sessions 2");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("key", KeyType::kAes256)));
  std::vector<std::jthread> busy;
  for (int i = 0; i < 16; ++i) {
    busy.emplace_back([this](const std::stop_token& stop) {
      const MayHang here;
      while (!stop.stop_requested()) EXPECT_TRUE(Works(token_->Encrypt("key", "busy", "")));
    });
  }
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(Works(token_->Encrypt("key", "quiet", "")));
}

TEST_F(Sessions, TheOnlyFreeOneGeneratesNoRsaKey) {
  for (const bool named : {true, false}) {
    Limit(named ? "max-sessions 2" : "");
    options_.sessions = named ? 0 : 2;
    ASSERT_TRUE(Works(Open()));
    const Status staged = token_->Stage("rsa", KeyType::kRsa2048);
    ASSERT_FALSE(staged);
    EXPECT_EQ(staged.error().reason, kUnsupported);
    EXPECT_THAT(staged.error().message, HasSubstr("--hsm-sessions"));
  }
}

TEST_F(Sessions, TooFewAreAnErrorThatNamesTheSetting) {
  Limit("hidden-max-sessions 1");
  ASSERT_TRUE(Works(Open()));
  EXPECT_THAT(token_->Probe().error().message, HasSubstr("--hsm-sessions"));
  Limit("");
  ASSERT_TRUE(Works(Open()));
  Limit("hidden-max-sessions 1");  // another process took the second
  EXPECT_THAT(token_->Probe().error().message, HasSubstr("CKR_SESSION_COUNT"));
}

class LockedUser : public test::LimitedHsm {
 protected:
  LockedUser() {
    options_.pin_refused = [this](const Error&) { ++refusals_; };
  }
  std::atomic<int> refusals_ = 0;
};

TEST_F(LockedUser, GetsNoPinUntilItIsUnlocked) {
  Limit("token-flags 0x40000");
  ASSERT_TRUE(Works(Open()));
  EXPECT_THAT(token_->Probe().error().message, HasSubstr("is locked"));
  EXPECT_EQ(Calls("C_Login"), 0);
  Limit("");
  clock_.Advance(seconds(3));
  EXPECT_TRUE(Works(token_->Probe()));
  EXPECT_EQ(token_->Warning(), "");
  EXPECT_EQ(refusals_, 0);
}

TEST_F(LockedUser, ThatOnlyALoginShowsIsTriedRarely) {
  Limit("fail 0xa4 C_Login");
  ASSERT_TRUE(Works(Open()));
  clock_.Advance(seconds(3));
  EXPECT_THAT(token_->Probe().error().message, HasSubstr("is locked"));
  EXPECT_EQ(Calls("C_Login"), 1);
  Limit("");
  clock_.Advance(seconds(30));
  EXPECT_TRUE(Works(token_->Probe()));
  EXPECT_EQ(refusals_, 0);
}

TEST_F(LockedUser, ThatOurPinLockedIsARefusal) {
  Limit("token-flags 0x20000\nfail 0xa4 C_Login");
  EXPECT_EQ(Open().error().reason, kPinRefused);
  EXPECT_EQ(refusals_, 1);
}

TEST_F(LockedUser, IsAWarningWhileTheLoginLasts) {
  ASSERT_TRUE(Works(Open()));
  for (const auto& [flags, words] : std::map<std::string, std::string>{{"0x10000", "got a wrong PIN"},
                                                                       {"0x20000", "one more wrong PIN"},
                                                                       {"0x40000", "is locked"},
                                                                       {"0x80000", "must be changed"}}) {
    for (const bool set : {true, false}) {
      Limit(set ? "token-flags " + flags : "");
      clock_.Advance(seconds(11));
      EXPECT_TRUE(Works(token_->Probe()));
      EXPECT_EQ(token_->Warning().empty(), !set);
      EXPECT_EQ(token_->Warning().contains(words), set);
    }
  }
}

}  // namespace
}  // namespace rempart::pkcs11::limits_test
