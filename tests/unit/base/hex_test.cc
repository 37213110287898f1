#include "src/base/hex.h"

#include <gtest/gtest.h>

namespace rempart::hex_test {
namespace {

TEST(ToHex, WritesTwoLowerCaseDigitsPerByte) {
  EXPECT_EQ(ToHex(std::string_view("\x00\x7f\xff", 3)), "007fff");
  EXPECT_EQ(ToHex(""), "");
}

TEST(WriteHex, LeavesTheRestOfTheBuffer) {
  std::string out = "....";
  WriteHex("\xab", out);
  EXPECT_EQ(out, "ab..");
}

TEST(IsSha256Digest, RequiresThePrefixAnd64LowerCaseDigits) {
  const std::string digits(63, '0');
  EXPECT_TRUE(IsSha256Hex(digits + "f"));
  EXPECT_TRUE(IsLowerHex(digits));
  EXPECT_FALSE(IsLowerHex("0F"));
  EXPECT_TRUE(IsSha256Digest("sha256:" + digits + "f"));
  for (const char* end : {"", "F", "g", "ff"}) EXPECT_FALSE(IsSha256Digest("sha256:" + digits + end)) << end;
  for (const char* prefix : {"", "SHA256:", "sha512:"}) EXPECT_FALSE(IsSha256Digest(prefix + digits + "f")) << prefix;
}

}  // namespace
}  // namespace rempart::hex_test
