#include "src/crypto/vendor_key.h"

#include <gtest/gtest.h>

#include "tests/unit/crypto/keys.h"

namespace rempart::crypto::vendor_key_test {
namespace {

TEST(VendorKey, AcceptsSha256AndStrongerHashes) {
  for (const test::MadeKey& pair : {test::OpensslKey("RSA"), test::OpensslKey("EC", {"ec_paramgen_curve:P-384"})}) {
    const VendorKey key = VendorKey::FromPem(pair.public_pem).value();
    for (const char* hash : {"SHA256", "SHA384", "SHA512"}) {
      const std::string signature = test::OpensslSign(pair.private_pem, "payload", hash);
      EXPECT_TRUE(key.Verify("payload", signature)) << hash;
      EXPECT_FALSE(key.Verify("another", signature)) << hash;
    }
    for (const char* hash : {"SHA1", "SHA224"})
      EXPECT_FALSE(key.Verify("payload", test::OpensslSign(pair.private_pem, "payload", hash))) << hash;
  }
}

}  // namespace
}  // namespace rempart::crypto::vendor_key_test
