#include "operator/keys/model/key_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "operator/keys/key_states.h"
#include "operator/keys/stores/backup_marker.h"
#include "tests/support/temp_dir.h"

namespace rempart::keys::key_state_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class KeyStateTest : public ::testing::Test {
 protected:
  KeyStateTest() {
    key.meta = {.key = {"acme", "payments"}, .uid = "own", .generation = 3};
    Add("own");
    status = {.latest = 1, .key_uid = "own"};
    saved = NextKeyState(Now(), "namespace");
  }
  KeyVersionsPtr Add(const std::string& id) {
    return stored_keys.emplace_back(
        std::make_shared<KeyVersions>(KeyVersions{.id = id, .versions = {StoredVersion()}}));
  }
  KeyInCluster Now() {
    choice = ChooseKeyVersions(key, stored_keys, &region, status);
    return {key, stored_keys, choice, status, &region, saved.key_uids.empty() ? nullptr : &saved};
  }
  void Recreate() {
    key.meta.uid = "next";
    key.meta.generation = 1;
    status = {};
  }

  api::TenantKey key;
  std::vector<KeyVersionsPtr> stored_keys;
  KeyChoice choice;
  KeyStatus status;
  Region region;
  KeyState saved;
};

TEST_F(KeyStateTest, ANewTenantKeyGetsItsPredecessorsKeyUnlessAnAdminOrItsAlgorithmSaysOtherwise) {
  Add("of an earlier owner");
  EXPECT_THAT(FindKeysOfPredecessor(Now()), IsEmpty());
  Recreate();
  EXPECT_THAT(FindKeysOfPredecessor(Now()), ElementsAre(stored_keys.front()));
  key.algorithm = api::KeyAlgorithm::kHmac;
  EXPECT_THAT(FindKeysOfPredecessor(Now()), IsEmpty());
  key.algorithm = api::KeyAlgorithm::kAes256Gcm;
  region.returning = {{.former = false}};
  EXPECT_THAT(FindKeysOfPredecessor(Now()), IsEmpty());
}

TEST_F(KeyStateTest, AGrantThatARestoreLostIsGivenAgainUnlessItWasTakenBack) {
  const KeyVersionsPtr former = Add("former");
  status.key_uid = "former";
  EXPECT_THAT(FindKeysOfPredecessor(Now()), IsEmpty());
  saved.key_uids = {"former"};
  EXPECT_THAT(FindKeysOfPredecessor(Now()), ElementsAre(former));
}

TEST_F(KeyStateTest, ATenantKeyKeepsItsNamespaceWhateverTheCacheSaysLater) {
  EXPECT_EQ(NextKeyState(Now(), "of the next owner").namespace_uid, "namespace");
}

TEST_F(KeyStateTest, OnlyAKeyThatAppearsLaterIsHiddenAndSeveralAreNotGuessed) {
  Add("of an earlier owner");
  saved = {};
  saved = NextKeyState(Now(), "namespace");
  EXPECT_THAT(FindHiddenKeys(Now()), IsEmpty());
  const KeyVersionsPtr restored = Add("restored");
  saved = NextKeyState(Now(), "namespace");
  ASSERT_THAT(FindHiddenKeys(Now()), ElementsAre(restored));
  EXPECT_FALSE(IsGivenHiddenKey(Now(), {restored}));
  region.returning = {{.former = true}};
  EXPECT_TRUE(IsGivenHiddenKey(Now(), FindHiddenKeys(Now())));
  Add("another");
  EXPECT_FALSE(IsGivenHiddenKey(Now(), FindHiddenKeys(Now())));
  region.returning = {{.former = false}};
  status.hides_key = true;
  saved = NextKeyState(Now(), "namespace");
  region.returning.clear();
  EXPECT_THAT(FindHiddenKeys(Now()), IsEmpty()) << "NewKey declines them for good";
}

TEST_F(KeyStateTest, TheStricterCopyWinsUnlessSomebodyEditedTheTenantKey) {
  saved.min_version = 2;
  saved.disabled_versions = {4};
  key.disabled_versions = {3};
  const auto stricter = RestoreRestrictions(key, "own", saved);
  ASSERT_TRUE(stricter);
  EXPECT_EQ(stricter.value_or(key).min_version, 2);
  EXPECT_THAT(stricter.value_or(key).disabled_versions, ElementsAre(3, 4));
  EXPECT_FALSE(RestoreRestrictions(stricter.value_or(key), "own", saved));
  ++key.meta.generation;
  EXPECT_FALSE(RestoreRestrictions(key, "own", saved));
  key.restore_name = "nightly-1";
  EXPECT_TRUE(RestoreRestrictions(key, "own", saved));
  saved.restore_name = key.restore_name;
  EXPECT_FALSE(RestoreRestrictions(key, "own", saved));
  Recreate();
  EXPECT_TRUE(RestoreRestrictions(key, "own", saved));
  EXPECT_FALSE(RestoreRestrictions(key, "a new key", saved));
}

TEST_F(KeyStateTest, SurvivesARestartAndADamagedLine) {
  const kube::test::TempDir dir;
  const std::string file = dir.Write("states", "{\"keyUIDs\": 7}\nnot JSON\n");
  saved.declined = {"other"};
  saved.restore_name = "nightly-1";
  saved.disabled_versions = {1};
  KeyStates states(file, 0);
  EXPECT_TRUE(states.Set(key.meta.key, saved));
  ASSERT_TRUE(states.Save());
  EXPECT_EQ(KeyStates(file, 0).Get(key.meta.key), saved);
  Recreate();
  EXPECT_NE(KeyStates(file, 0).Restrict(key, "own"), nullptr);
  EXPECT_EQ(KeyStates(file, 1).Restrict(key, "own"), nullptr);
}

TEST(BackupMarker, CoversOnlyABackupThatHadEveryVersionOfItsTime) {
  const std::string a = "rempart/france/acme/a/u/hmac/1/5", b = "rempart/france/acme/b/v/hmac/1/6",
                    c = "rempart/france/acme/a/u/hmac/2/7";
  EXPECT_THAT(LabelsOfBackupMarker(BackupMarker("france", {a, b}), "france", {a, b, c}), ElementsAre(a, b));
  EXPECT_THAT(LabelsOfBackupMarker(BackupMarker("france", {b}), "france", {a, b, c}), IsEmpty());
}

}  // namespace
}  // namespace rempart::keys::key_state_test
