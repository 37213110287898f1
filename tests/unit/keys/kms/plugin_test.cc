#include "operator/keys/kms/plugin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <nlohmann/json.hpp>

#include "src/base/write_file.h"
#include "tests/support/soft_hsm.h"

namespace rempart::keys::kms::plugin_test {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr std::string_view kSeed = "a seed of thirty-two bytes, here";

// Keeps a ledger's records across restarts.
class Disk {
 public:
  enum class Mode { kWorks, kFull, kStalled };
  void Set(Mode mode) {
    const std::scoped_lock lock(mutex_);
    mode_ = mode;
    changed_.notify_all();
  }
  Status Append(const LedgerEntry& entry) {
    std::unique_lock lock(mutex_);
    stalled_ = mode_ == Mode::kStalled;
    changed_.notify_all();
    changed_.wait(lock, [&] { return mode_ != Mode::kStalled; });
    if (mode_ == Mode::kFull) return Fail(Error::Transient("the disk is full"));
    entries_.push_back(entry);
    return {};
  }
  void AwaitStall() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stalled_; });
  }
  std::vector<LedgerEntry> Of(const std::string& event) {
    const std::scoped_lock lock(mutex_);
    std::vector<LedgerEntry> found = entries_;
    std::erase_if(found, [&](const LedgerEntry& entry) { return !event.empty() && entry.event != event; });
    return found;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  Mode mode_ = Mode::kWorks;
  bool stalled_ = false;
  std::vector<LedgerEntry> entries_;
};

class DiskLedger final : public Ledger {
 public:
  explicit DiskLedger(Disk& disk) : disk_(disk) {}
  Status Append(const LedgerEntry& entry) override { return disk_.Append(entry); }
  LedgerHead head() const override { return {}; }

 private:
  Disk& disk_;
};

// A control plane node.
struct Node {
  Node(pkcs11::Token& shared, SimClock& time, std::string folder, bool require_ledger = false)
      : token(shared), clock(time), options{std::move(folder), "cp", require_ledger} {
    std::filesystem::create_directory(options.state_dir);
    Restart();
  }
  void Restart() {
    plugin.reset();
    const auto connect = [this] {
      ++searches;
      return Status();
    };
    const auto open = [this]() -> Result<std::unique_ptr<Ledger>> { return std::make_unique<DiskLedger>(disk); };
    const auto nodes = [this]() -> Result<std::vector<std::string>> { return other_nodes; };
    plugin = std::make_unique<Plugin>(PluginDeps{token, connect, open, clock, metrics, nodes}, options);
    plugin->Maintain();
  }
  // The key ID, or the error.
  std::string Says() const {
    const auto status = plugin->CheckStatus();
    return status ? *status : status.error().message;
  }
  // The command's error, or "".
  std::string Run(const std::string& verb, const std::vector<std::string>& arguments = {}) const {
    const auto result = plugin->Run({verb, arguments});
    return result ? "" : result.error().message;
  }
  std::string Problem() const { return plugin->Run({"list"}).value()["problem"].get<std::string>(); }
  Encrypted Encrypt() const { return plugin->Encrypt(kSeed, "uid-e").value(); }
  // The plaintext, or the error.
  std::string Decrypt(const Encrypted& encrypted) const {
    const auto plaintext = plugin->Decrypt(encrypted.ciphertext, encrypted.key_id, "uid-d");
    return plaintext ? *plaintext : plaintext.error().message;
  }

  pkcs11::Token& token;
  SimClock& clock;
  PluginOptions options;
  Metrics metrics;
  Disk disk;
  int searches = 0;
  std::vector<std::string> other_nodes;
  std::unique_ptr<Plugin> plugin;
};

class KmsPlugin : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(a_.Run("init"), ""); }
  Node Another(const std::string& name, bool require_ledger = false) {
    return {*token_, clock_, hsm_.folder() + "/" + name, require_ledger};
  }

  SoftHsm hsm_;
  SystemClock real_time_;
  SimClock clock_;
  std::unique_ptr<pkcs11::Token> token_ = pkcs11::OpenToken(hsm_.faulty_options(), SoftHsm::pin(), real_time_).value();
  Node a_ = Another("a");
};

