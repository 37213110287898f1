#include "operator/keys/ledger/ledger_endorsement.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "src/crypto/private_key.h"

namespace rempart::keys {
namespace {

TEST(LedgerEndorsement, TrustFollowsOnlyValidSignaturesAndOnlyForward) {
  const auto generate = [] { return crypto::PrivateKey::Generate(crypto::KeyKind::kEcdsaP256).value(); };
  const crypto::PrivateKey first = generate(), second = generate(), third = generate(), stranger = generate();
  const auto endorse = [](const auto& key, const auto& named, const auto& signer) {
    return EndorseLedgerKey(key.public_key(), named.public_key(),
                            [&](std::string_view text) { return signer.Sign(text); })
        .value();
  };
  const Json all = Json::array({endorse(third, second, second), endorse(stranger, first, stranger), "junk",
                                endorse(first, stranger, stranger), endorse(second, first, first)});
  const auto trusted = WithEndorsedKeys({&first.public_key(), 1}, all);
  ASSERT_EQ(trusted.size(), 3U);
  EXPECT_TRUE(trusted.back().SameKey(third.public_key()));
  EXPECT_EQ(WithEndorsedKeys({&third.public_key(), 1}, all).size(), 1U);
}

}  // namespace
}  // namespace rempart::keys
