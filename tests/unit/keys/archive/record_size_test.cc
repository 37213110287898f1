#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "operator/keys/ledger/ledger_line.h"
#include "src/base/random.h"
#include "src/crypto/sha256_hasher.h"
#include "tests/unit/keys/archive/archive_fixture.h"

namespace rempart::keys::archive_test::record_size {

constexpr int kRecords = 30'000;

std::string Uuid(Random& random) {
  const std::uint64_t high = random.Next(), low = random.Next();
  return fmt::format("{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xffff, high & 0xfff,
                     (low >> 48 & 0x3fff) | 0x8000, low & 0xffff'ffff'ffff);
}

// 100 uses a second at random times, by `pods` pods in random order, with a real chain.
std::string Uses(int pods, WallTime time) {
  SeededRandom random(1);
  std::vector<LedgerEntry> callers;
  callers.reserve(pods);
  for (int i = 0; i < pods; ++i) {
    callers.push_back({.event = "use",
                       .ns = fmt::format("team-{}", i % 10),
                       .key = fmt::format("payments-{}", i % 20),
                       .version = 1 + i % 3,
                       .pod = fmt::format("checkout-7d9f8b6c5d-{:05x}", random.Next() & 0xfffff),
                       .pod_uid = Uuid(random),
                       .service_account = "checkout",
                       .node = fmt::format("fr-par-1-{}", i % 12),
                       .region = "france",
                       .session = fmt::format("{:016x}{:016x}", random.Next(), random.Next()),
                       .peer = fmt::format("10.244.{}.{}", i % 12, 3 + i / 12)});
  }
  std::string lines;
  LedgerHash hash = NoHash();
  crypto::Sha256Hasher hasher;
  for (int i = 0; i < kRecords; ++i) {
    LedgerEntry& entry = callers[random.Next() % callers.size()];
    entry.operation = random.Next() % 2 == 0 ? "encrypt" : "decrypt";
    entry.request = Uuid(random);
    time += std::chrono::microseconds(random.Next() % 20'000);
    const std::size_t begin = lines.size();
    BeginLine(lines, 100'000'000 + i, FormatMicroTime(time), hash, entry.event);
    AddMembers(lines, entry);
    EndLine(lines);
    hash = hasher.Hex(std::string_view(lines).substr(begin));
  }
  return lines;
}

class RecordSize : public ArchiveFixture, public testing::WithParamInterface<int> {};

TEST_P(RecordSize, TheDefaultVolumeLastsFifteenDaysAtAHundredUsesASecond) {
  Start();
  const std::string uses = Uses(GetParam(), clock_.Now());
  Write(Plain(1), uses);
  Write(Plain(kRecords + 1), "");
  Settle();
  ASSERT_TRUE(Files().contains(Packed(1)));
  const double bytes = static_cast<double>(Read(Packed(1)).size()) / kRecords;
  const double days = 9.5 * 1024 * 1024 * 1024 / (bytes * 100 * 86'400);
  fmt::print("{} pods: {} bytes a record, {:.1f} compressed, {:.1f} days\n", GetParam(), uses.size() / kRecords, bytes,
             days);
  EXPECT_LE(bytes, 78);
}
INSTANTIATE_TEST_SUITE_P(Pods, RecordSize, testing::Values(1, 50, 500));

}  // namespace rempart::keys::archive_test::record_size