TEST_F(KmsPlugin, EncryptGivesTheKeyIdOfStatusAndBothUsesAreRecorded) {
  const Encrypted encrypted = a_.Encrypt();
  EXPECT_EQ(encrypted.key_id, a_.Says());
  EXPECT_THAT(encrypted.ciphertext, testing::Not(HasSubstr(std::string(kSeed))));
  clock_.Advance(seconds(5));
  EXPECT_EQ(a_.Decrypt(encrypted), kSeed);
  const auto uses = a_.disk.Of("use");
  ASSERT_EQ(uses.size(), 2U);
  EXPECT_EQ(uses[0].operation + uses[0].request + uses[0].key + uses[0].reason, "encryptuid-e" + encrypted.key_id);
  EXPECT_EQ(uses[1].operation + uses[1].request, "decryptuid-d");

  a_.Restart();
  const Json row = a_.plugin->Run({"list"}).value()["versions"][0];
  EXPECT_EQ(row["lastEncrypt"], "2026-01-01T00:00:00Z");
  EXPECT_EQ(row["lastDecrypt"], "2026-01-01T00:00:05Z");
}

TEST_F(KmsPlugin, RefusesWhatItDidNotEncrypt) {
  Encrypted encrypted = a_.Encrypt();
  EXPECT_EQ(a_.plugin->Encrypt(std::string(kMaxPlaintext, 'x'), "").value().ciphertext.size(), kMaxCiphertext);
  EXPECT_FALSE(a_.plugin->Encrypt(std::string(kMaxPlaintext + 1, 'x'), ""));
  EXPECT_FALSE(a_.plugin->Encrypt("", ""));
  EXPECT_THAT(a_.Decrypt({encrypted.ciphertext, "arn:aws:kms"}), HasSubstr("is not a key ID of Rempart"));
  EXPECT_FALSE(a_.plugin->Decrypt("short", encrypted.key_id, ""));
  encrypted.ciphertext[20] ^= 1;
  EXPECT_EQ(a_.plugin->Decrypt(encrypted.ciphertext, encrypted.key_id, "").error().kind, ErrorKind::kInvalid);
  EXPECT_EQ(a_.Says(), encrypted.key_id);
}

TEST_F(KmsPlugin, StatusFailsWhenOnlyDecryptingIsForbidden) {
  hsm_.Fail("fail 0x68 C_DecryptInit");
  EXPECT_TRUE(a_.plugin->CheckStatus()) << "the last probe is still valid";
  clock_.Advance(kProbeValidFor);
  EXPECT_THAT(a_.Says(), HasSubstr("cannot encrypt and decrypt"));
  EXPECT_FALSE(a_.plugin->Ready());
}

TEST_F(KmsPlugin, FrequentStatusCallsSpareTheHsmAndTheLedger) {
  const int searches = a_.searches;
  const std::size_t records = a_.disk.Of("").size();
  for (int second = 0; second < 600; ++second) {
    clock_.Advance(seconds(1));
    a_.plugin->Maintain();
    for (int call = 0; call < 10; ++call) ASSERT_TRUE(a_.plugin->CheckStatus());
  }
  EXPECT_EQ(a_.searches - searches, seconds(600) / kRefreshEvery);
  EXPECT_EQ(a_.disk.Of("").size(), records);
}

TEST_F(KmsPlugin, NothingExpiresInAYear) {
  const Encrypted encrypted = a_.Encrypt();
  const std::size_t records = a_.disk.Of("").size();
  for (int day = 0; day < 365; ++day) {  // an API server asks again for each seed once a day
    clock_.Advance(std::chrono::days(1));
    a_.plugin->Maintain();
    ASSERT_EQ(a_.Says(), encrypted.key_id);
    ASSERT_EQ(a_.Decrypt(encrypted), kSeed);
  }
  EXPECT_EQ(a_.disk.Of("").size(), records + 365);
  EXPECT_EQ(a_.plugin->Run({"list"}).value()["versions"].size(), 1U) << "it never rotates by itself";
}

TEST_F(KmsPlugin, AnotherNodeDecryptsANewVersionAtOnceAndFollows) {
  const Node b = Another("b"), idle = Another("idle");
  ASSERT_EQ(a_.Run("rotate"), "");
  const Encrypted encrypted = a_.Encrypt();
  EXPECT_EQ(b.Decrypt(encrypted), kSeed);
  EXPECT_EQ(b.Says(), encrypted.key_id);
  clock_.Advance(kRefreshEvery);
  idle.plugin->Maintain();
  EXPECT_EQ(idle.Says(), encrypted.key_id);
}

