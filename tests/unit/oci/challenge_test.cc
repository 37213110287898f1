#include "src/oci/challenge.h"

#include <gtest/gtest.h>

namespace rempart::oci::challenge_test {
namespace {

TEST(ReadChallenge, TakesABearersParametersInAnyOrder) {
  const auto read = ReadChallenge(
      R"(Bearer scope="repository:acme/web:pull,push",service=registry , realm="https://auth.example/token?a=b,c")");
  ASSERT_TRUE(read);
  EXPECT_EQ(read->scheme, Challenge::Scheme::kBearer);
  EXPECT_EQ(read->realm, "https://auth.example/token?a=b,c");
  EXPECT_EQ(read->service, "registry");
  EXPECT_EQ(read->scope, "repository:acme/web:pull,push");
}

TEST(ReadChallenge, PrefersABearerOfSeveral) {
  const auto read = ReadChallenge(R"(Basic realm="people", bearer realm="https://a.example/t", Digest nonce="x")");
  ASSERT_TRUE(read);
  EXPECT_EQ(read->realm, "https://a.example/t");
  EXPECT_EQ(ReadChallenge(R"(Basic realm="say \"hello\"")")->scheme, Challenge::Scheme::kBasic);
}

TEST(ReadChallenge, FindsNothingInRubbish) {
  for (const char* text : {"", "Negotiate", "Bearer", "Bearer service=x", "\"\"\"", "=,=", "Bearer realm="})
    EXPECT_FALSE(ReadChallenge(text)) << text;
}

}  // namespace
}  // namespace rempart::oci::challenge_test
