#include "operator/keys/model/key_choice.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/keys/fakes.h"

namespace rempart::keys::key_choice_test {
namespace {

using Answer = KeyChoice::Answer;

KeyVersionsPtr KeyVersionsOf(const std::string& id, std::set<std::string> granted_to = {}) {
  KeyVersions stored_key;
  stored_key.id = id;
  stored_key.granted_to = std::move(granted_to);
  stored_key.versions = {{1, {}, "label-of-" + id}};
  return std::make_shared<const KeyVersions>(std::move(stored_key));
}

class KeyChoiceTest : public ::testing::Test {
 protected:
  KeyChoice Decide(Returning entry, const KeyStatus& status = {}) {
    region_.returning = {std::move(entry)};
    return ChooseKeyVersions(key_, stored_keys_, &region_, status);
  }

  const api::TenantKey key_ = test::MakeKey();
  const WallTime created_ = key_.meta.created;
  const KeyVersionsPtr older_ = KeyVersionsOf("older"), newer_ = KeyVersionsOf("newer"),
                       own_ = KeyVersionsOf(key_.meta.uid);
  std::vector<KeyVersionsPtr> stored_keys_{older_, newer_};
  Region region_;
};

TEST_F(KeyChoiceTest, ATenantKeyHasItsOwn) {
  EXPECT_EQ(ChooseKeyVersions(key_, {}, nullptr).answer, Answer::kCreates);
  EXPECT_EQ(ChooseKeyVersions(key_, {older_, own_, newer_}, nullptr).versions, own_);
}

TEST_F(KeyChoiceTest, KeysThatOneTenantKeyHadTogetherComeBackTogether) {
  const Returning for_all{"", "", created_, true};
  EXPECT_EQ(Decide(for_all).answer, Answer::kWaits);
  stored_keys_[0] = KeyVersionsOf("older", {"newer"});
  EXPECT_EQ(Decide(for_all).All(), stored_keys_);
  EXPECT_EQ(Decide({"acme", "payments", created_, true}).All(), stored_keys_);
  EXPECT_EQ(Decide({"acme", "payments", created_, true, "newer"}).All(), std::vector{newer_});
  stored_keys_.insert(stored_keys_.begin(), KeyVersionsOf("of an earlier owner"));
  EXPECT_EQ(Decide(for_all).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"acme", "payments", created_, true}).All(), (std::vector{stored_keys_[1], newer_}));
}

TEST_F(KeyChoiceTest, OfKeysCreatedInOneSecondTheRecoveredOneEncrypts) {
  const KeyVersionsPtr original = KeyVersionsOf("original", {"first mistake", "second mistake"});
  stored_keys_ = {original, KeyVersionsOf("first mistake", {"second mistake"}), KeyVersionsOf("second mistake")};
  std::ranges::sort(stored_keys_, {}, &KeyVersions::id);
  // The ring orders such keys by their uids, which are random.
  for (bool more = true; more; more = std::ranges::next_permutation(stored_keys_, {}, &KeyVersions::id).found) {
    const KeyChoice choice = Decide({"", "", created_, true});
    EXPECT_EQ(choice.versions, original);
    EXPECT_EQ(choice.others.size(), 2U);
  }
}

TEST_F(KeyChoiceTest, OfAFormerNameTheRegionsAdminsDecide) {
  EXPECT_EQ(ChooseKeyVersions(key_, stored_keys_, nullptr).answer, Answer::kWaits);
  EXPECT_EQ(ChooseKeyVersions(key_, stored_keys_, &region_).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"acme", "payments", created_, true}).versions, newer_);
  EXPECT_EQ(Decide({"acme", "payments", created_, true, "older"}).versions, older_);
  EXPECT_EQ(Decide({"acme", "payments", created_, false}).answer, Answer::kCreates);
  EXPECT_EQ(Decide({"acme", "other", created_, true}).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"beta", "", created_, true}).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"acme", "payments", created_ - std::chrono::seconds(1), true}).answer, Answer::kWaits)
      << "it was created after the admin had looked";
}

