// The key service as a process: what its clients get while the HSM hangs, and what is left when it is killed.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <set>
#include <thread>

#include "operator/keys/ledger/ledger_verify.h"
#include "src/base/read_file.h"
#include "tests/support/emulation.h"
#include "tests/unit/keys/running_service.h"

namespace rempart::keys::running_test {
namespace {

using std::chrono::seconds;
using test::RunningService;

Result<ReadSome> ReaderOf(const std::filesystem::path& path) {
  const auto file = std::make_shared<std::ifstream>(path, std::ios::binary);
  return [file](char* to, std::size_t bytes) -> Result<std::size_t> {
    file->read(to, static_cast<std::streamsize>(bytes));
    return static_cast<std::size_t>(file->gcount());
  };
}

TEST(RunningKeys, AHangingHsmIsA503WithinFiveSeconds) {
  RunningService service;
  service.Start();
  const std::string token = service.LogIn();
  service.FailHsm("hang");
  std::vector<std::jthread> clients(8);
  for (std::jthread& client : clients) {
    client = std::jthread([&] {
      const auto asked = std::chrono::steady_clock::now();
      const auto answer = service.Encrypt(token);
      const auto took = std::chrono::steady_clock::now() - asked;
      EXPECT_EQ(answer.status, 503) << answer.body;
      EXPECT_LT(took, seconds(5));
    });
  }
  clients.clear();
  service.FailHsm("");
  const auto end = std::chrono::steady_clock::now() + seconds(60);
  auto answer = service.Encrypt(token);
  while (answer.status == 503 && std::chrono::steady_clock::now() < end) answer = service.Encrypt(token);
  EXPECT_EQ(answer.status, 200) << "with the session of before: " << answer.body;
  EXPECT_EQ(service.Stop(), 0) << service.Log();
}

// The chart's pod has 512 MiB.
TEST(RunningKeys, LargeRequestsFitIntoThePod) {
#ifdef REMPART_SANITIZED
  GTEST_SKIP() << "sanitizers take memory of their own";
#endif
  if (rempart::test::IsEmulated()) GTEST_SKIP() << "qemu-user takes memory of its own, and is too slow for 15 MiB";
  RunningService service;
  service.Start();
  const std::string token = service.LogIn();
  const Json body = {{"plaintext", std::string(15 * 1024 * 1024, 'A')}};
  std::atomic<int> done = 0;
  std::vector<std::jthread> clients(4);
  for (std::jthread& client : clients) {
    client = std::jthread([&] {
      const auto answer = service.Ask("transit/encrypt/payments", token, body);
      EXPECT_TRUE(answer.status == 200 || answer.status == 503) << answer.status << answer.body.dump().substr(0, 200);
      if (answer.status == 200) ++done;
    });
  }
  clients.clear();
  EXPECT_GT(done, 0);
  EXPECT_GT(service.PeakMemory(), 0u);
  EXPECT_LT(service.PeakMemory(), 400u * 1024 * 1024);
}

// No record, no use: also where the process ends at any moment.
TEST(RunningKeys, WhatWasAnsweredBeforeAKillIsInTheLedger) {
  RunningService service;
  std::set<std::string> answered;  // ids of requests
  for (const std::size_t moment : {1U, 10U, 57U, 200U, 333U}) {
    service.Start();
    const std::string token = service.LogIn();
    std::mutex mutex;
    std::condition_variable more;
    std::size_t count = 0;
    std::vector<std::jthread> clients(6);
    for (std::jthread& client : clients) {
      client = std::jthread([&] {
        for (auto answer = service.Encrypt(token); answer.status == 200; answer = service.Encrypt(token)) {
          const std::scoped_lock lock(mutex);
          answered.insert(answer.body["request_id"].get<std::string>());
          ++count;
          more.notify_all();
        }
      });
    }
    {
      std::unique_lock lock(mutex);
      EXPECT_TRUE(more.wait_for(lock, seconds(60), [&] { return count >= moment; })) << service.Log();
    }
    service.Kill();
  }
  service.Start();  // cuts off what was torn, and signs
  EXPECT_EQ(service.Stop(), 0) << service.Log();

  std::set<std::string> recorded;
  std::vector<LedgerCopy> copies;
  for (const auto& file : std::filesystem::directory_iterator(service.folder() + "/ledger")) {
    if (file.path().extension() != ".jsonl") continue;
    copies.push_back({file.path().string(), [path = file.path()] { return ReaderOf(path); }});
    std::ifstream lines(file.path());
    for (std::string line; std::getline(lines, line);) {
      const auto record = ParseJson(line);
      ASSERT_TRUE(record) << line;
      if (record->value("event", "") == "use") recorded.insert(record->value("request", ""));
    }
  }
  EXPECT_GT(answered.size(), 600u);
  for (const std::string& request : answered) EXPECT_TRUE(recorded.contains(request)) << request;
  const auto key = crypto::PublicKey::FromPem(ReadFile(service.folder() + "/ledger.pub.pem", 10'000).value());
  const LedgerVerdict verdict = VerifyLedger(copies, {key.value()}, {});
  EXPECT_EQ(verdict.answer, LedgerVerdict::Answer::kProven);
  for (const auto& problem : verdict.problems) ADD_FAILURE() << problem.record << " " << problem.what;
}

}  // namespace
}  // namespace rempart::keys::running_test
