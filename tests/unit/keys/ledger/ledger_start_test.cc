// A ledger with an anchor, on the real disk: what may happen to its files while the service runs or is stopped.
#include "operator/keys/ledger/ledger_start.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <thread>

#include "operator/keys/ledger/ledger_anchor.h"
#include "src/base/read_file.h"
#include "tests/support/temp_dir.h"
#include "tests/unit/keys/ledger/ledger_fixture.h"

namespace rempart::keys::ledger_start_test {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;
using namespace test;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct MemoryAnchor final : AnchorStore {
  Result<std::optional<Anchor>> Load() override { return saved; }
  Status Save(const Anchor& anchor) override {
    if (!fails || saves_anyway) saved = anchor;
    return fails ? Fail(Error::Transient("the HSM is unavailable")) : Status();
  }
  std::optional<Anchor> saved;
  bool fails = false, saves_anyway = false;
};

class LedgerStartTest : public ::testing::Test {
 protected:
  Result<std::unique_ptr<Ledger>> Start(const std::vector<std::string>& new_ledger = {}) {
    LedgerOptions options = Signing(segment_bytes);
    options.anchor = anchor;
    options.verify = [](std::string_view line) -> Result<WallTime> {
      const auto signed_one = VerifyCheckpoint(line, {&SigningKey().public_key(), 1});
      if (!signed_one) return Fail(signed_one.error());
      return signed_one->checkpoint.time;
    };
    return StartLedger({dir.path(), "france", new_ledger}, options, clock, metrics);
  }
  void RunOnce(int uses = 2) {
    const auto ledger = Start();
    ASSERT_TRUE(ledger) << ledger.error().message;
    for (int i = 0; i < uses; ++i) ASSERT_TRUE((*ledger)->Append(Use(std::to_string(i))));
  }
  // As a version without anchors does; without a key, as somebody who only has the files.
  void AppendWithoutAnchor(LedgerOptions options, int uses) {
    options.folder = dir / "ledger";
    const auto ledger = Ledger::Open(options, clock, metrics);
    ASSERT_TRUE(ledger) << ledger.error().message;
    for (int i = 0; i < uses; ++i) ASSERT_TRUE((*ledger)->Append(Use("other")));
  }
  // Returns the value for --new-ledger.
  std::string ExpectRefused(const std::string& why) {
    const std::string before = All();
    const std::string anchored = anchor->saved ? ToText(anchor->saved->head) : "";
    const auto ledger = Start();
    EXPECT_FALSE(ledger);
    if (ledger) return "";
    const std::string& message = ledger.error().message;
    EXPECT_EQ(ledger.error().reason, kLedgerRefused);
    EXPECT_THAT(message, AllOf(HasSubstr(why), HasSubstr("--new-ledger ")));
    EXPECT_EQ(All(), before);
    EXPECT_EQ(anchor->saved ? ToText(anchor->saved->head) : "", anchored);
    const std::string rest = message.substr(message.find("--new-ledger ") + 13);
    return rest.substr(0, rest.find(' '));
  }
  std::vector<std::string> Files(const std::string& folder, const std::string& prefix) const {
    std::vector<std::string> files;
    std::error_code error;
    for (const auto& entry : fs::directory_iterator(dir / folder, error))
      if (entry.path().filename().string().starts_with(prefix)) files.push_back(entry.path());
    std::ranges::sort(files);
    return files;
  }
  std::vector<std::string> Segments() const { return Files("ledger", "ledger-"); }
  std::vector<std::string> Former() const { return Files("", "former-ledger-"); }
  static std::string Read(const std::string& file) { return *ReadFile(file, 1'000'000); }
  std::string All() const {
    std::string all;
    for (const std::string& file : Segments()) all += Read(file);
    return all;
  }
  static std::vector<std::string> Events(const std::string& text) {
    std::vector<std::string> events;
    for (const LedgerRecord& record : RecordsIn(text)) events.push_back(record.entry.event);
    return events;
  }
  static bool Proven(const std::string& text) {
    return VerifyLedger({CopyOf("all", text)}, {SigningKey().public_key()}, {}).answer ==
           LedgerVerdict::Answer::kProven;
  }
  static void AwaitAnchor(const Ledger& ledger, std::uint64_t number) {
    while (ledger.anchored() < number) std::this_thread::yield();
  }