TEST_F(KmsPlugin, TwoRotationsAtTheSameTimeEndWithOneKeyId) {
  const Node b = Another("b");
  ASSERT_TRUE(token_->Make("rempart-kms/rempart-v2-0000000000000000", pkcs11::KeyType::kAes256));
  a_.Restart();
  const Encrypted encrypted = a_.Encrypt();
  ASSERT_TRUE(token_->Make("rempart-kms/rempart-v2-ffffffffffffffff", pkcs11::KeyType::kAes256));
  clock_.Advance(kRefreshEvery);
  a_.plugin->Maintain();
  b.plugin->Maintain();
  EXPECT_EQ(a_.Says(), "rempart-v2-ffffffffffffffff");
  EXPECT_EQ(b.Says(), a_.Says());
  EXPECT_EQ(b.Decrypt(encrypted), kSeed);
}

TEST_F(KmsPlugin, RetirementReachesAllNodesAndTheirLedgers) {
  Node b = Another("b");
  const Encrypted old = a_.Encrypt();
  ASSERT_EQ(a_.Run("rotate"), "");
  (void)a_.Encrypt();
  ASSERT_EQ(a_.Run("retire", {"1"}), "");
  clock_.Advance(kRefreshEvery);
  b.plugin->Maintain();
  EXPECT_THAT(b.Decrypt(old), HasSubstr("unretire " + old.key_id));
  EXPECT_THAT(Another("new").Decrypt(old), HasSubstr("is retired"));
  ASSERT_EQ(b.Run("unretire", {"1"}), "");
  a_.Restart();
  EXPECT_EQ(a_.Decrypt(old), kSeed);
  for (Node* node : {&a_, &b}) {
    EXPECT_EQ(node->disk.Of("key-made").size(), 2U);
    EXPECT_EQ(node->disk.Of("version-retired").size(), 1U);
    EXPECT_EQ(node->disk.Of("version-unretired").size(), 1U);
  }
  EXPECT_EQ(a_.disk.Of("command").size(), 3U);
}

TEST_F(KmsPlugin, AnOlderTokenDecryptsButNeverEncrypts) {
  const Encrypted old = a_.Encrypt();
  ASSERT_EQ(a_.Run("rotate"), "");
  const Encrypted newer = a_.Encrypt();
  ASSERT_TRUE(token_->Rename(kLabelPrefix + newer.key_id, "elsewhere"));
  a_.Restart();
  EXPECT_THAT(a_.Says(), HasSubstr("it lacks " + newer.key_id));
  EXPECT_FALSE(a_.plugin->Encrypt(kSeed, ""));
  EXPECT_EQ(a_.Decrypt(old), kSeed);
  EXPECT_THAT(a_.Decrypt(newer), HasSubstr("older copy"));
  ASSERT_TRUE(token_->Rename("elsewhere", kLabelPrefix + newer.key_id));
  clock_.Advance(kRefreshWhileFailing);
  EXPECT_EQ(a_.Says(), newer.key_id);
}

TEST_F(KmsPlugin, AMissedRotationStopsEncryptionAndAForeignKeyDoesNot) {
  const Encrypted own = a_.Encrypt();
  const std::string random = own.key_id.substr(own.key_id.rfind('-') + 1);
  const auto request = [&](const std::string& id) {
    Encrypted other = own;
    other.key_id = id;
    EXPECT_NE(a_.Decrypt(other), kSeed);
    clock_.Advance(std::chrono::minutes(1));
    a_.plugin->Maintain();
  };
  request("rempart-v2-0000000000000000");
  EXPECT_EQ(a_.Says(), own.key_id);
  request("rempart-v2-" + random);
  EXPECT_THAT(a_.Says(), HasSubstr("the token is an older copy"));
  EXPECT_FALSE(a_.plugin->Encrypt(kSeed, "uid"));
  EXPECT_EQ(a_.Decrypt(own), kSeed);
}

