// A Token's behaviour while its HSM is unavailable, hangs or refuses the PIN.
#include <gmock/gmock.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "src/pkcs11/module.h"
#include "src/pkcs11/objects.h"
#include "src/pkcs11/token.h"
#include "tests/support/soft_hsm.h"
#include "tests/unit/pkcs11/limited_hsm.h"

namespace rempart::pkcs11::fault_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Contains;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class FaultTest : public testing::Test {
 protected:
  void SetUp() override {
    options_ = hsm_.faulty_options();
    options_.deadline = milliseconds(300);
    options_.pin_refused = [this](const Error&) { ++refusals_; };
  }
  void TearDown() override {
    hsm_.Fail("");
    token_.reset();
    EXPECT_THAT(hsm_.calls(), Not(Contains(StartsWith("misuse"))));
  }

  Status Open() {
    token_.reset();
    auto opened = OpenToken(options_, SoftHsm::pin(), clock_);
    if (!opened) return Fail(opened.error());
    token_ = *std::move(opened);
    return {};
  }
  void OpenWithKey() {
    const milliseconds deadline = std::exchange(options_.deadline, seconds(60));  // a busy machine is no fault
    ASSERT_TRUE(Open());
    ASSERT_TRUE(token_->Make("key", KeyType::kAes256));
    if (deadline == options_.deadline) return;
    options_.deadline = deadline;
    ASSERT_TRUE(Open());
    Eventually();
  }

  Result<std::string> Encrypt() { return token_->Encrypt("key", "text", ""); }
  // Waits until the token works again, without a restart.
  void Eventually() {
    const MonoTime end = clock_.Mono() + seconds(60);
    auto sealed = Encrypt();
    while (!sealed && clock_.Mono() < end) {
      ASSERT_EQ(sealed.error().kind, ErrorKind::kTransient) << sealed.error().ToString();
      std::this_thread::sleep_for(milliseconds(5));  // there is no event to wait for
      sealed = Encrypt();
    }
    ASSERT_TRUE(sealed) << sealed.error().ToString();
  }
  // Blocks until `function` hangs for the n-th time.
  void AwaitHanging(const std::string& function, long n = 1) const {
    while (std::ranges::count(hsm_.calls(), function + " hangs") < n) std::this_thread::yield();
  }
  long Logins() const { return std::ranges::count(hsm_.calls(), "C_Login"); }

  SoftHsm hsm_;
  test::ForwardClock clock_;
  TokenOptions options_;
  std::atomic<int> refusals_ = 0;
  std::unique_ptr<Token> token_;
};

TEST_F(FaultTest, AWrongPinIsTriedOnce) {
  options_.deadline = seconds(60);
  const auto opened = OpenToken(options_, crypto::Secret("4321"), clock_);
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().kind, ErrorKind::kDenied);
  EXPECT_EQ(opened.error().reason, kPinRefused);
  EXPECT_THAT(opened.error().message, Not(HasSubstr("4321")));
  EXPECT_EQ(Logins(), 1);
  EXPECT_EQ(refusals_, 1);
}

TEST_F(FaultTest, APinThatIsRefusedLaterIsNotTriedAgain) {
  options_.deadline = seconds(60);
  OpenWithKey();
  const long before = Logins();
  hsm_.Fail("refuse-pin\nfail 0xb3 C_EncryptInit");  // the session was closed, and the PIN has been changed
  EXPECT_EQ(Encrypt().error().reason, kPinRefused);
  hsm_.Fail("");
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Encrypt().error().kind, ErrorKind::kDenied);
  EXPECT_EQ(token_->Probe().error().reason, kPinRefused);
  EXPECT_EQ(Logins(), before + 1);
  EXPECT_EQ(refusals_, 1);
}

TEST_F(FaultTest, AHangingModuleHoldsNoCaller) {
  options_.threads = 3;
  OpenWithKey();
  hsm_.Fail("hang C_EncryptInit");
  std::vector<std::jthread> callers(8);
  for (std::jthread& caller : callers) {
    caller = std::jthread([&] {
      const MonoTime start = clock_.Mono();
      const auto sealed = Encrypt();
      ASSERT_FALSE(sealed);
      EXPECT_EQ(sealed.error().kind, ErrorKind::kTransient);
      EXPECT_LT(clock_.Mono() - start, options_.deadline + seconds(5));
    });
  }
  callers.clear();
  // All threads are held by now, so nobody waits any more.
  const MonoTime start = clock_.Mono();
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Encrypt().error().kind, ErrorKind::kTransient);
  EXPECT_LT(clock_.Mono() - start, 100 * options_.deadline / 2);
  hsm_.Fail("");
  Eventually();
}