  kube::test::TempDir dir;
  const std::string first = "ledger/" + SegmentName(1);
  std::size_t segment_bytes = 1'000'000;
  std::shared_ptr<MemoryAnchor> anchor = std::make_shared<MemoryAnchor>();
  SimClock clock;
  Metrics metrics;
};

TEST_F(LedgerStartTest, TheAnchorFollowsStartCheckpointAndStop) {
  auto ledger = *Start();
  EXPECT_EQ(anchor->saved->head.number, 0U);
  clock.Advance(60s);
  AwaitAnchor(*ledger, 2);
  EXPECT_EQ(ToText(anchor->saved->head), ToText(ledger->head()));
  EXPECT_FALSE(anchor->saved->closed);
  ASSERT_TRUE(ledger->Append(Use("a")));
  ledger.reset();
  EXPECT_THAT(Events(All()), ElementsAre("start", "checkpoint", "use", "checkpoint"));
  EXPECT_EQ(anchor->saved->head.number, 4U);
  EXPECT_TRUE(anchor->saved->closed);
  ledger = *Start();
  EXPECT_EQ(ledger->anchored(), 4U);
  EXPECT_FALSE(anchor->saved->closed);
}

TEST_F(LedgerStartTest, NothingIsWrittenUntilTheAnchorIsOpen) {
  RunOnce();
  const std::string before = All();
  anchor->fails = true;
  EXPECT_EQ(Start().error().kind, ErrorKind::kTransient);
  EXPECT_EQ(All(), before);
}

TEST_F(LedgerStartTest, ARewrittenPastIsRefused) {
  RunOnce();  // 4 records
  for (const auto& [records, why] :
       {std::pair(0, "is empty"), std::pair(3, "ends with record 3"), std::pair(4, "record 4 has the SHA-256"),
        std::pair(9, "record 4 has the SHA-256")}) {
    fs::remove_all(dir / "ledger");
    AppendWithoutAnchor({}, records);
    ExpectRefused(why);
  }
}

TEST_F(LedgerStartTest, RecordsAfterACleanStopNeedOurSignature) {
  RunOnce();
  const std::string whole = All();
  AppendWithoutAnchor({}, 1);
  ExpectRefused("stopped after record 4");

  const auto other = crypto::PrivateKey::Generate(crypto::KeyKind::kEcdsaP256);
  AppendWithoutAnchor({.sign = [&](std::string_view text) { return other->Sign(text); }}, 1);
  ExpectRefused("not from this HSM's ledger key");

  dir.Write(first, whole);
  AppendWithoutAnchor(Signing(1'000), 20);  // a downgrade: the anchor is now in an earlier segment
  const std::string second = Segments().at(1);
  fs::rename(second, dir / "aside");
  ExpectRefused("do not follow from record 4");
  fs::rename(dir / "aside", second);
  RunOnce();
  EXPECT_TRUE(Proven(All()));
}

TEST_F(LedgerStartTest, UnsignedRecordsAfterACrashAreCounted) {
  RunOnce();
  anchor->saved->closed = false;
  AppendWithoutAnchor({}, 3);
  RunOnce();
  EXPECT_THAT(All(), HasSubstr(R"("event":"start","region":"france","unsigned":3})"));
  EXPECT_TRUE(Proven(All()));
}

TEST_F(LedgerStartTest, AnUpgradeNeedsACheckpointOfOurKey) {
  AppendWithoutAnchor({}, 2);
  ExpectRefused("has no checkpoint");
  AppendWithoutAnchor(Signing(), 1);
  AppendWithoutAnchor({.segment_bytes = 300}, 5);  // killed, with the last checkpoint in an earlier segment
  RunOnce();
  EXPECT_THAT(All(), HasSubstr(R"("unsigned":5})"));
}

TEST_F(LedgerStartTest, TheAnchorMayBeThePrevOfTheFirstRecord) {
  segment_bytes = 1'000;
  RunOnce(0);
  const Anchor earlier{anchor->saved->head};
  AppendWithoutAnchor({.segment_bytes = 1}, 1);
  fs::remove(dir / first);
  anchor->saved = earlier;
  anchor->saved->head.hash = std::string(64, 'a');
  ExpectRefused("do not follow from");
  anchor->saved = earlier;
  RunOnce();
}

TEST_F(LedgerStartTest, NewLedgerWorksOnceAndKeepsTheFormer) {
  RunOnce();
  const std::string head = ToText(anchor->saved->head);
  dir.Write(first, "damaged\n");
  const std::string value = ExpectRefused("is no record");
  EXPECT_EQ(value, head);
  EXPECT_FALSE(Start({"4:" + std::string(64, 'a')}));
  EXPECT_TRUE(Start({"other", value}));
  ASSERT_EQ(Former().size(), 1U);
  EXPECT_EQ(Read(Former()[0] + "/" + SegmentName(1)), "damaged\n");
  EXPECT_EQ(Events(All()).front(), "new-ledger");
  EXPECT_THAT(All(), HasSubstr(R"("former":")" + head));
  EXPECT_TRUE(Proven(All()));
  EXPECT_TRUE(Start({value}));
  dir.Write(first, "damaged\n");
  EXPECT_FALSE(Start({value}));
  EXPECT_EQ(Former().size(), 1U);
}

TEST_F(LedgerStartTest, ARestoredAnchorIsAcceptedAndATruncatedLedgerIsNot) {
  segment_bytes = 1;
  RunOnce();
  const Anchor restored = anchor->saved.value();
  for (int i = 0; i < 3; ++i) {
    clock.Advance(1h);
    RunOnce();
  }
  while (Segments().size() > 3) fs::remove(Segments().front());  // compressed, or pruned
  for (const WallTime saved : {restored.saved, WallTime()}) {
    anchor->saved = {restored.head, true, saved};
    clock.Advance(1h);
    RunOnce();
  }
  EXPECT_THAT(All(), AllOf(HasSubstr("AnchorRestored"), HasSubstr(R"("former":")" + ToText(restored.head))));
  fs::remove(Segments().back());
  ExpectRefused("its anchor in the HSM names record");
}

TEST_F(LedgerStartTest, TheAnchorOfAnEarlierLedgerStopsNothingAndThatLedgerCannotComeBack) {
  RunOnce(20);
  const Anchor former = anchor->saved.value();
  fs::rename(dir / "ledger", dir / "old");
  clock.Advance(1h);
  ASSERT_TRUE(Start({ExpectRefused("is empty")}));
  anchor->saved = former;
  clock.Advance(1h);
  RunOnce();
  fs::remove_all(dir / "ledger");
  fs::rename(dir / "old", dir / "ledger");
  ExpectRefused("record");
}

TEST_F(LedgerStartTest, ADamagedLedgerWithoutAnAnchorCanBeSetAside) {
  dir.Write(first, "damaged\n");
  EXPECT_TRUE(Start({ExpectRefused("is no record")}));
}

TEST_F(LedgerStartTest, AnInterruptedReplacementIsUndoneOrFinished) {
  RunOnce();
  dir.Write(first, "damaged\n");
  const std::string value = ExpectRefused("is no record");
  anchor->fails = true;
  EXPECT_FALSE(Start({value}));
  EXPECT_EQ(ExpectRefused("is no record"), value);
  anchor->saves_anyway = true;
  EXPECT_FALSE(Start({value}));
  EXPECT_TRUE(Former().empty());
  anchor->fails = false;
  RunOnce();
  EXPECT_EQ(Former().size(), 1U);
  EXPECT_EQ(Events(All()).front(), "new-ledger");
}

TEST_F(LedgerStartTest, ARestoreContinuesTheLedgerOrStartsANewOne) {
  RunOnce();
  const Anchor backed_up{anchor->saved->head};
  RunOnce();
  anchor->saved = backed_up;
  dir.Write("restored", "");
  RunOnce();
  EXPECT_TRUE(Former().empty());
  EXPECT_THAT(Events(All()), ::testing::Contains("restore"));
  EXPECT_FALSE(fs::exists(dir / "restored"));

  fs::remove_all(dir / "ledger");  // another cluster
  AppendWithoutAnchor({}, 1);
  dir.Write("restored", "");
  RunOnce();
  EXPECT_EQ(Former().size(), 1U);
  EXPECT_THAT(Events(All()), ::testing::IsSupersetOf({"new-ledger", "start", "restore"}));
  EXPECT_FALSE(fs::exists(dir / "restored"));
}

TEST_F(LedgerStartTest, ALostLiveFileIsRecordedAndSignedAtOnce) {
  const std::vector<std::function<void(const std::string&)>> accidents = {
      [](const std::string& file) { fs::remove(file); }, [](const std::string& file) { fs::resize_file(file, 0); },
      [](const std::string& file) { fs::resize_file(file, fs::file_size(file) - 10); },
      [this](const std::string& file) { fs::rename(file, dir / "moved"); },
      [](const std::string& file) {
        fs::copy_file(file, file + ".copy");
        fs::rename(file + ".copy", file);
      }};
  for (const auto& accident : accidents) {
    auto ledger = Start();
    ASSERT_TRUE(ledger) << ledger.error().message;
    const std::string live = Segments().back(), before = Read(live);
    const std::uint64_t last = (*ledger)->head().number;
    accident(live);
    ASSERT_TRUE((*ledger)->Append(Use("after")));
    AwaitAnchor(**ledger, last + 3);
    const std::string after = Read(dir / ("ledger/" + SegmentName(last + 1)));
    EXPECT_THAT(Events(after), ElementsAre("lost", "use", "checkpoint"));
    EXPECT_THAT(after, HasSubstr(R"("file":")" + fs::path(live).filename().string()));
    EXPECT_TRUE(Proven(before + after));
  }
  RunOnce();
}

TEST_F(LedgerStartTest, ALossIsNoticedAtTheStop) {
  auto ledger = *Start();
  fs::remove(dir / first);
  ledger.reset();
  EXPECT_THAT(Events(All()), ElementsAre("lost", "checkpoint"));
  RunOnce();
}

TEST_F(LedgerStartTest, AMovedFolderFailsAppendsUntilItIsBack) {
  auto ledger = *Start();
  fs::rename(dir / "ledger", dir / "elsewhere");
  EXPECT_EQ(ledger->Append(Use("a")).error().kind, ErrorKind::kTransient);
  fs::create_directory(dir / "ledger");
  EXPECT_THAT(ledger->Append(Use("b")).error().message, HasSubstr("move it back"));
  fs::rename(dir / "elsewhere", dir / "ledger");
  EXPECT_TRUE(ledger->Append(Use("c")));
  EXPECT_THAT(Events(All()), ElementsAre("start", "use"));
}

}  // namespace
}  // namespace rempart::keys::ledger_start_test
