#include "operator/keys/kms/kms_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/keys/kms/node_state.h"

namespace rempart::keys::kms::plan_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

constexpr WallTime kNow(std::chrono::hours(490'000));

std::string Id(int version, char digit = 'a') { return KeyId{version, std::string(16, digit)}.text(); }
std::string Key(int version, char digit = 'a') { return kLabelPrefix + Id(version, digit); }

// The labels that the command creates, or its error.
std::string Planned(const Command& command, const NodeFacts& facts) {
  const auto plan = PlanCommand(command, facts, std::string(16, 'f'));
  if (!plan) return "refused: " + plan.error().message;
  std::string labels;
  for (const Label& label : plan->create) labels += (labels.empty() ? "" : " ") + label.text();
  return labels;
}
std::string Planned(const Command& command, const Labels& token, const Labels& known) {
  return Planned(command, NodeFacts{.token = token, .state = {.known = known}});
}

// Node a, which has seen all of the token.
NodeFacts Seen(const Labels& token) { return {.token = token, .state = {.known = token}, .node = "a", .now = kNow}; }
KeyId IdOf(int version, char digit = 'a') { return {version, std::string(16, digit)}; }

TEST(KmsVersions, StoredNamesKeepTheirForm) {
  for (const char* text :
       {"rempart-kms/rempart-v3-9f86d081884c7d65", "rempart-kms/rempart-v3-9f86d081884c7d65/retired/1",
        "rempart-kms/rempart-v3-9f86d081884c7d65/unretired/12"}) {
    const Label label = ParseLabel(text).value_or(Label{});
    EXPECT_EQ(label.text(), text);
    EXPECT_EQ(label.id, (KeyId{3, "9f86d081884c7d65"}));
  }
  for (const char* text : {"", "rempart-v1-", "rempart-v0-9f86d081884c7d65", "rempart-v01-9f86d081884c7d65",
                           "rempart-v-1-9f86d081884c7d65", "rempart-v2147483647-9f86d081884c7d65",
                           "rempart-v1-9F86D081884C7D65", "rempart-v1-9f86d081884c7d65/retired/1"})
    EXPECT_FALSE(ParseKeyId(text)) << text;
  for (const char* rest : {"/", "/retired/", "/retired/1x", "/other/1"})
    EXPECT_FALSE(ParseLabel(Key(1) + rest)) << rest;
}

TEST(KmsVersions, NumbersOrderVersionsAndMarkers) {
  const auto versions = ReadVersions({Key(10), Key(9), Key(9) + "/retired/9", Key(9) + "/unretired/10"}, {});
  ASSERT_EQ(versions.size(), 2U);
  EXPECT_EQ(versions[1].id.version, 10);
  EXPECT_FALSE(versions[0].retired);
}

TEST(KmsPlan, ReportsWhatIsWrongWithAToken) {
  const auto problem = [](const Labels& token, const Labels& known) {
    const Status right = CheckToken(token, known);
    return right ? "" : right.error().reason;
  };
  const std::string retired = Key(1) + "/retired/1";
  EXPECT_EQ(problem({}, {}), kNotInitialized);
  EXPECT_EQ(problem({}, {Key(1)}), kEmptyToken);
  EXPECT_EQ(problem({Key(1, 'b'), Key(2, 'b')}, {Key(1)}), kWrongToken);
  EXPECT_EQ(problem({Key(1)}, {Key(1), Key(2)}), kOlderToken);
  EXPECT_EQ(problem({Key(2)}, {Key(1), Key(2)}), kOlderToken);
  EXPECT_EQ(problem({Key(1), Key(2, 'b')}, {Key(1), Key(2)}), kOlderToken) << "restored, and rotated by a new node";
  EXPECT_EQ(problem({Key(1), Key(2)}, {Key(1), Key(2), retired}), kOlderToken) << "a restore undoes no retirement";
  EXPECT_EQ(problem({Key(1), retired}, {}), kOlderToken);
  EXPECT_EQ(problem({Key(1), Key(2)}, {}), "") << "a new node";
  EXPECT_EQ(problem({Key(1), Key(2)}, {Key(1)}), "");
  EXPECT_EQ(problem({Key(2), retired}, {Key(1), Key(2)}), "") << "a retired key may be deleted";
}

TEST(KmsPlan, InitCreatesOnlyTheVeryFirstKey) {
  EXPECT_EQ(Planned({"init"}, {}, {}), Key(1, 'f'));
  EXPECT_EQ(Planned({"init"}, {Key(1)}, {}), "");
  EXPECT_THAT(Planned({"init"}, {}, {Key(1)}), HasSubstr("refused: the token is empty"));
  for (const char* verb : {"rotate", "recover"}) EXPECT_THAT(Planned({verb}, {}, {}), HasSubstr("kms init"));
}

TEST(KmsPlan, RetiresAnyVersionButTheCurrentOne) {
  const Labels token{Key(1), Key(1) + "/retired/1", Key(2), Key(2, 'b'), Key(3)};
  EXPECT_THAT(Planned({"retire", {"3"}, true}, token, token), HasSubstr("is the current version"));
  EXPECT_THAT(Planned({"retire", {"4"}}, token, token), HasSubstr("there is no version 4"));
  EXPECT_THAT(Planned({"retire", {"2"}}, token, token), HasSubstr("give the key ID"));
  EXPECT_THAT(Planned({"retire"}, token, token), HasSubstr("give one version"));
  EXPECT_EQ(Planned({"retire", {Id(2)}, true}, token, token), Key(2) + "/retired/1");
  EXPECT_EQ(Planned({"retire", {"1"}}, token, token), "");
  EXPECT_EQ(Planned({"unretire", {"1"}}, token, token), Key(1) + "/unretired/2");
  EXPECT_THAT(Planned({"unretire", {"1"}}, {Key(1) + "/retired/1", Key(2)}, {}), HasSubstr("restore it first"));
}

TEST(KmsPlan, RetireWaitsUntilANewerVersionHasEncrypted) {
  NodeFacts facts = Seen({Key(1), Key(2), Key(3)});
  facts.state.uses[Id(1)].encrypt = facts.state.uses[Id(2)].decrypt = kNow;
  EXPECT_THAT(Planned({"retire", {"1"}}, facts),
              AllOf(HasSubstr("no newer version has been used to encrypt"), HasSubstr("--force")));
  EXPECT_EQ(Planned({"retire", {"1"}, true}, facts), Key(1) + "/retired/1");
  facts.state.uses[Id(2)].encrypt = kNow;
  EXPECT_EQ(Planned({"retire", {"1"}}, facts), Key(1) + "/retired/1");
  EXPECT_THAT(Planned({"retire", {"2"}}, facts), HasSubstr("no newer version has been used to encrypt"));
  facts.token.insert(Key(2) + "/retired/1");
  EXPECT_THAT(Planned({"retire", {"1"}}, facts), HasSubstr("no newer version has been used to encrypt"))
      << "nothing can be under 2";
}

TEST(KmsPlan, RetireWaitsForTheOtherApiServersOfASharedToken) {
  NodeFacts facts = Seen({Key(1), Key(2)});
  facts.state.uses[Id(2)] = {.encrypt = kNow, .first_seen = kNow};
  facts.other_nodes = {"b"};
  facts.now += kRotationSpreads - std::chrono::seconds(1);
  EXPECT_THAT(Planned({"retire", {"1"}}, facts), HasSubstr("API servers of b may still encrypt with it"));
  facts.now = kNow + kRotationSpreads;
  EXPECT_EQ(Planned({"retire", {"1"}}, facts), Key(1) + "/retired/1");
}

TEST(KmsPlan, OnlyOneCopyOfATokenCreatesKeys) {
  NodeFacts facts = Seen({Key(1), Key(2)});
  facts.other_nodes = {"b"};
  EXPECT_EQ(Planned({"rotate"}, facts), Key(3, 'f')) << "a network HSM";
  facts.shared_token = false;
  facts.state.uses[Id(1)].created_by = "a";
  facts.state.uses[Id(2)].created_by = "b";  // its disk was cloned
  EXPECT_THAT(Planned({"rotate"}, facts), HasSubstr("is a copy, also used on b"));
  EXPECT_EQ(Planned({"rotate", {}, true}, facts), Key(3, 'f'));
  facts.token.erase(Key(2));
  EXPECT_THAT(Planned({"recover", {Id(2)}}, facts), HasSubstr("is a copy"));
  facts.state.uses[Id(2)].created_by = "a";
  EXPECT_EQ(Planned({"recover", {Id(2)}}, facts), Key(2) + "/retired/1 " + Key(3, 'f'));
}

TEST(KmsPlan, ATokenWithoutTheExpectedKeyIsRefused) {
  for (const Labels& token : {Labels{}, Labels{Key(1, 'b')}}) {
    NodeFacts facts = Seen(token);
    facts.expected = IdOf(1);
    for (const char* verb : {"init", "rotate", "recover"})
      EXPECT_THAT(Planned({verb, {}, true}, facts), HasSubstr("lacks the cluster's key " + Id(1)));
  }
  EXPECT_TRUE(CheckToken({Key(1) + "/retired/1", Key(2)}, {}, IdOf(1))) << "the setting outlasts the key";
}

TEST(KmsPlan, KeysThatThisNodeNeverSawAreMissedToo) {
  NodeFacts asked = Seen({Key(1), Key(2)}), skipping = Seen({Key(1), Key(3)});
  asked.refused = {IdOf(2, 'b')};
  for (NodeFacts facts : {asked, skipping}) {
    facts.state.uses[Id(2)].encrypt = facts.state.uses[Id(3)].encrypt = kNow;
    EXPECT_FALSE(CheckNeededKeys(facts));
    for (const Command& command : {Command{"init"}, Command{"rotate"}, Command{"retire", {"1"}}})
      EXPECT_THAT(Planned(command, facts), HasSubstr("the token lacks")) << command.verb;
  }
  EXPECT_THAT(Planned({"unretire", {"2"}}, skipping), HasSubstr("the token lacks version 2"));
  EXPECT_THAT(Planned({"recover"}, asked), HasSubstr("recover " + Id(2, 'b')));
  EXPECT_EQ(Planned({"recover", {Id(2, 'b')}}, asked), Key(2, 'b') + "/retired/1 " + Key(3, 'f'));
  EXPECT_EQ(Planned({"recover", {Id(2, '0')}}, skipping), Key(2, '0') + "/retired/1");
  EXPECT_TRUE(CheckNeededKeys(Seen({Key(1), Key(2, '0') + "/retired/1", Key(3)})));
  EXPECT_LT(AllVersions(Seen({Key(999'999'999)})).size(), 100U);
}

TEST(KmsPlan, RecoverNeedsTheLostKeysNamed) {
  const Labels known{Key(1), Key(2), Key(3)};
  EXPECT_THAT(Planned({"recover", {Id(3)}}, {Key(1)}, known), HasSubstr("recover " + Id(2) + " " + Id(3)));
  EXPECT_THAT(Planned({"recover", {Id(1), Id(2), Id(3)}}, {Key(1, 'b')}, known), HasSubstr("another token"));
  EXPECT_EQ(Planned({"recover"}, {Key(1), Key(2)}, {Key(1), Key(2), Key(1) + "/retired/1"}), Key(1) + "/retired/1");
}

TEST(KmsPlan, AnInterruptedRecoverNeverBringsAKeyIdBack) {
  const Labels known{Key(1), Key(1) + "/retired/1", Key(2), Key(3), Key(4)};
  for (Labels token : {Labels{}, Labels{Key(1), Key(2)}}) {
    for (int steps = 0; !CheckToken(token, known); ++steps) {
      ASSERT_LT(steps, 10);
      Command command{"recover"};
      for (const Version& version : ReadVersions(token, known))
        if (!version.present && !version.retired) command.arguments.push_back(version.id.text());
      const auto plan = PlanCommand(command, {.token = token, .state = {.known = known}}, std::string(16, 'f'));
      ASSERT_TRUE(plan && !plan->create.empty());
      token.insert(plan->create.front().text());  // and then it crashes
    }
    EXPECT_EQ(ReadVersions(token, known).back().id.text(), Id(5, 'f'));
  }
}

TEST(KmsNodeState, IsReadBackOrRefused) {
  const NodeState state{
      {Key(1), Key(2)}, {Key(2)}, {{Id(1), {.decrypt = kNow, .first_seen = kNow, .created_by = "a"}}}};
  EXPECT_EQ(DecodeNodeState(EncodeNodeState(state)).value_or(NodeState{}), state);
  for (const char* text : {"", "[]", "{}", R"({"known":[1],"unrecorded":[]})", R"({"known":["x"],"unrecorded":[]})"})
    EXPECT_FALSE(DecodeNodeState(text)) << text;
}

}  // namespace
}  // namespace rempart::keys::kms::plan_test