// Some HSMs list keys slowly. The longer timeout of List does not apply to other calls.
TEST_F(FaultTest, AListHasATimeOfItsOwn) {
  OpenWithKey();
  options_.list_deadline = seconds(600);
  ASSERT_TRUE(Open());
  Eventually();
  hsm_.Fail("hang C_FindObjectsInit");
  Result<std::vector<std::string>> listed;
  std::jthread lister([&] { listed = token_->List("k"); });
  AwaitHanging("C_FindObjectsInit");
  clock_.forward = seconds(60);
  EXPECT_EQ(token_->Has("other").error().kind, ErrorKind::kTransient);
  hsm_.Fail("");
  lister.join();
  ASSERT_TRUE(listed) << listed.error().ToString();
  EXPECT_EQ(*listed, std::vector<std::string>{"key"});
}

// While a call hangs, the module cannot be reinitialized, so this process cannot reconnect.
TEST_F(FaultTest, ReportsAHangingCallAndALostLogin) {
  OpenWithKey();
  EXPECT_EQ(token_->Stuck(), Duration(0));
  hsm_.Fail("hang C_EncryptInit");
  std::jthread hanging([&] { EXPECT_FALSE(Encrypt()); });
  AwaitHanging("C_EncryptInit");
  EXPECT_EQ(token_->Stuck(), Duration(0)) << "others get through";
  hsm_.Fail("hang C_EncryptInit\nfail 0x32 C_GenerateRandom");
  EXPECT_FALSE(token_->RandomBytes(1));
  clock_.forward = seconds(300);
  EXPECT_GE(token_->Stuck(), seconds(300));
  EXPECT_FALSE(token_->RandomBytes(1));
  EXPECT_GE(token_->Stuck(), seconds(300)) << "trying changes nothing";
  hsm_.Fail("");
  hanging.join();
  Eventually();
  EXPECT_EQ(token_->Stuck(), Duration(0));
}

TEST_F(FaultTest, AModuleMayHangFromTheStart) {
  hsm_.Fail("hang C_Initialize");
  ASSERT_TRUE(Open());
  EXPECT_EQ(token_->Probe().error().kind, ErrorKind::kTransient);
  hsm_.Fail("");
  while (!token_->Has("key")) std::this_thread::sleep_for(milliseconds(5));
}

TEST_F(FaultTest, WhoMayHangIsLeftAloneInside) {
  OpenWithKey();
  hsm_.Fail("hang C_EncryptInit");
  std::latch gone(1);
  std::jthread hanging([&] {
    const MayHang here;
    EXPECT_TRUE(Encrypt());
    gone.count_down();
  });
  std::this_thread::sleep_for(milliseconds(200));  // longer than a usual call: the others need not try it themselves
  {
    const MayHang here;
    EXPECT_EQ(Encrypt().error().kind, ErrorKind::kTransient);
  }
  EXPECT_FALSE(gone.try_wait());
  hsm_.Fail("");
  gone.wait();
  Eventually();
}

// C_Finalize and C_Initialize come while nobody is inside: see TearDown.
TEST_F(FaultTest, ARemovedHsmComesBackForAllThreads) {
  OpenWithKey();
  for (const bool may_hang : {false, true}) {
    std::atomic<bool> over = false;
    std::atomic<int> worked = 0, failed = 0;
    std::vector<std::jthread> callers(6);
    for (std::jthread& caller : callers) {
      caller = std::jthread([&] {
        const auto here = may_hang ? std::make_unique<MayHang>() : nullptr;
        while (!over) {
          const auto sealed = Encrypt();
          ++(sealed ? worked : failed);
          if (sealed) continue;
          EXPECT_EQ(sealed.error().kind, ErrorKind::kTransient) << sealed.error().ToString();
        }
      });
    }
    for (int round = 0; round < 3; ++round) {
      for (const int before = failed; failed == before;) hsm_.Fail("cut");
      hsm_.Fail("");
      for (const int before = worked; worked < before + 10;) std::this_thread::yield();
    }
    over = true;
  }
}

TEST_F(FaultTest, ReconnectsWithinTheCall) {
  options_.deadline = seconds(60);
  OpenWithKey();
  hsm_.Fail("cut");
  CK_ULONG count = 0;
  EXPECT_EQ(LoadModule(options_.module).value()->C_GetSlotList(CK_TRUE, nullptr, &count), CKR_DEVICE_REMOVED);
  hsm_.Fail("");
  EXPECT_TRUE(Encrypt());
}

TEST_F(FaultTest, ABrokenHsmIsNoWrongCiphertext) {
  OpenWithKey();
  const std::string sealed = Encrypt().value();
  hsm_.Fail("fail 0x5 C_Decrypt");  // SoftHSM's code for a wrong ciphertext
  EXPECT_EQ(token_->Decrypt("key", sealed, "").error().kind, ErrorKind::kTransient);
  hsm_.Fail("");
  Eventually();
  hsm_.Fail("fail 0x40 C_Decrypt");  // other modules' code
  EXPECT_EQ(token_->Decrypt("key", sealed, "").error().kind, ErrorKind::kInvalid);
}

