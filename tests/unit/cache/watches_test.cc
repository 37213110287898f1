#include "operator/cache/watches.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "operator/api/names.h"
#include "operator/api/observed.h"
#include "tests/support/kube/watch_fakes.h"

namespace rempart::cache::watches_test {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

// Serves empty collections, but for one resource.
class PartialApi final : public kube::Api {
 public:
  PartialApi(std::string_view resource, ErrorKind refused) : resource_(resource), refused_(refused) {}
  void ServeAll() { all_ = true; }

  Result<kube::Reply> Do(const Call&, std::stop_token) override { return Fail(Error::Internal("nobody lists")); }
  Status Stream(const std::string& target, std::chrono::milliseconds, const http::Client::Sink& sink,
                std::stop_token stop) override {
    if (!all_ && target.find("/" + resource_ + "?") != std::string::npos) return Fail(Error{refused_, "no"});
    sink(kube::test::InitialEnd(5));
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any stopped;
    stopped.wait(lock, std::move(stop), [] { return false; });
    return Fail(Error::Cancelled("stopped"));
  }

 private:
  const std::string resource_;
  const ErrorKind refused_;
  std::atomic<bool> all_ = false;
};

// Serves the first list of nodes. Later watches of them fail as the test says, until Allow.
class FailingApi final : public kube::Api {
 public:
  explicit FailingApi(ErrorKind kind) : kind_(kind) {}
  void Allow() { allowed_ = true; }
  // From now on the server answers with a state that is older than the one that it served.
  void LagBehind() { lags_ = true; }

  // Lets the longest back-off pass, and returns when the next attempt has failed.
  void FailNextRetry(SimClock& clock, ErrorKind kind) {
    clock.AwaitWaiters(1);
    kind_ = kind;
    const int before = failures_;
    clock.Advance(30s);
    failures_.wait(before);
    clock.AwaitWaiters(1);
  }

  Result<kube::Reply> Do(const Call&, std::stop_token) override {
    if (!lags_) return Fail(Error{kind_, "no"});
    CountFailure();
    return kube::Reply{.status = 200, .body = R"({"metadata":{"resourceVersion":"3"},"items":[]})"};
  }
  Status Stream(const std::string& target, std::chrono::milliseconds timeout, const http::Client::Sink& sink,
                std::stop_token stop) override {
    if (allowed_ || !target.contains("/nodes?")) return served_.Stream(target, timeout, sink, std::move(stop));
    if (target.contains("sendInitialEvents")) sink(kube::test::InitialEnd(4));
    CountFailure();
    return Fail(Error{kind_, "no"});
  }

 private:
  void CountFailure() {
    ++failures_;
    failures_.notify_all();
  }

  PartialApi served_{"nothing", ErrorKind::kNotFound};
  std::atomic<ErrorKind> kind_;
  std::atomic<bool> allowed_ = false, lags_ = false;
  std::atomic<int> failures_ = 0;
};

struct WatchesTest : ::testing::Test {
  void Start(kube::Api& api, bool optional) {
    watches.emplace(api, clock, random, metrics);
    watches->Add(api::kNodes, nodes);
    watches->Add(api::kReleases, releases, {.optional = optional});
    EXPECT_EQ(watches->Awaited(), "nodes, releases");
    watches->OnFailing([this] { ++began_to_fail; });
    watches->Start();
  }