TEST_F(KmsPlugin, ADamagedStateFileStopsInitButNotTheCluster) {
  const std::string key_id = a_.Says(), file = a_.options.state_dir + "/known-keys.json";
  ASSERT_TRUE(WriteFile(file, "{"));
  a_.Restart();
  EXPECT_EQ(a_.Says(), key_id);
  ASSERT_TRUE(token_->Destroy(kLabelPrefix + key_id));
  ASSERT_TRUE(WriteFile(file, "{"));
  a_.Restart();
  EXPECT_THAT(a_.Run("init"), HasSubstr("may have used another key"));
  std::filesystem::remove(file);
  EXPECT_EQ(a_.Run("init"), "") << "the error's advice needs no restart";
}

TEST_F(KmsPlugin, TheDocumentedRotationNeedsNoForceAlsoOverARestart) {
  a_.other_nodes = {"b", "cp"};
  ASSERT_EQ(a_.Run("rotate"), "");
  EXPECT_THAT(a_.Run("retire", {"1"}), HasSubstr("no newer version has been used to encrypt"));
  (void)a_.Encrypt();
  a_.Restart();
  EXPECT_THAT(a_.Run("retire", {"1"}),
              HasSubstr("API servers of b may still encrypt with it until 2026-01-01T00:09:00Z"));
  clock_.Advance(kRotationSpreads);
  a_.Restart();
  EXPECT_EQ(a_.Run("retire", {"1"}), "");
}

TEST_F(KmsPlugin, CommandsReportARefusedKeyUntilItDecryptsOrIsNoLongerAskedFor) {
  const Encrypted old = a_.Encrypt();
  ASSERT_EQ(a_.Run("rotate"), "");
  ASSERT_TRUE(a_.plugin->Run({"retire", {"1"}, true}));
  EXPECT_THAT(a_.disk.Of("command").back().reason, HasSubstr("with --force"));
  EXPECT_THAT(a_.Decrypt(old), HasSubstr("is retired"));
  EXPECT_THAT(a_.Problem(), HasSubstr("unretire " + old.key_id));
  ASSERT_EQ(a_.Run("unretire", {"1"}), "");
  (void)a_.Encrypt();
  ASSERT_EQ(a_.Run("retire", {"1"}), "");
  EXPECT_EQ(a_.Problem(), "");

  ASSERT_TRUE(token_->Destroy(kLabelPrefix + old.key_id));
  EXPECT_EQ(a_.Problem(), "");
  EXPECT_THAT(a_.Decrypt(old), HasSubstr("the token lacks the retired key")) << "unretire alone would not help";
  EXPECT_THAT(a_.Problem(), HasSubstr("the token lacks the retired key"));
  clock_.Advance(kRefusedKeyCounts);
  EXPECT_EQ(a_.Problem(), "");
}

TEST_F(KmsPlugin, ALostKeyCausesFewLoginsAndDelaysNoOtherKey) {
  const auto logins = [&] { return std::ranges::count(hsm_.calls(), "C_Login"); };
  const auto before = logins();
  for (int step = 0; step < 60; ++step) {
    clock_.Advance(seconds(10));
    ASSERT_THAT(a_.Decrypt({"x", "rempart-v7-0123456789abcdef"}), HasSubstr("has no key"));
  }
  const auto after = logins();
  EXPECT_THAT(after - before, testing::AllOf(testing::Ge(2), testing::Le(7)));
  clock_.Advance(seconds(10));
  EXPECT_THAT(a_.Decrypt({"x", "rempart-v8-0123456789abcdef"}), HasSubstr("has no key"));
  EXPECT_EQ(logins(), after + 1);
}

TEST_F(KmsPlugin, StatusOutlastsASlowLoginButNotOneThatNeverEnds) {
  const std::string key_id = a_.Says();
  clock_.Advance(seconds(10));  // init has just logged in
  hsm_.Fail("hang C_Login");
  EXPECT_THAT(a_.Decrypt({"x", "rempart-v7-0123456789abcdef"}), HasSubstr("logging in")) << "the key may be there";
  clock_.Advance(kProbeValidFor);
  EXPECT_EQ(a_.Says(), key_id);
  a_.plugin->Maintain();
  EXPECT_TRUE(a_.plugin->Ready());
  clock_.Advance(kLoginGrace);
  EXPECT_THAT(a_.Says(), HasSubstr("has not answered"));
  a_.plugin->Maintain();
  EXPECT_THAT(a_.Says(), HasSubstr("the HSM is unavailable"));
  hsm_.Fail("");
}

