// CheckToken passes an HSM only if the service would work on it, and leaves it as it was.
#include "src/pkcs11/check_token.h"

#include <gmock/gmock.h>

#include <map>
#include <string>

#include "tests/unit/pkcs11/limited_hsm.h"

namespace rempart::pkcs11::check_token_test {
namespace {

using test::Works;
using testing::ElementsAre;
using testing::HasSubstr;

class CheckTokenTest : public test::LimitedHsm {
 protected:
  bool Check(const std::string& limits, const crypto::Secret& pin = SoftHsm::pin()) {
    token_.reset();
    Limit(limits);
    failures_.clear();
    return CheckToken(options_, pin, {KeyType::kHmac}, clock_, [this](const Finding& finding) {
      findings_[finding.subject] = finding;
      if (finding.verdict == Verdict::kFails) failures_ += finding.subject + ": " + finding.detail + "\n";
    });
  }

  std::map<std::string, Finding> findings_;
  std::string failures_;
};

TEST_F(CheckTokenTest, PassesAnHsmWithLimitsAndLeavesNothing) {
  for (const char* limits : {"", "no-session-keys", "max-label 127\nmax-sessions 10\nno-secret-id"}) {
    EXPECT_TRUE(Check(limits)) << failures_;
    EXPECT_EQ(Objects(), 0) << limits;
  }
  EXPECT_THAT(findings_["labels"].detail, HasSubstr("short form"));
  EXPECT_THAT(findings_["sessions"].detail, HasSubstr("allows 10"));
}

TEST_F(CheckTokenTest, FailsAnHsmOnWhichTheServiceWouldFail) {
  for (const auto& [limits, words] : std::map<std::string, std::string>{
           {"fail 0x54 C_SetAttributeValue", "rename a key"},
           {"fail 0 C_SetAttributeValue", "did not store the label"},
           {"fail 0x70 C_EncryptInit", "CKR_MECHANISM_INVALID"},
           {"ignore-aad", "associated data"},
           {"max-label 64", "Rempart needs 127"},
           {"truncate-label 64", "truncates labels to 64"},
           {"max-objects 2", "the HSM is full"},
           {"max-label 127\nmax-objects 4", "the HSM is full"},
           {"hidden-max-sessions 1", "CKR_SESSION_COUNT"},
           {"token-flags 0x80000", "must be changed"},
           {"token-flags 0x40000", "is locked"},
           {"cut", "CKR_DEVICE_REMOVED"},
       }) {
    EXPECT_FALSE(Check(limits)) << limits;
    EXPECT_THAT(failures_, HasSubstr(words));
    EXPECT_EQ(Objects(), 0) << limits;
  }
}

TEST_F(CheckTokenTest, SaysThatKeysAreLeftAndRemovesThemNextTime) {
  EXPECT_FALSE(Check("max-label 127\nfail 0 C_DestroyObject"));
  EXPECT_THAT(findings_["clean-up"].detail, HasSubstr("may be left"));
  EXPECT_GT(Objects(), 0);
  Limit("max-label 127");
  ASSERT_TRUE(Works(Open()));
  ASSERT_TRUE(Works(token_->Make("rempart/key", KeyType::kAes256)));
  ASSERT_TRUE(Works(token_->Stage("rempart-staged/of-the-service", KeyType::kAes256)));
  EXPECT_TRUE(Check("max-label 127")) << failures_;
  ASSERT_TRUE(Works(Open()));
  EXPECT_THAT(token_->List("").value(), ElementsAre("rempart-staged/of-the-service", "rempart/key"));
  EXPECT_EQ(Objects(), 2);
}

TEST_F(CheckTokenTest, NamesTheIvSourceToSet) {
  EXPECT_FALSE(Check("iv-at-end"));
  EXPECT_EQ(findings_["login"].setting, "--hsm-iv=theirs-at-end");
  EXPECT_FALSE(Check("iv-in-place"));
  EXPECT_EQ(findings_["login"].setting, "--hsm-iv=theirs-in-place");
  options_.iv = IvSource::kTheirsInPlace;
  EXPECT_TRUE(Check("iv-in-place")) << failures_;
}

TEST_F(CheckTokenTest, NamesTheDeadlineToSet) {
  options_.deadline = std::chrono::milliseconds(0);
  EXPECT_FALSE(Check(""));
  EXPECT_THAT(findings_["speed"].setting, HasSubstr("--hsm-deadline="));
}

TEST_F(CheckTokenTest, SendsAWrongPinOnceAndNeverAsTheLastTry) {
  EXPECT_FALSE(Check("token-flags 0x20000", crypto::Secret("4321")));
  EXPECT_EQ(Calls("C_Login"), 0);
  EXPECT_FALSE(Check("", crypto::Secret("4321")));
  EXPECT_THAT(failures_, HasSubstr("refused the PIN"));
  EXPECT_EQ(Calls("C_Login"), 1);
}

}  // namespace
}  // namespace rempart::pkcs11::check_token_test
