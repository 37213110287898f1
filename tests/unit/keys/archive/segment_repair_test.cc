#include "operator/keys/archive/segment_repair.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "src/zstd/zstd.h"
#include "tests/unit/keys/archive/archive_fixture.h"

namespace rempart::keys::archive_test::segment_repair {

using testing::ElementsAre;
using testing::HasSubstr;

// Each wait ends at once.
class JumpingClock final : public Clock {
 public:
  WallTime Now() const override { return {}; }
  MonoTime Mono() const override { return now_; }
  void WaitUntil(std::condition_variable_any&, std::unique_lock<std::mutex>&, MonoTime end) override { now_ = end; }

 private:
  MonoTime now_;
};

// An open ledger with the segments 1, 3 and 5, of two records each.
class SegmentRepair : public ArchiveFixture {
 protected:
  SegmentRepair() {
    ledger_ = OpenWithRecords("ledger");
    for (const std::uint64_t first : {1U, 3U, 5U}) good_[first] = Read(Plain(first));
  }
  std::unique_ptr<Ledger> OpenWithRecords(const std::string& folder) {
    auto ledger = *Ledger::Open({.folder = dir_ / folder, .segment_bytes = 250}, clock_, metrics_);
    for (int i = 0; i < 6; ++i) EXPECT_TRUE(ledger->Append({.event = "use", .key = folder}));
    return ledger;
  }
  std::string OfOtherLedger(std::uint64_t first) {
    if (!std::filesystem::exists(dir_ / "other")) OpenWithRecords("other");
    return Read("../other/" + Plain(first));
  }
  // Returns the error, or "".
  std::string Restore(const std::string& name, std::string copy, bool force = false) {
    JumpingClock clock;
    const ReadSome read = [&](char* to, std::size_t bytes) -> Result<std::size_t> {
      const std::size_t size = copy.copy(to, bytes);
      copy.erase(0, size);
      return size;
    };
    const auto replaced = RestoreSegment({dir_.path(), name, force}, read, clock);
    return replaced ? "" : replaced.error().message;
  }
  static std::string FirstRecord(const std::string& text) { return text.substr(0, text.find('\n') + 1); }

  std::unique_ptr<Ledger> ledger_;
  std::map<std::uint64_t, std::string> good_;
};

TEST_F(SegmentRepair, ReplacesAClosedSegmentOfAnOpenLedgerAndKeepsTheDamagedFiles) {
  Write(Plain(3), "damaged\n");
  Write(Packed(3), "damaged too");
  EXPECT_EQ(Restore(Packed(3), *zstd::Compress(good_[3])), "");
  EXPECT_EQ(Restore(Plain(3), good_[3]), "") << "a second run changes nothing";
  EXPECT_EQ(Read(Plain(3)), good_[3]);
  EXPECT_EQ(Read(Plain(3) + ".replaced-1"), "damaged\n");
  EXPECT_THAT(Files(),
              ElementsAre(Plain(1), Plain(3), Plain(3) + ".replaced-1", Packed(3) + ".replaced-1", Plain(5), "lock"));
}

TEST_F(SegmentRepair, RefusesBadCopiesAndTheOpenSegment) {
  EXPECT_THAT(Restore("../pin", good_[3]), HasSubstr("expected a segment's name"));
  EXPECT_THAT(Restore(Plain(3), ""), HasSubstr("kubectl exec -i"));
  EXPECT_THAT(Restore(Plain(3), good_[1]), HasSubstr("its name is " + Plain(1)));
  EXPECT_THAT(Restore(Plain(3), good_[3] + "junk\n"), HasSubstr("is damaged: line 3"));
  EXPECT_THAT(Restore(Plain(3), good_[3] + "{"), HasSubstr("in the middle"));
  EXPECT_THAT(Restore(Packed(3), good_[3]), HasSubstr("receive the copy"));
  EXPECT_THAT(Restore(Plain(3), OfOtherLedger(3), true), HasSubstr("has the ledger open"));
  EXPECT_THAT(Restore(Plain(5), good_[5], true), HasSubstr("has the ledger open"));
  EXPECT_THAT(Files(), ElementsAre(Plain(1), Plain(3), Plain(5), "lock"));
  EXPECT_EQ(Read(Plain(3)), good_[3]);
}

TEST_F(SegmentRepair, LosesNoRecordOfAClosedLedgerToAnOldOrForeignCopy) {
  ledger_.reset();
  EXPECT_THAT(Restore(Plain(3), FirstRecord(good_[3]), true), HasSubstr("no later segment continues"));
  EXPECT_THAT(Restore(Plain(5), FirstRecord(good_[5])), HasSubstr("has records that the copy lacks"));
  EXPECT_THAT(Restore(Plain(5), OfOtherLedger(5)), HasSubstr("has records that the copy lacks"));
  EXPECT_EQ(Restore(Plain(5), FirstRecord(good_[5]), true), "");
  EXPECT_EQ(Read(Plain(5) + ".replaced-1"), good_[5]);
  dir_.Remove("ledger/" + Plain(5));
  EXPECT_THAT(Restore(Plain(5), OfOtherLedger(5)), HasSubstr("does not follow"));
}

TEST_F(SegmentRepair, RestoresADeletedLedgerNewestFirst) {
  ledger_.reset();
  std::filesystem::remove_all(dir_ / "ledger");
  EXPECT_EQ(Restore(Plain(5), good_[5]), "");
  const auto reopened = Ledger::Open({.folder = dir_ / "ledger"}, clock_, metrics_);
  ASSERT_TRUE(reopened);
  EXPECT_EQ((*reopened)->head().number, 6);
  EXPECT_EQ(Restore(Plain(3), good_[3]), "");
  EXPECT_EQ(Restore(Plain(1), good_[1]), "");
  EXPECT_THAT(Files(), ElementsAre(Plain(1), Plain(3), Plain(5), "lock"));
}

TEST_F(SegmentRepair, TheArchiverKeepsTheFormThatTheNextSegmentContinues) {
  Write(Packed(1), *zstd::Compress(OfOtherLedger(1)));
  Write(Packed(3), *zstd::Compress(good_[3]));
  Write(Plain(3), FirstRecord(good_[3]));
  Start(nullptr, CompressMode::kOn);
  Settle();
  EXPECT_EQ(Failures(), 0);
  EXPECT_THAT(Files(),
              ElementsAre(Packed(1), Packed(1) + ".replaced-1", Plain(3) + ".replaced-1", Packed(3), Plain(5), "lock"));
  for (const std::uint64_t first : {1U, 3U}) EXPECT_EQ(zstd::Decompress(Read(Packed(first)), 1000), good_[first]);
}

}  // namespace rempart::keys::archive_test::segment_repair
