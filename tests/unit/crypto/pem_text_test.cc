#include "src/crypto/pem_text.h"

#include <gtest/gtest.h>

#include <string>

namespace rempart::crypto::pem_text_test {
namespace {

const std::string kKey = "-----BEGIN PRIVATE KEY-----\nYQ==\n-----END PRIVATE KEY-----";
const std::string kCertificate = "-----BEGIN CERTIFICATE-----\nYQ==\n-----END CERTIFICATE-----\n";

TEST(BlockIn, FindsTheKeyAmongWhatToolsWrite) {
  EXPECT_EQ(BlockIn(kKey, "PRIVATE KEY"), kKey);
  EXPECT_EQ(
      BlockIn("Bag Attributes\n    friendlyName: a\n" + kKey + "\nBag Attributes\n" + kCertificate, "PRIVATE KEY"),
      kKey);
  for (const std::string& text : {std::string(), std::string("x"), kCertificate, kKey + "\n" + kKey,
                                  std::string("-----BEGIN PRIVATE KEY-----\nYQ=="), std::string("-----BEGIN ")})
    EXPECT_EQ(BlockIn(text, "PRIVATE KEY"), text);
}

TEST(PlainText, TakesMarksAndUtf16Away) {
  std::string wide = "\xFF\xFE";
  for (const char c : kKey) wide += {c, '\0'};
  EXPECT_EQ(PlainText(Secret(wide)).view(), kKey);
  EXPECT_EQ(PlainText(Secret("\xEF\xBB\xBF" + kKey)).view(), kKey);
  EXPECT_EQ(PlainText(Secret(kKey)).view(), kKey);
  const std::string foreign("\xFF\xFE\xAC\x20", 4);
  EXPECT_EQ(PlainText(Secret(foreign)).view(), foreign);
}

TEST(PublicKeyIn, ReadsWhatKeygenAndKubectlPrint) {
  const PublicKey key = PrivateKey::Generate(KeyKind::kEcdsaP256).value().public_key();
  const auto with_line_ends = [&](const std::string& end) {
    std::string text;
    for (const char c : key.ToPem()) text += c == '\n' ? end : std::string(1, c);
    return text;
  };
  for (const std::string& text : {key.ToPem(), "\xEF\xBB\xBF" + with_line_ends("\r\n"),
                                  "- name: a\n  publicKey: |\n    " + with_line_ends("\n    "),
                                  R"({"publicKey": ")" + with_line_ends("\\n") + R"("})", kCertificate + key.ToPem()})
    EXPECT_EQ(PublicKeyIn(text).value().id(), key.id()) << text;
  for (const std::string& text : {std::string(), kKey, key.ToPem() + key.ToPem(), key.ToPem().substr(0, 60)})
    EXPECT_FALSE(PublicKeyIn(text)) << text;
}

}  // namespace
}  // namespace rempart::crypto::pem_text_test
