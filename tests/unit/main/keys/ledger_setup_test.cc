// The ledger with its key and its anchor in an HSM.
#include "operator/main/keys/ledger_setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <filesystem>

#include "operator/keys/hsm/hsm_anchor.h"
#include "src/base/read_file.h"
#include "tests/support/keys/fakes.h"
#include "tests/support/temp_dir.h"

namespace rempart::ledger_setup_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

keys::Anchor At(std::uint64_t number, bool closed = false) { return {{number, std::string(64, 'a')}, closed}; }

TEST(HsmAnchor, RenamesTheOlderOfTwoMarkers) {
  keys::test::FakeToken token;
  keys::HsmAnchor anchor(token, "france", 1);
  EXPECT_FALSE(anchor.Load()->has_value());
  for (std::uint64_t number = 0; number < 10; ++number) ASSERT_TRUE(anchor.Save(At(number, number == 9)));
  const std::string hash(64, 'a'), older = "rempart-anchor/france/1/10/open/8:" + hash;
  EXPECT_THAT(token.labels(), ElementsAre(older, "rempart-anchor/france/1/11/closed/9:" + hash));
  EXPECT_FALSE(keys::HsmAnchor(token, "france", 0).Load()->has_value());

  ASSERT_TRUE(token.Destroy(older));  // a crash during the next rename
  keys::HsmAnchor again(token, "france", 1);
  EXPECT_EQ(again.Load()->value().head.number, 9U);
  EXPECT_TRUE(again.Load()->value().closed);
  ASSERT_TRUE(again.Save(At(1)));  // of a new ledger: the sequence decides, not the number
  EXPECT_EQ(keys::HsmAnchor(token, "france", 1).Load()->value().head.number, 1U);
  EXPECT_EQ(token.labels().size(), 2U);
}

TEST(HsmAnchor, KeepsTheMarkersThatARestoreAddsAndPrefersItsOwn) {
  keys::test::FakeToken token;
  const WallTime now = std::chrono::sys_days(std::chrono::year(2027) / 1 / 1);
  const auto save = [&](std::uint64_t number) {
    return keys::HsmAnchor(token, "france", 0).Save({At(number).head, false, now});
  };
  ASSERT_TRUE(save(1));
  const std::string restored = "rempart-anchor/france/0/70000/closed/900000:" + std::string(64, 'b');
  ASSERT_TRUE(token.Make(restored, pkcs11::KeyType::kAes256));
  ASSERT_TRUE(save(2));
  const keys::Anchor loaded = keys::HsmAnchor(token, "france", 0).Load().value().value();
  EXPECT_EQ(loaded.head.number, 2U);
  EXPECT_GE(loaded.saved, now);
  EXPECT_THAT(token.labels(), testing::Contains(restored));
}

TEST(HsmAnchor, RecoversFromALostAnswer) {
  keys::test::FakeToken token;
  keys::HsmAnchor anchor(token, "france", 0);
  token.LoseNextAnswer();
  EXPECT_FALSE(anchor.Save(At(1)));
  EXPECT_FALSE(anchor.Load()->has_value());
  ASSERT_TRUE(anchor.Save(At(1)));
  EXPECT_THAT(token.labels(), ElementsAre(HasSubstr("/1/open/1:"), HasSubstr("/2/open/1:")));
}

TEST(LedgerSetup, EachReplicaHasItsOwnKeyAndAnchor) {
  keys::test::FakeToken token;
  const kube::test::TempDir zero, two;
  SimClock clock;
  Metrics metrics;
  for (const char* other : {"rempart-ledger/france-1", "rempart-ledger/france/x", "rempart-ledger/france/01"})
    ASSERT_TRUE(token.Make(other, pkcs11::KeyType::kEcP256));
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(OpenServiceLedger({}, zero.path(), "france", 0, token, clock, metrics));
    EXPECT_TRUE(OpenServiceLedger({}, two.path(), "france", 2, token, clock, metrics));
  }
  EXPECT_THAT(*ListReplicas(token, "france"), ElementsAre(0, 2));
  EXPECT_NE(*ReadFile(zero / "ledger.pub.pem", 1000), *ReadFile(two / "ledger.pub.pem", 1000));
  EXPECT_THAT(*ReadFile(two / "ledger/ledger-000000000001.jsonl", 100'000),
              HasSubstr(R"("event":"start","region":"france","replicas":[0,2],"replica":2})"));

  std::filesystem::remove_all(zero / "ledger");
  const auto refused = OpenServiceLedger({}, zero.path(), "france", 0, token, clock, metrics);
  ASSERT_FALSE(refused);
  const std::string value = refused.error().message.substr(refused.error().message.find("--new-ledger ") + 13, 66);
  EXPECT_TRUE(OpenServiceLedger({.new_ledger = {value}}, zero.path(), "france", 0, token, clock, metrics));
}

TEST(LedgerSetup, FlagsAreChecked) {
  const auto parse = [](const std::string& line) {
    CLI::App app;
    LedgerFlags flags;
    AddLedgerFlags(app, flags);
    app.parse(line);
    return flags;
  };
  const std::string hash(64, 'a');
  const LedgerFlags flags =
      parse("--new-ledger 1:" + hash + ",0:" + hash + " --new-ledger 3:" + hash + " --ledger-segment-size 4096");
  EXPECT_THAT(flags.new_ledger, ElementsAre("1:" + hash, "0:" + hash, "3:" + hash));
  EXPECT_EQ(flags.segment_bytes, 4096U);
  EXPECT_THROW(parse("--new-ledger yes"), CLI::ValidationError);
  EXPECT_THROW(parse("--ledger-segment-size 0"), CLI::ValidationError);
}

}  // namespace
}  // namespace rempart::ledger_setup_test