TEST_F(FaultTest, ACiphertextDoesNotDependOnTheIvSource) {
  options_.deadline = seconds(60);
  OpenWithKey();
  std::vector<std::string> sealed = {Encrypt().value()};
  for (const auto& [fault, source] :
       {std::pair("iv-in-place", IvSource::kTheirsInPlace), std::pair("iv-at-end", IvSource::kTheirsAtEnd)}) {
    hsm_.Fail(fault);
    options_.iv = source;
    ASSERT_TRUE(Open()) << fault;
    sealed.push_back(Encrypt().value());
    for (const std::string& each : sealed) {
      EXPECT_EQ(each.size(), 12 + 4 + 16);
      EXPECT_EQ(token_->Decrypt("key", each, "").value(), "text") << fault;
    }
  }
}

TEST_F(FaultTest, AnHsmThatDoesNotDoWhatItMustIsRefused) {
  options_.deadline = seconds(60);
  const auto why = [&](const std::string& fault, IvSource source) {
    hsm_.Fail(fault);
    options_.iv = source;
    const auto opened = Open();
    return opened ? "opened" : opened.error().ToString();
  };
  EXPECT_THAT(why("iv-at-end 16", IvSource::kTheirsAtEnd), HasSubstr("firmware 7.9.3"));
  EXPECT_THAT(why("iv-at-end", IvSource::kOurs), HasSubstr("CKR_MECHANISM_PARAM_INVALID"));
  EXPECT_THAT(why("", IvSource::kTheirsInPlace), HasSubstr("generated no IV"));
  EXPECT_THAT(why("fail 0x70 C_SignInit", IvSource::kOurs), HasSubstr("CKR_MECHANISM_INVALID"));
  options_.module = "/nowhere.so";
  EXPECT_THAT(why("", IvSource::kOurs), HasSubstr("/nowhere.so"));
}

TEST_F(FaultTest, AKeyThatWasDestroyedElsewhereIsUsedNoMore) {
  options_.deadline = seconds(60);
  OpenWithKey();
  ASSERT_TRUE(token_->Make("other", KeyType::kAes256));
  ASSERT_TRUE(Encrypt());
  {
    Session session{LoadModule(options_.module).value()};
    CK_SLOT_ID slots[4];
    CK_ULONG count = 4;
    ASSERT_EQ(session.module->C_GetSlotList(CK_TRUE, slots, &count), CKR_OK);
    ASSERT_EQ(
        session.module->C_OpenSession(slots[0], CKF_SERIAL_SESSION | CKF_RW_SESSION, nullptr, nullptr, &session.handle),
        CKR_OK);
    Template key;
    key.Add(CKA_TOKEN, true).Add(CKA_LABEL, std::string("key"));
    ASSERT_EQ(session.module->C_DestroyObject(session.handle, FindObjects(session, key, 1).value().at(0)), CKR_OK);
  }
  clock_.forward = seconds(11);
  EXPECT_EQ(Encrypt().error().kind, ErrorKind::kNotFound);
  EXPECT_TRUE(token_->Encrypt("other", "text", ""));
}

TEST_F(FaultTest, AProbeFindsThatTheTokenHasGone) {
  options_.deadline = seconds(60);
  OpenWithKey();
  EXPECT_TRUE(Encrypt());
  EXPECT_TRUE(token_->Probe());
  const std::string tokens = hsm_.folder() + "/tokens";
  std::filesystem::rename(tokens, tokens + "-away");
  EXPECT_EQ(token_->Probe().error().kind, ErrorKind::kTransient);
  EXPECT_EQ(Encrypt().error().kind, ErrorKind::kTransient);
  std::filesystem::remove_all(tokens);  // SoftHSM may have made an empty one
  std::filesystem::rename(tokens + "-away", tokens);
  Eventually();
}

TEST_F(FaultTest, AHangingCallDoesNotKeepTheTokenFromEnding) {
  OpenWithKey();
  hsm_.Fail("hang C_EncryptInit");
  EXPECT_FALSE(Encrypt());
  const MonoTime start = clock_.Mono();
  token_.reset();
  EXPECT_LT(clock_.Mono() - start, options_.deadline + seconds(5));
  EXPECT_EQ(Open().error().kind, ErrorKind::kConflict);
  hsm_.Fail("");
  // The abandoned thread finalizes the module when its call returns.
  options_.deadline = seconds(60);
  while (!Open()) std::this_thread::sleep_for(milliseconds(5));
  EXPECT_TRUE(Encrypt());
}

}  // namespace
}  // namespace rempart::pkcs11::fault_test
