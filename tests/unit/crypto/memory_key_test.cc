#include "src/crypto/memory_key.h"

#include <gtest/gtest.h>

#include "src/base/hex.h"
#include "src/crypto/base64.h"
#include "src/crypto/public_key.h"

namespace rempart::crypto {
namespace {

TEST(MemoryKey, AgreesWithPublishedVectors) {
  // Test case 14 of the GCM specification (McGrew and Viega), and test case 2 of RFC 4231.
  const std::string sealed =
      std::string(12, '\0') + DecodeBase64("zqdAPU1ga24HTsXTuvOdGNDRyKeZmWvwJluYtdSKuRk=").value();
  EXPECT_EQ(MemoryKey(std::string(32, '\0')).Decrypt(sealed, "").value(), std::string(16, '\0'));
  EXPECT_EQ(ToHex(MemoryKey("Jefe").Hmac(Hash::kSha256, "what do ya want for nothing?").value()),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

TEST(MemoryKey, RefusesEveryChangedOrTruncatedCiphertext) {
  const MemoryKey key(std::string(32, 'k'));
  for (const std::string_view text : {"", "secret"}) {
    const std::string sealed = key.Encrypt(text, "label").value();
    EXPECT_NE(key.Encrypt(text, "label").value(), sealed);
    EXPECT_EQ(key.Decrypt(sealed, "label").value(), text);
    EXPECT_FALSE(key.Decrypt(sealed, "other"));
    for (std::size_t i = 0; i < sealed.size(); ++i) {
      std::string changed = sealed;
      changed[i] = static_cast<char>(changed[i] ^ 1);
      EXPECT_FALSE(key.Decrypt(changed, "label") || key.Decrypt(sealed.substr(0, i), "label")) << i;
    }
  }
}

TEST(MemoryKey, SignsWithBothRsaPaddings) {
  const MemoryKey key(MemoryKey::NewPrivateKey(2048).value().view());
  const std::string digest = Digest(Hash::kSha384, "text");
  for (const RsaPadding padding : {RsaPadding::kPss, RsaPadding::kPkcs1v15}) {
    const RsaScheme scheme{padding, Hash::kSha384, 20};
    EXPECT_TRUE(PublicKey::FromDer(key.PublicKeyDer().value())
                    ->VerifyRsaDigest(digest, key.SignDigest(digest, &scheme).value(), scheme));
  }
  EXPECT_FALSE(MemoryKey("no key").SignDigest(digest, nullptr));
}

}  // namespace
}  // namespace rempart::crypto
