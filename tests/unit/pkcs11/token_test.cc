// Keys in SoftHSM, as the key service uses them.
#include "src/pkcs11/token.h"

#include <gmock/gmock.h>

#include <array>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "src/crypto/digest.h"
#include "src/crypto/public_key.h"
#include "src/pkcs11/module.h"
#include "src/pkcs11/objects.h"
#include "tests/support/soft_hsm.h"

namespace rempart::pkcs11::token_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class TokenTest : public testing::Test {
 protected:
  void Open() {
    token_.reset();  // one at a time in a process
    auto opened = OpenToken(hsm_.options(), SoftHsm::pin(), clock_);
    ASSERT_TRUE(opened) << opened.error().ToString();
    token_ = *std::move(opened);
  }
  void SetUp() override { Open(); }

  SoftHsm hsm_;
  SystemClock clock_;
  std::unique_ptr<Token> token_;
};

TEST_F(TokenTest, EncryptsAndDecrypts) {
  ASSERT_TRUE(token_->Make("payments/1", KeyType::kAes256));
  for (const std::string& text : {std::string(), std::string("a"), std::string(100'000, 'x')}) {
    for (const std::string associated : {"", "acme/payments"}) {
      const auto sealed = token_->Encrypt("payments/1", text, associated);
      ASSERT_TRUE(sealed) << sealed.error().ToString();
      EXPECT_EQ(sealed->size(), 12 + text.size() + 16);
      const auto opened = token_->Decrypt("payments/1", *sealed, associated);
      ASSERT_TRUE(opened) << opened.error().ToString();
      EXPECT_EQ(*opened, text);
    }
  }
}

TEST_F(TokenTest, RejectsWhatTheKeyDidNotEncrypt) {
  ASSERT_TRUE(token_->Make("a", KeyType::kAes256));
  ASSERT_TRUE(token_->Make("b", KeyType::kAes256));
  const std::string sealed = token_->Encrypt("a", "text", "context").value();
  for (std::size_t i = 0; i < sealed.size(); ++i) {
    std::string changed = sealed;
    changed[i] = static_cast<char>(changed[i] ^ 0x40);
    const auto opened = token_->Decrypt("a", changed, "context");
    ASSERT_FALSE(opened) << "byte " << i;
    EXPECT_EQ(opened.error().kind, ErrorKind::kInvalid) << opened.error().ToString();
  }
  EXPECT_EQ(token_->Decrypt("a", sealed, "contexT").error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(token_->Decrypt("a", sealed, "").error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(token_->Decrypt("b", sealed, "context").error().kind, ErrorKind::kInvalid);
  for (std::size_t size = 0; size < sealed.size(); ++size) {
    EXPECT_EQ(token_->Decrypt("a", sealed.substr(0, size), "context").error().kind, ErrorKind::kInvalid) << size;
  }
  EXPECT_EQ(token_->Decrypt("a", sealed, "context").value(), "text");
}

TEST_F(TokenTest, SignsWhatItsPublicKeyVerifies) {
  ASSERT_TRUE(token_->Make("ledger", KeyType::kEcP256));
  const auto der = token_->PublicKey("ledger");
  ASSERT_TRUE(der) << der.error().ToString();
  const auto key = crypto::PublicKey::FromDer(*der);
  ASSERT_TRUE(key) << key.error().ToString();
  for (int i = 0; i < 300; ++i) {  // r and s of all lengths and signs
    const std::string message = "record " + std::to_string(i);
    const auto signature = token_->Sign("ledger", crypto::Sha256(message));
    ASSERT_TRUE(signature) << signature.error().ToString();
    EXPECT_TRUE(key->Verify(message, *signature)) << i;
  }
  EXPECT_EQ(token_->Sign("ledger", "no digest").error().kind, ErrorKind::kInvalid);
}

TEST_F(TokenTest, KnowsKeysByTheirLabels) {
  EXPECT_FALSE(token_->Has("payments").value());
  ASSERT_TRUE(token_->Make("payments", KeyType::kAes256));
  ASSERT_TRUE(token_->Make("signer", KeyType::kEcP256));
  EXPECT_TRUE(token_->Has("payments").value());
  EXPECT_FALSE(token_->Has("payment").value());
  EXPECT_EQ(token_->Make("payments", KeyType::kAes256).error().kind, ErrorKind::kConflict);
  EXPECT_EQ(token_->Make("payments", KeyType::kEcP256).error().kind, ErrorKind::kConflict);
  EXPECT_EQ(token_->Encrypt("other", "text", "").error().kind, ErrorKind::kNotFound);
  EXPECT_THAT(token_->Encrypt("other", "text", "").error().message, HasSubstr("other"));
  EXPECT_EQ(token_->Encrypt("signer", "text", "").error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(token_->Sign("payments", std::string(32, 'd')).error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(token_->PublicKey("payments").error().kind, ErrorKind::kInvalid);
  EXPECT_THAT(token_->List("").value(), ElementsAre("payments", "signer"));
  EXPECT_THAT(token_->List("pay").value(), ElementsAre("payments"));
  EXPECT_TRUE(token_->Probe());
}

TEST_F(TokenTest, KeepsKeysOverARestart) {
  ASSERT_TRUE(token_->Make("payments", KeyType::kAes256));
  const std::string sealed = token_->Encrypt("payments", "text", "").value();
  Open();
  EXPECT_EQ(token_->Decrypt("payments", sealed, "").value(), "text");
}

TEST_F(TokenTest, ReconnectsThatOverlapCauseNoBackoff) {
  std::vector<std::jthread> callers(4);
  for (std::jthread& caller : callers) {
    caller = std::jthread([this] {
      for (int i = 0; i < 10; ++i) {
        const Status again = token_->Reconnect();
        ASSERT_TRUE(again) << again.error().ToString();
      }
    });
  }
}

TEST_F(TokenTest, AnotherProcessCanRenameAStagedKey) {
  ASSERT_TRUE(token_->Stage("staged/aes", KeyType::kAes256));
  ASSERT_TRUE(token_->Stage("staged/ec", KeyType::kEcP256));
  const std::string sealed = token_->Encrypt("staged/aes", "text", "").value();
  const std::string public_key = token_->PublicKey("staged/ec").value();
  Open();
  ASSERT_TRUE(token_->Rename("staged/aes", "payments"));
  ASSERT_TRUE(token_->Rename("staged/ec", "signer"));
  EXPECT_EQ(token_->Rename("staged/aes", "payments").error().kind, ErrorKind::kNotFound);
  EXPECT_FALSE(token_->Has("staged/aes").value());
  ASSERT_TRUE(token_->Reconnect());
  EXPECT_THAT(token_->List("").value(), ElementsAre("payments", "signer"));
  EXPECT_EQ(token_->Decrypt("payments", sealed, "").value(), "text");
  EXPECT_EQ(token_->PublicKey("signer").value(), public_key);
  ASSERT_TRUE(token_->Destroy("signer"));
  EXPECT_EQ(token_->Sign("signer", std::string(32, 'd')).error().kind, ErrorKind::kNotFound);
  EXPECT_THAT(token_->List("").value(), ElementsAre("payments"));
}

TEST_F(TokenTest, DestroyLeavesNoObjectOfTheLabelOnTheTokenOrInMemory) {
  ASSERT_TRUE(token_->Make("payments", KeyType::kAes256));
  ASSERT_TRUE(token_->Make("signer", KeyType::kEcP256));
  ASSERT_TRUE(token_->Encrypt("payments", "text", ""));
  ASSERT_TRUE(token_->Sign("signer", std::string(32, 'd')));
  Session session{LoadModule(hsm_.options().module).value()};
  std::array<CK_SLOT_ID, 4> slots{};
  CK_ULONG count = slots.size();
  ASSERT_EQ(session.module->C_GetSlotList(CK_TRUE, slots.data(), &count), CKR_OK);
  ASSERT_EQ(session.module->C_OpenSession(slots[0], CKF_SERIAL_SESSION, nullptr, nullptr, &session.handle), CKR_OK);
  for (const auto& [label, objects] : {std::pair<std::string, std::size_t>("payments", 2), {"signer", 3}}) {
    Template labelled;
    labelled.Add(CKA_LABEL, label);
    ASSERT_EQ(FindObjects(session, labelled, 16).value().size(), objects) << "with the copy in memory";
    ASSERT_TRUE(token_->Destroy(label));
    EXPECT_EQ(FindObjects(session, labelled, 16).value().size(), 0U) << label;
    EXPECT_EQ(token_->Destroy(label).error().kind, ErrorKind::kNotFound);
  }
}

TEST_F(TokenTest, ServesManyThreads) {
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(token_->Make("key-" + std::to_string(i), KeyType::kAes256));
  std::vector<std::jthread> callers(16);
  for (std::jthread& caller : callers) {
    const auto number = &caller - callers.data();
    caller = std::jthread([&, number] {
      const std::string key = "key-" + std::to_string(number % 4);
      for (int i = 0; i < 50; ++i) {
        const std::string text = key + " " + std::to_string(i);
        const auto sealed = token_->Encrypt(key, text, key);
        ASSERT_TRUE(sealed) << sealed.error().ToString();
        EXPECT_EQ(token_->Decrypt(key, *sealed, key).value(), text);
      }
    });
  }
}

// While SoftHSM copies a key, a search finds both.
TEST_F(TokenTest, FindsAKeyForManyThreadsAtOnce) {
  ASSERT_TRUE(token_->Make("key", KeyType::kAes256));
  for (int round = 0; round < 5; ++round) {
    Open();
    std::vector<std::jthread> callers(16);
    for (std::jthread& caller : callers) {
      caller = std::jthread([&] {
        const MayHang here;
        const auto sealed = token_->Encrypt("key", "text", "");
        EXPECT_TRUE(sealed) << sealed.error().ToString();
      });
    }
  }
}

TEST_F(TokenTest, KnowsThreeHundredKeys) {
  std::vector<std::string> labels(300);
  for (std::size_t i = 0; i < labels.size(); ++i) {
    labels[i] = "key-" + std::to_string(100 + i);
    ASSERT_TRUE(token_->Make(labels[i], KeyType::kAes256));
  }
  Open();
  EXPECT_EQ(token_->List("key-").value(), labels);
  for (const std::string& label : labels) EXPECT_TRUE(token_->Encrypt(label, "text", ""));
}

TEST_F(TokenTest, GivesRandomBytes) {
  const std::string a = token_->RandomBytes(3000).value();
  EXPECT_EQ(a.size(), 3000u);
  EXPECT_NE(a, token_->RandomBytes(3000).value());
  EXPECT_EQ(token_->RandomBytes(1'000'000'000).error().kind, ErrorKind::kInvalid);
}

}  // namespace
}  // namespace rempart::pkcs11::token_test