  SimClock clock;
  SeededRandom random{1};
  Metrics metrics;
  kube::Store<api::Node> nodes{"nodes", api::DecodeNode}, releases{"releases", api::DecodeNode};
  std::atomic<int> began_to_fail = 0;
  std::optional<Watches> watches;
};

// As after `helm upgrade`, which installs no new definitions.
TEST_F(WatchesTest, NobodyWaitsForAnOptionalResourceThatIsNotServed) {
  PartialApi api("releases", ErrorKind::kNotFound);
  Start(api, true);
  EXPECT_TRUE(watches->AwaitAll({}));
  EXPECT_EQ(watches->Awaited(), "");
  EXPECT_TRUE(nodes.synced());
  EXPECT_FALSE(releases.synced());
  watches.reset();
}

// As with the RBAC role of an older release.
TEST_F(WatchesTest, NorForOneThatItMayNotRead) {
  PartialApi api("releases", ErrorKind::kDenied);
  Start(api, true);
  ASSERT_TRUE(nodes.AwaitSynced({}));
  while (watches->Awaited().contains("nodes")) std::this_thread::yield();  // Watches is told after the store
  clock.AwaitWaiters(1);                                                   // to try again
  EXPECT_EQ(watches->Awaited(), "releases") << "it may be that the server has just begun";
  std::atomic<bool> done = false;
  std::jthread waiting([&] {
    EXPECT_TRUE(watches->AwaitAll({}));
    done = true;
  });
  while (!done) {
    clock.Advance(30s);
    std::this_thread::yield();
  }
  waiting.join();
  EXPECT_EQ(watches->Awaited(), "");
  EXPECT_FALSE(releases.synced());
  watches.reset();
}

TEST_F(WatchesTest, AnOptionalResourceIsTakenUpOnceItIsServed) {
  PartialApi api("releases", ErrorKind::kNotFound);
  Start(api, true);
  ASSERT_TRUE(watches->AwaitAll({}));
  api.ServeAll();
  clock.AwaitWaiters(1);  // to try again
  clock.Advance(5s);
  EXPECT_TRUE(releases.AwaitSynced({}));
  watches.reset();  // before the API that it asks
}

TEST_F(WatchesTest, AWatchThatKeepsBeingDeniedIsFailingUntilItAdvances) {
  FailingApi api(ErrorKind::kDenied);
  Start(api, false);
  ASSERT_TRUE(watches->AwaitAll({}));
  const MonoTime began = clock.Mono();
  for (clock.AwaitWaiters(1); watches->Failing().empty(); clock.AwaitWaiters(1)) clock.Advance(100ms);
  EXPECT_GE(clock.Mono() - began, 30s);
  EXPECT_EQ(watches->Failing(), "nodes");
  api.Allow();
  for (; nodes.seen() != 5; std::this_thread::yield()) clock.Advance(1s);
  EXPECT_EQ(watches->Failing(), "");
  watches.reset();
}

TEST_F(WatchesTest, DenialAfterAnOutageIsReportedAtTheThirdRetry) {
  FailingApi api(ErrorKind::kTransient);
  Start(api, false);
  ASSERT_TRUE(watches->AwaitAll({}));
  for (int i = 0; i < 6; ++i) api.FailNextRetry(clock, ErrorKind::kTransient);
  EXPECT_EQ(watches->Failing(), "") << "a refused connection is no rejection";
  for (int i = 0; i < 2; ++i) api.FailNextRetry(clock, ErrorKind::kDenied);
  EXPECT_EQ(watches->Failing(), "") << "two API servers may have restarted, and not loaded RBAC yet";
  EXPECT_EQ(began_to_fail, 0);
  api.FailNextRetry(clock, ErrorKind::kDenied);
  EXPECT_EQ(watches->Failing(), "nodes");
  EXPECT_EQ(began_to_fail, 1);
  api.FailNextRetry(clock, ErrorKind::kDenied);
  EXPECT_EQ(began_to_fail, 1) << "once, not at each retry";
  watches.reset();
}

TEST_F(WatchesTest, AServerThatKeepsAnsweringWithAnOlderStateFailsTheWatch) {
  FailingApi api(ErrorKind::kTransient);
  Start(api, false);
  ASSERT_TRUE(watches->AwaitAll({}));
  clock.AwaitWaiters(1);
  api.LagBehind();
  for (int i = 0; i < 3; ++i) api.FailNextRetry(clock, ErrorKind::kTransient);
  EXPECT_EQ(watches->Failing(), "nodes");
  watches.reset();
}

TEST_F(WatchesTest, WhatIsNeededIsWaitedFor) {
  PartialApi api("releases", ErrorKind::kNotFound);
  Start(api, false);
  ASSERT_TRUE(nodes.AwaitSynced({}));
  clock.AwaitWaiters(1);
  EXPECT_THAT(watches->Awaited(), HasSubstr("releases"));
  std::stop_source stopped;
  stopped.request_stop();
  EXPECT_FALSE(watches->AwaitAll(stopped.get_token()));
  api.ServeAll();
  clock.Advance(5s);
  EXPECT_TRUE(watches->AwaitAll({}));
  watches.reset();  // before the API that it asks
}

TEST_F(WatchesTest, SizesAreShown) {
  PartialApi api("", ErrorKind::kNotFound);
  Start(api, true);
  EXPECT_THAT(metrics.Expose(), HasSubstr("rempart_cached_objects{resource=\"nodes\"} 0"));
  watches.reset();  // before the API that it asks
}

}  // namespace
}  // namespace rempart::cache::watches_test
