#include "operator/keys/admin/admin_api.h"

#include <gmock/gmock.h>

#include "operator/keys/admin/staged_restore.h"
#include "src/crypto/digest.h"
#include "tests/support/keys/admin_fixture.h"

namespace rempart::keys::admin_test::api_test {

using testing::HasSubstr;
using namespace std::chrono_literals;

struct AdminApiTest : testing::Test {
  AdminApiTest() { replica.WriteToken("t1", token); }
  http::ServiceReply Restore(const std::string& bytes, bool force = false, const std::string& who = kAdmin) const {
    return replica.Post("restore", who,
                        {{"sha256", crypto::Sha256Hex(bytes)}, {"size", bytes.size()}, {"force", force}}, bytes);
  }
  std::string Backup(const std::string& region = "france") const {
    return EncodeBackup({region, "rempart", clock.Now(), "t2", token}).value();
  }
  bool Staged() const { return std::filesystem::exists(replica.state + "/restore.backup"); }
  Json Uses(const std::string& ns = "acme") const {
    return {{"namespace", ns}, {"key", "payments"}, {"since", FormatTime(clock.Now() - 1h)}};
  }

  const TokenContent token{{"token.object", Description()}, {"a.object", "key a"}};
  FakeReviews reviews;
  SimClock clock;
  Replica replica{reviews, clock};
};

TEST_F(AdminApiTest, BackupHasOnlyOurTokenAndIsRecorded) {
  replica.WriteToken("other", {{"token.object", Description("x-rempart")}, {"b.object", "not ours"}});
  replica.before_reading = [&] { replica.WriteToken("t1", {{"late.object", "created just before"}, {"a.lock", ""}}); };
  const auto reply = replica.Post("backup", kAdmin);
  ASSERT_EQ(reply.status, 200) << reply.body;
  TokenContent wanted = token;
  wanted["late.object"] = "created just before";
  EXPECT_EQ(DecodeBackup(reply.body).value(),
            (TokenBackup{"france", "rempart", clock.Now(), "t1", wanted, KeyInventory()}));
  ASSERT_EQ(replica.records.size(), 1U);
  EXPECT_EQ(replica.records[0].event, "backup");
  EXPECT_EQ(replica.records[0].service_account, "rempart-keys-admin");
  EXPECT_EQ(replica.records[0].session, "JTI=7");
  EXPECT_EQ(replica.records[0].reason, "sha256:" + crypto::Sha256Hex(reply.body));
}

TEST_F(AdminApiTest, NoRecordMeansNoBackupButExportAndRestoreWork) {
  replica.ledger_fails = true;
  const auto reply = replica.Post("backup", kAdmin);
  EXPECT_EQ(reply.status, 503);
  EXPECT_THAT(reply.body, HasSubstr("the disk is full"));
  EXPECT_EQ(replica.Post("files", kAdmin).status, 200);
  EXPECT_EQ(Restore(Backup()).status, 200);
}

TEST_F(AdminApiTest, EveryRouteRefusesBadTokensAndTenants) {
  for (const std::string route : {"backup", "saved", "verify", "destroyed", "restore", "undo", "replaced", "remove",
                                  "stores", "remove-store", "files", "file", "uses"}) {
    for (const std::string& who : std::vector<std::string>{"", "unknown", "a b|c:d", "rempart-keys-admin|alice",
                                                           "rempart-keys|rempart-system:rempart-keys-admin", kTenant}) {
      replica.records.clear();
      EXPECT_EQ(replica.Post(route, who).status, 403) << route << " " << who;
      ASSERT_EQ(replica.records.size(), 1U);
      EXPECT_EQ(replica.records[0].event, "refusal");
      EXPECT_EQ(replica.records[0].reason, who == kTenant ? "Forbidden" : "Unauthenticated");
    }
  }
}

TEST_F(AdminApiTest, EachPermissionOpensOnlyItsOwnRoutesAndRegion) {
  reviews.permissions = {"acme:default get ledger france", "acme:default get backup germany"};
  EXPECT_EQ(replica.Post("files", kTenant).status, 200);
  EXPECT_THAT(replica.Post("backup", kTenant).body, HasSubstr("acme/default may not get sovereignregions/backup"));
  EXPECT_THAT(Restore(Backup(), true, kTenant).body, HasSubstr("may not create sovereignregions/restore"));
  EXPECT_FALSE(Staged());
}

TEST_F(AdminApiTest, AFailingApiServerIsNoRefusal) {
  reviews.error = Error::Denied("tokenreviews is forbidden");
  EXPECT_EQ(replica.Post("backup", kAdmin).status, 503);
  EXPECT_TRUE(replica.records.empty());
}

TEST_F(AdminApiTest, MalformedRequestsAreNamed) {
  EXPECT_FALSE(AdminApi::Matches("/v1/transit/keys/rempart"));
  EXPECT_EQ(replica.Post("nothing", kAdmin).status, 404);
  EXPECT_EQ(replica.api->Answer({"GET", "/v1/rempart/backup"}, {}).status, 405);
  EXPECT_EQ(replica.Post("backup", kAdmin, Json::array()).status, 400);
  EXPECT_THAT(replica.Post("backup", kAdmin, {{"pin", "yes"}}).body, HasSubstr("unknown parameter pin"));
  EXPECT_THAT(replica.Post("file", kAdmin, {{"offset", -1}}).body, HasSubstr("parameter offset"));
  EXPECT_THAT(replica.Post("restore", kAdmin, {{"force", "yes"}}).body, HasSubstr("parameter force"));
}

TEST_F(AdminApiTest, AVendorsHsmHasNoBackupOrRestore) {
  const Replica vendor(reviews, clock, 0, false);
  vendor.WriteToken("t1", token);
  EXPECT_THAT(vendor.Post("backup", kAdmin).body, HasSubstr("own tools"));
}

TEST_F(AdminApiTest, RestoreKeepsATokenThatHasOtherKeysEvenWithForce) {
  replica.stores[0].labels = std::set<std::string>{"rempart/france/acme/a/u/hmac/2/9"};
  replica.opened = std::set<std::string>{"rempart/france/acme/a/u/hmac/1/5"};
  EXPECT_THAT(Restore(Backup(), true).body, HasSubstr(R"("stores":["restored-1"])"));
  EXPECT_FALSE(Staged());
  EXPECT_EQ(ListRestoredStores(replica.state).size(), 1U);
}

TEST_F(AdminApiTest, RestoreAddsNoStoreForDestroyedKeysAlone) {
  replica.stores[0].labels = std::set<std::string>{"rempart/france/acme/b/v/hmac/1/9"};
  replica.opened = replica.expected.destroyed = {"rempart/france/acme/a/u/hmac/1/5"};
  EXPECT_THAT(Restore(Backup()).body, HasSubstr(R"("stores":[])"));
}

TEST_F(AdminApiTest, RestoreOverATokenThatDoesNotOpenNeedsForce) {
  replica.stores[0].labels = Fail(Error::Transient("the HSM is closed"));
  EXPECT_THAT(Restore(Backup()).body, HasSubstr("--force"));
  EXPECT_FALSE(Staged() || replica.frozen);
  EXPECT_EQ(replica.restarts, 0);
  EXPECT_EQ(Restore(Backup(), true).status, 200);
  EXPECT_TRUE(Staged() && replica.frozen);
  EXPECT_EQ(replica.restarts, 1);
  EXPECT_EQ(replica.records.back().event, "restore");
}

TEST_F(AdminApiTest, ABackupThatDoesNotOpenIsNotStagedEvenWithForce) {
  replica.opened = Fail(Error::Invalid("another PIN"));
  EXPECT_THAT(Restore(Backup(), true).body, HasSubstr("another PIN"));
  EXPECT_FALSE(Staged());
  EXPECT_EQ(replica.restarts, 0);
}

TEST_F(AdminApiTest, OnlyAReplacedTokenCanBeFetchedAndOnlyWithItsDigestRemoved) {
  const std::string name = "replaced-token-1.backup", file = replica.dir.Write("state/" + name, "keys");
  replica.dir.Write("state/refused-pin", "keys");
  const std::string digest = crypto::Sha256Hex("keys");
  for (const std::string& path : {std::string("refused-pin"), "../state/" + name}) {
    EXPECT_EQ(replica.Post("replaced", kAdmin, {{"path", path}}).status, 400);
    EXPECT_EQ(replica.Post("remove", kAdmin, {{"path", path}, {"sha256", digest}}).status, 400);
  }
  EXPECT_EQ(replica.Post("remove", kAdmin, {{"path", name}, {"sha256", "0"}}).status, 409);
  EXPECT_EQ(replica.Post("replaced", kAdmin, {{"path", name}}).body, "keys");
  EXPECT_EQ(replica.records.back().event, "backup");
  EXPECT_EQ(replica.Post("remove", kAdmin, {{"path", name}, {"sha256", digest}}).status, 200);
  EXPECT_FALSE(std::filesystem::exists(file));
  EXPECT_THAT(replica.Post("undo", kAdmin).body, HasSubstr("no restore to undo"));
}

TEST_F(AdminApiTest, ARestoreThatCouldNotKeepTheTokenIsNotStaged) {
  const std::string backup = Backup();
  replica.dir.Write("tokens/t1/large.object", std::string(kMaxTokenBytes, 'x'));
  EXPECT_THAT(Restore(backup, true).body, HasSubstr("use a volume snapshot"));
  EXPECT_FALSE(Staged());
}

TEST_F(AdminApiTest, RestoreIntoAnEmptyTokenNeedsNoOpenHsm) {
  replica.stores[0].labels = Fail(Error::Transient("the HSM is closed"));
  replica.dir.Remove("tokens/t1/a.object");
  EXPECT_EQ(Restore(Backup()).status, 200);
}

TEST_F(AdminApiTest, RestoreRefusesAnotherRegionAndBrokenUploads) {
  const std::string bytes = Backup(), sum = crypto::Sha256Hex(bytes);
  EXPECT_THAT(Restore(Backup("germany"), true).body, HasSubstr("from the region germany"));
  EXPECT_EQ(Restore("no backup", true).status, 400);
  EXPECT_EQ(replica.Post("restore", kAdmin, {{"sha256", "0"}, {"size", bytes.size()}}, bytes).status, 400);
  EXPECT_EQ(replica.Post("restore", kAdmin, {{"sha256", sum}, {"size", kMaxBackupBytes + 1}}, bytes).status, 400);
  EXPECT_EQ(replica.Post("restore", kAdmin, {{"sha256", sum}, {"size", bytes.size()}, {"offset", 9}}, "x").status, 409);
  EXPECT_FALSE(Staged());
  EXPECT_EQ(replica.restarts, 0);
}

TEST_F(AdminApiTest, OnlySegmentsAndPublicKeysLeaveTheStateFolder) {
  replica.WriteSegment(1, "0123456789");
  replica.dir.Write("state/ledger/" + SegmentName(1) + ".zst", "compressed meanwhile");
  replica.dir.Write("state/ledger.pub.pem", "pem");
  const std::vector<std::string> others{"refused-pin", "restore.backup", "ledger/.ledger", "revoked/" + SegmentName(1)};
  for (const std::string& name : others) {
    replica.dir.Write("state/" + name, "secret");
    EXPECT_EQ(replica.Post("file", kAdmin, {{"path", name}}).status, 400) << name;
  }
  for (const char* path : {"../tokens/t1/a.object", "ledger/../refused-pin", "/ledger.pub.pem", ""})
    EXPECT_EQ(replica.Post("file", kAdmin, {{"path", path}}).status, 400) << path;
  std::filesystem::create_symlink(replica.tokens + "/t1/a.object", replica.state + "/ledger-link.pub.pem");
  EXPECT_NE(replica.Post("file", kAdmin, {{"path", "ledger-link.pub.pem"}}).status, 200);

  EXPECT_EQ(Json::parse(replica.Post("files", kAdmin).body), Json::parse(R"({"replica": 0, "replicas": [0], "files": [
      {"path": "ledger.pub.pem", "size": 3}, {"path": "ledger/ledger-000000000001.jsonl", "size": 10}]})"));
  EXPECT_EQ(replica.Post("file", kAdmin, {{"path", "ledger/" + SegmentName(1)}, {"offset", 7}}).body, "789");
  EXPECT_EQ(replica.Post("file", kAdmin, {{"path", "ledger/" + SegmentName(2)}}).status, 404);
  EXPECT_EQ(replica.records.back().event, "export");
}

TEST_F(AdminApiTest, TenantsSeeOnlyTheirOwnRecordsSinceTheirNamespaceExists) {
  const WallTime now = clock.Now();
  replica.namespace_created = now - 10min;
  replica.WriteSegment(1, Record(1, now - 20min) + Record(2, now - 5min) + Record(3, now, "other"));
  const Json records = Json::parse(replica.Post("uses", kTenant, Uses()).body).at("records");
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].at("pod"), "pod-2");
  EXPECT_FALSE(records[0].contains("number") || records[0].contains("prev"));
  EXPECT_EQ(replica.Post("uses", kTenant, Uses("other")).status, 403);
  EXPECT_THAT(replica.Post("uses", kAdmin, Uses("other")).body, HasSubstr("pod-3"));

  Json query = Uses();
  query["cursor"] = "1-1";
  EXPECT_EQ(replica.Post("uses", kTenant, query).status, 410);
  replica.namespace_created.reset();
  EXPECT_EQ(replica.Post("uses", kTenant, Uses()).status, 404);
}

}  // namespace rempart::keys::admin_test::api_test
