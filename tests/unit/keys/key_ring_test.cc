#include "operator/keys/model/key_ring.h"

#include <gtest/gtest.h>

#include "tests/unit/keys/fakes.h"

namespace rempart::keys::key_ring_test {
namespace {

using api::KeyAlgorithm;
using test::FakeToken;
using Answer = LineChoice::Answer;

const kube::ObjectKey kName{"acme", "payments"};

TEST(KeyLabel, ReadsWhatItWrites) {
  const KeyLabel label{"france",
                       "acme",
                       "payments",
                       "3f1c6a52",
                       KeyAlgorithm::kEcdsaP256,
                       12,
                       WallTime(std::chrono::seconds(1'766'073'600))};
  EXPECT_EQ(ToText(label), "rempart/france/acme/payments/3f1c6a52/ecdsa-p256/12/1766073600");
  EXPECT_EQ(ReadKeyLabel(ToText(label)), label);
}

TEST(KeyLabel, OthersAreNoTenantsKeys) {
  for (const char* text :
       {"", "rempart", "rempart/france/acme/payments/u/aes256-gcm/1", "other/france/acme/payments/u/aes256-gcm/1/1",
        "rempart/france/acme/payments/u/aes128/1/1", "rempart/france/acme/payments/u/aes256-gcm/0/1",
        "rempart/france/acme/payments/u/aes256-gcm/1x/1", "rempart/france/acme/payments/u/aes256-gcm/1/1/1",
        "rempart/france//payments/u/aes256-gcm/1/1", "rempart/france/acme/payments/u/aes256-gcm/1/99999999999",
        "rempart/france/acme/payments/u/aes256-gcm/1/"}) {
    EXPECT_EQ(ReadKeyLabel(text), std::nullopt) << text;
  }
  EXPECT_EQ(ReadKeyLabel(LedgerKeyLabel("france")), std::nullopt);
  EXPECT_FALSE(LedgerKeyLabel("france").starts_with(LabelPrefix("france")));
}

TEST(Bound, NoTwoTriplesGiveOneText) {
  EXPECT_EQ(Bound("l", "context", ""), "1:l,7:context,0:,");
  EXPECT_NE(Bound("l", "a", "b"), Bound("l", "ab", ""));
  EXPECT_NE(Bound("l", "a", ""), Bound("l", "", "a"));
  EXPECT_NE(Bound("l", "1:a,", ""), Bound("l", "", "1:a,"));
}

class KeyRingTest : public ::testing::Test {
 protected:
  SimClock clock_;
  FakeToken token_;
  KeyRing ring_{token_, "france", clock_};
};

TEST_F(KeyRingTest, TheHsmAloneSaysWhichKeysThereAre) {
  EXPECT_FALSE(ring_.MakeVersion(kName, "u1", KeyAlgorithm::kAes256Gcm)) << "not before it was read";
  ASSERT_TRUE(ring_.Load());
  EXPECT_TRUE(ring_.Lines(kName).empty());
  ASSERT_TRUE(ring_.MakeVersion(kName, "u1", KeyAlgorithm::kAes256Gcm));
  clock_.Advance(std::chrono::hours(1));
  const LinePtr line = ring_.MakeVersion(kName, "u1", KeyAlgorithm::kAes256Gcm).value();
  ASSERT_TRUE(ring_.MakeVersion({"acme", "other"}, "u2", KeyAlgorithm::kEcdsaP256));
  EXPECT_EQ(line->latest().version, 2);
  EXPECT_EQ(line->Find(0), &line->latest());
  EXPECT_EQ(line->Find(1)->created, clock_.Now() - std::chrono::hours(1));
  EXPECT_EQ(line->Find(3), nullptr);

  KeyRing after(token_, "france", clock_);  // a restart
  ASSERT_TRUE(after.Load());
  ASSERT_EQ(after.Lines(kName).size(), 1u);
  EXPECT_EQ(after.Lines(kName)[0]->latest().label, line->latest().label);
  EXPECT_EQ(after.Lines({"acme", "other"})[0]->algorithm, KeyAlgorithm::kEcdsaP256);
  KeyRing elsewhere(token_, "germany", clock_);
  ASSERT_TRUE(elsewhere.Load());
  EXPECT_TRUE(elsewhere.Lines(kName).empty()) << "a region's keys are its own, in one HSM too";
}

// An HSM that made a key and did not say so must not be asked for a second one of that version.
TEST_F(KeyRingTest, AVersionIsMadeOnceWhateverTheHsmAnswers) {
  ASSERT_TRUE(ring_.Load());
  token_.LoseNextAnswer();
  EXPECT_EQ(ring_.MakeVersion(kName, "u1", KeyAlgorithm::kAes256Gcm).error().kind, ErrorKind::kTransient);
  clock_.Advance(std::chrono::minutes(5));
  const auto line = ring_.MakeVersion(kName, "u1", KeyAlgorithm::kAes256Gcm);
  ASSERT_TRUE(line);
  EXPECT_EQ((*line)->versions.size(), 1u);
  EXPECT_EQ(token_.labels().size(), 1u);
  EXPECT_EQ((*line)->latest().label, token_.labels()[0]);
}

TEST_F(KeyRingTest, PublicKeysAreAskedForOnce) {
  ASSERT_TRUE(ring_.Load());
  const LinePtr line = ring_.MakeVersion(kName, "u1", KeyAlgorithm::kEcdsaP256).value();
  const auto key = ring_.PublicKeyOf(line->latest().label);
  ASSERT_TRUE(key) << key.error().message;
  token_.Fail_(Error::Transient("away"));
  EXPECT_EQ(ring_.PublicKeyOf(line->latest().label).value(), *key);
}

LinePtr LineOf(const std::string& id) {
  Line line;
  line.id = id;
  line.versions = {{1, {}, "label-of-" + id}};
  return std::make_shared<const Line>(std::move(line));
}

TEST(ChooseLine, ATenantKeyHasItsOwn) {
  const api::TenantKey key = test::MakeKey();
  EXPECT_EQ(ChooseLine(key, {}, nullptr).answer, Answer::kMakes);
  const LinePtr own = LineOf(key.meta.uid);
  EXPECT_EQ(ChooseLine(key, {LineOf("former"), own, LineOf("later")}, nullptr).line, own);
}

TEST(ChooseLine, OfAFormerNameTheRegionsAdminsDecide) {
  const api::TenantKey key = test::MakeKey();
  const std::vector<LinePtr> lines{LineOf("older"), LineOf("newer")};
  Region region;
  const auto decide = [&](Returning entry) {
    region.returning = {std::move(entry)};
    return ChooseLine(key, lines, &region);
  };
  const WallTime made = key.meta.created;
  EXPECT_EQ(ChooseLine(key, lines, nullptr).answer, Answer::kWaits);
  EXPECT_EQ(ChooseLine(key, lines, &region).answer, Answer::kWaits);
  EXPECT_EQ(decide({"acme", "payments", made, true}).line, lines[1]);
  EXPECT_EQ(decide({"acme", "payments", made, false}).answer, Answer::kMakes);
  EXPECT_EQ(decide({"", "", made, true}).line, lines[1]) << "all, after a cluster was restored";
  EXPECT_EQ(decide({"acme", "other", made, true}).answer, Answer::kWaits);
  EXPECT_EQ(decide({"beta", "", made, true}).answer, Answer::kWaits);
  EXPECT_EQ(decide({"acme", "payments", made - std::chrono::seconds(1), true}).answer, Answer::kWaits)
      << "it was made after the admin had looked";
}

}  // namespace
}  // namespace rempart::keys::key_ring_test