TEST_F(KmsPlugin, RepeatedRefusalsAreCountedAndSpareTheHsm) {
  const int searches = a_.searches;
  for (int version = 2; version < 1002; ++version)
    EXPECT_THAT(a_.Decrypt({"x", KeyId{version, std::string(16, '0')}.text()}), HasSubstr("has no key"));
  EXPECT_LE(a_.searches - searches, 16);
  EXPECT_EQ(a_.disk.Of("refusal").size(), 1U);
  clock_.Advance(kRefusalWindow);
  a_.plugin->Maintain();
  const auto refusals = a_.disk.Of("refusal");
  ASSERT_EQ(refusals.size(), 2U);
  EXPECT_EQ(refusals[1].count, 999);
}

TEST_F(KmsPlugin, AFullDiskDelaysRecordsAndStopsOnlyChanges) {
  const Encrypted old = a_.Encrypt();
  ASSERT_EQ(a_.Run("rotate"), "");
  (void)a_.Encrypt();
  ASSERT_EQ(a_.Run("retire", {"1"}), "");
  const std::string current = a_.Says();
  a_.disk.Set(Disk::Mode::kFull);
  EXPECT_THAT(a_.Run("rotate"), HasSubstr("the disk is full"));
  EXPECT_EQ(a_.Run("unretire", {"1"}), "");
  EXPECT_EQ(a_.Decrypt(old), kSeed);
  EXPECT_EQ(a_.Says(), current);

  a_.disk.Set(Disk::Mode::kWorks);
  a_.Restart();
  EXPECT_THAT(a_.disk.Of("use").back().reason, HasSubstr("recorded late, happened at 2026-01-01T"));
  EXPECT_EQ(a_.disk.Of("command").back().operation, "unretire");
  EXPECT_EQ(a_.disk.Of("version-unretired").size(), 1U);
}

TEST_F(KmsPlugin, ARequiredLedgerStopsAllUse) {
  Node strict = Another("strict", true);
  const Encrypted encrypted = strict.Encrypt();
  strict.disk.Set(Disk::Mode::kFull);
  EXPECT_THAT(strict.Decrypt(encrypted), HasSubstr("the disk is full"));
  EXPECT_FALSE(strict.plugin->Encrypt(kSeed, ""));
  EXPECT_THAT(strict.Says(), HasSubstr("--require-ledger"));
  strict.disk.Set(Disk::Mode::kWorks);
  EXPECT_EQ(strict.Decrypt(encrypted), kSeed);
  EXPECT_EQ(strict.Says(), encrypted.key_id);
  EXPECT_EQ(strict.disk.Of("use").size(), 2U);
}

TEST_F(KmsPlugin, AStalledDiskDelaysOneCallByASecond) {
  const Encrypted encrypted = a_.Encrypt();
  a_.disk.Set(Disk::Mode::kStalled);
  auto first = std::async(std::launch::async, [&] { return a_.Decrypt(encrypted); });
  a_.disk.AwaitStall();
  clock_.Advance(kUseRecordWait);
  EXPECT_EQ(first.get(), kSeed);
  EXPECT_EQ(a_.Decrypt(encrypted), kSeed);
  a_.disk.Set(Disk::Mode::kWorks);
  a_.Restart();
  EXPECT_EQ(a_.disk.Of("use").size(), 3U);
}

TEST(KmsRecorder, CountsWhatDoesNotFitIntoMemory) {
  Disk disk;
  SimClock clock;
  Metrics metrics;
  {
    Recorder recorder([&]() -> Result<std::unique_ptr<Ledger>> { return std::make_unique<DiskLedger>(disk); }, clock,
                      metrics);
    for (std::size_t i = 0; i < kMaxPendingRecords + 7; ++i) recorder.WriteOrKeep({.event = "use"}, kUseRecordWait);
    recorder.Enable();
    ASSERT_TRUE(recorder.Write({.event = "command"}, kUseRecordWait));
  }
  EXPECT_EQ(disk.Of("use").size(), kMaxPendingRecords);
  ASSERT_EQ(disk.Of("resume").size(), 1U);
  EXPECT_EQ(disk.Of("resume")[0].count, 7);
}

}  // namespace
}  // namespace rempart::keys::kms::plugin_test