TEST_F(KeyChoiceTest, AnEntryForAllDoesNotGuessAmongSeveralKeys) {
  EXPECT_EQ(Decide({"", "", created_, true}).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"", "", created_, true}, {.latest = 1, .key_uid = "newer"}).versions, newer_) << "it is in use";
  stored_keys_ = {older_};
  EXPECT_EQ(Decide({"", "", created_, true}).versions, older_);
}

TEST_F(KeyChoiceTest, ACorrectionIsUndoneOnlyOnPurpose) {
  stored_keys_.push_back(own_);
  const KeyStatus corrected{.latest = 1, .key_uid = "newer"};
  EXPECT_EQ(ChooseKeyVersions(key_, stored_keys_, &region_, corrected).answer, Answer::kWaits);
  EXPECT_EQ(Decide({"", "", created_, true}, corrected).versions, newer_);
  EXPECT_EQ(Decide({"acme", "payments", created_, false}, corrected).versions, own_);
}

TEST_F(KeyChoiceTest, AGrantOutlivesItsEntryButNotACorrection) {
  const KeyVersionsPtr granted = KeyVersionsOf("older", {key_.meta.uid});
  stored_keys_ = {granted, newer_};
  EXPECT_EQ(ChooseKeyVersions(key_, stored_keys_, nullptr).versions, granted);
  EXPECT_EQ(ChooseKeyVersions(key_, stored_keys_, nullptr, {.latest = 1, .key_uid = "newer"}).answer, Answer::kWaits)
      << "a status grants nothing";
  EXPECT_EQ(Decide({"acme", "payments", created_, true, "newer"}).All(), std::vector{newer_});
  EXPECT_EQ(Decide({"acme", "payments", created_, true, "newer", {"older"}}).All(),
            (std::vector<KeyVersionsPtr>{newer_, granted}));
  EXPECT_EQ(Decide({"acme", "payments", created_, false}).answer, Answer::kCreates);
}

TEST_F(KeyChoiceTest, FormerKeyNeverCreatesAKey) {
  EXPECT_EQ(Decide({"acme", "payments", created_, true, "mistyped"}).answer, Answer::kFormerMissing);
  stored_keys_.clear();
  EXPECT_EQ(Decide({"acme", "payments", created_, true}).answer, Answer::kFormerMissing);
  EXPECT_EQ(Decide({"", "", created_, true}).answer, Answer::kFormerMissing);
}

TEST_F(KeyChoiceTest, AnAdminCorrectsNewKeyByName) {
  stored_keys_.push_back(own_);
  const KeyStatus uses_own{.latest = 1, .key_uid = own_->id};
  const KeyChoice corrected = Decide({"acme", "payments", created_, true}, uses_own);
  EXPECT_EQ(corrected.versions, newer_);
  EXPECT_EQ(corrected.others, std::vector{own_});
  EXPECT_EQ(Decide({"", "", created_, true}, uses_own).versions, own_) << "an entry for all takes no key away";
}

TEST_F(KeyChoiceTest, AKeyThatAppearsLaterReplacesNone) {
  EXPECT_EQ(Decide({"acme", "payments", created_, true}, {.latest = 1, .key_uid = "older"}).versions, older_);
}

TEST_F(KeyChoiceTest, AnotherKeyNeverStandsInForTheOneThatTheStatusNames) {
  EXPECT_EQ(Decide({"acme", "payments", created_, true}, {.latest = 1, .key_uid = "lost"}).answer, Answer::kMissing);
  EXPECT_EQ(Decide({"acme", "payments", created_, false}, {.latest = 1, .key_uid = "lost"}).answer, Answer::kMissing);
  EXPECT_EQ(ChooseKeyVersions(key_, {own_}, nullptr, {.latest = 1, .versions = {{1, created_}}}).answer,
            Answer::kMissing)
      << "the same uid, but created at another time";
  EXPECT_TRUE(ChooseKeyVersions(key_, {own_}, nullptr, {.latest = 2, .key_uid = own_->id}).behind);
}

}  // namespace
}  // namespace rempart::keys::key_choice_test
