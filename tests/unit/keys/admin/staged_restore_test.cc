#include "operator/keys/admin/staged_restore.h"

#include <gmock/gmock.h>

#include "operator/keys/admin/folder_entries.h"
#include "tests/support/keys/admin_fixture.h"

namespace rempart::keys::admin_test::restore_test {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;

struct StagedRestoreTest : testing::Test {
  void Stage() const { ASSERT_TRUE(StageRestore(replica.state, EncodeBackup(backup).value())); }
  void ApplyAndCheck() const {
    const Status applied = ApplyStagedRestore(replica.state, replica.tokens);
    ASSERT_TRUE(applied) << applied.error().message;
    EXPECT_THAT(FindTokenFolders(replica.tokens, "rempart").value(), ElementsAre("new"));
    EXPECT_EQ(ReadTokenContent(replica.tokens + "/new").value(), backup.files);
    EXPECT_TRUE(fs::exists(replica.state + "/restored"));
    EXPECT_FALSE(fs::exists(replica.state + "/restore.backup") || fs::exists(replica.tokens + "/.restore"));
  }
  std::vector<TokenContent> Kept() const {
    std::vector<TokenContent> kept;
    const auto names = FolderEntries(replica.state).value();
    for (const std::string& name : names)
      if (name.ends_with(".backup")) kept.push_back(DecodeBackup(Content(replica.state + "/" + name)).value().files);
    return kept;
  }

  FakeReviews reviews;
  SimClock clock;
  Replica replica{reviews, clock};
  const TokenContent present{{"token.object", Description()}, {"b.object", "key b"}};
  TokenBackup backup{"france", "rempart", clock.Now(), "new", {{"token.object", Description()}, {"a.object", "key a"}}};
};

TEST_F(StagedRestoreTest, DoesNothingWithoutAStagedBackup) {
  EXPECT_TRUE(ApplyStagedRestore(replica.state, ""));
  EXPECT_TRUE(fs::is_empty(replica.state));
}

TEST_F(StagedRestoreTest, ReplacesOurTokenKeepsItAndLeavesOthers) {
  Stage();
  replica.WriteToken("old", present);  // also a key that was created after the backup was staged is kept
  replica.WriteToken("other", {{"token.object", Description("other")}});
  replica.dir.Write("state/refused-pin", "digest");
  ApplyAndCheck();
  EXPECT_THAT(Kept(), ElementsAre(present));
  EXPECT_THAT(FolderEntries(replica.tokens).value(), ElementsAre("new", "other"));
  EXPECT_FALSE(fs::exists(replica.state + "/refused-pin"));
  EXPECT_EQ(fs::status(replica.tokens + "/new/a.object").permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(StagedRestoreTest, ReplacesTheSameTokenWhoseDescriptionIsLost) {
  replica.WriteToken("new", {{"token.object", ""}, {"b.object", "key b"}});
  Stage();
  ApplyAndCheck();
}

TEST_F(StagedRestoreTest, GoesOnAfterACrashWhileWriting) {
  replica.WriteToken("old", present);
  replica.WriteToken(".restore/new", {{"a.object", "ke"}, {"stray.object", "x"}});
  Stage();
  ApplyAndCheck();
  EXPECT_THAT(Kept(), ElementsAre(present));
}

TEST_F(StagedRestoreTest, GoesOnAfterACrashBetweenTheRenames) {
  replica.WriteToken(".restore/old-old", present);
  replica.WriteToken(".restore/new", backup.files);
  replica.WriteToken("by-prepare-token", {{"token.object", Description()}});
  Stage();
  ApplyAndCheck();
  EXPECT_THAT(Kept(), ElementsAre()) << "an undo must not go to the empty token";
}

TEST_F(StagedRestoreTest, GoesOnAfterAFailureAtTheLastStep) {
  replica.WriteToken("old", present);
  Stage();
  fs::create_directory(replica.state + "/restored.part");  // where WriteFile wants a file
  ASSERT_FALSE(ApplyStagedRestore(replica.state, replica.tokens));
  fs::remove(replica.state + "/restored.part");
  ApplyAndCheck();
  EXPECT_THAT(Kept(), ElementsAre(present));
}

TEST_F(StagedRestoreTest, ADamagedBackupChangesNothing) {
  replica.WriteToken("old", present);
  const std::string bytes = EncodeBackup(backup).value();
  ASSERT_TRUE(StageRestore(replica.state, bytes.substr(0, bytes.size() - 1)));
  EXPECT_TRUE(ApplyStagedRestore(replica.state, replica.tokens)) << "the service must start without a shell's help";
  EXPECT_TRUE(fs::is_empty(replica.state));
  EXPECT_EQ(ReadTokenContent(replica.tokens + "/old").value(), present);
}

TEST_F(StagedRestoreTest, DecodingNamesWhatIsWrong) {
  const Json good = Json::parse(zstd::Decompress(EncodeBackup(backup).value(), 1U << 20U).value());
  const std::vector<std::pair<const char*, const char*>> cases{{R"({"kind": "Other"})", "key backup"},
                                                               {R"({"version": 3})", "version"},
                                                               {R"({"created": 1})", "created"},
                                                               {R"({"folder": ".."})", "folder"},
                                                               {R"({"folder": "/etc"})", "folder"},
                                                               {R"({"files": []})", "files"},
                                                               {R"({"files": {"../a": ""}})", "plain name"},
                                                               {R"({"files": {"a.object": "!"}})", "base64"},
                                                               {R"({"files": {"a.object": "eA=="}})", "checksum"},
                                                               {R"({"files": {"a.object": null}})", "checksum"},
                                                               {R"({"token": "other"})", "the token that it names"}};
  for (const auto& [patch, words] : cases) {
    Json json = good;
    json.merge_patch(Json::parse(patch));
    const auto decoded = DecodeBackup(zstd::Compress(json.dump()).value());
    ASSERT_FALSE(decoded) << patch;
    EXPECT_THAT(decoded.error().message, HasSubstr(words));
  }
}

}  // namespace rempart::keys::admin_test::restore_test
