// What is remembered of workloads between two looks: since when they are ready, and whether they were before.
#include "operator/airlock/followers.h"

#include <gmock/gmock.h>

#include "tests/unit/workload/builders.h"

namespace rempart::airlock::followers_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using workload::test::kNow;

class FollowersTest : public ::testing::Test {
 protected:
  FollowersTest() {
    airlock_.meta.key.name = "vendor";
    airlock_.region = "france";
    airlock_.waves.push_back({.name = "all"});
    workload_.update = {"vendor", "web", {{"web", "web"}}};
    child_.release = "web-1";
    caches_.workloads.Put(workload_);
    Put();
  }
  void Put() { caches_.Children(child_.kind).Put(child_); }
  void SetReady(bool ready) {
    child_.ready = child_.available = ready ? workload_.replicas : 0;
    Put();
  }
  void PutPod(WallTime ready_since) {
    api::Pod pod = *workload::test::PodOn("web-a", "par-1", "fr-par-1").pod;
    pod.ready_since = ready_since;
    caches_.pods.Put(std::move(pod));
  }
  // As the waves see it after `later`.
  Follower Look(Duration later, Followers* by = nullptr) {
    const auto channels = (by == nullptr ? followers_ : *by).Of(airlock_, kNow + later);
    EXPECT_EQ(channels.size(), 1);
    return channels.at("web").at(0);
  }

  cache::Caches caches_;
  workload::ReleaseBook book_;
  Followers followers_{caches_, book_};
  api::Airlock airlock_;
  api::TenantWorkload workload_ = workload::test::Workload();
  api::Child child_ = [this] {
    api::Child child = workload::test::ChildOf(workload_);
    child.meta.resource_version = 0;  // for a store: the next
    return child;
  }();
};

TEST_F(FollowersTest, HowLongItIsReadyIsReadFromItsPods) {
  PutPod(kNow - 1h);
  EXPECT_TRUE(Look(0s).ready);
  EXPECT_EQ(Look(1min).since, kNow - 1h);
  Followers after_a_restart(caches_, book_);
  EXPECT_EQ(Look(2min, &after_a_restart).since, kNow - 1h);
  SetReady(false);
  EXPECT_EQ(Look(5min).since, kNow + 5min);
  SetReady(true);
  PutPod(kNow + 6min);
  EXPECT_EQ(Look(7min).since, kNow + 6min);
}

TEST_F(FollowersTest, ShortUnreadySpellsAddUp) {
  EXPECT_TRUE(Look(0s).ready);
  for (int crash = 0; crash < 2; ++crash) {
    SetReady(false);
    Look(crash * 6min + 1min);
    SetReady(true);
    Look(crash * 6min + 5min);
  }
  SetReady(false);
  EXPECT_EQ(Look(13min).unready_before, 8min);
  SetReady(true);
  Look(14min);
  EXPECT_EQ(Look(30min).unready_before, 0s) << "it has been ready for a while";
}

// An autoscaler asks for more pods, say.
TEST_F(FollowersTest, AChangeOfTheWorkloadBeginsNoSoakAnew) {
  PutPod(kNow - 1h);
  EXPECT_EQ(Look(0s).since, kNow - 1h);
  ++child_.meta.generation;
  SetReady(false);
  EXPECT_TRUE(Look(1min).changed);
  child_.observed_generation = child_.meta.generation;
  SetReady(true);
  PutPod(kNow + 2min);
  EXPECT_EQ(Look(3min).since, kNow - 1h);
  EXPECT_EQ(Look(4min).since, kNow - 1h);
  PutPod(kNow + 5min);
  EXPECT_EQ(Look(6min).since, kNow + 5min) << "a pod was replaced between two looks";
}

TEST_F(FollowersTest, ItRemembersSinceWhenAWorkloadDoesNotTakeWhatItIsGiven) {
  book_.Set(workload_.meta.key, "web-2");
  EXPECT_EQ(Look(0s).given_since, kNow);
  EXPECT_EQ(Look(3min).given_since, kNow);
  book_.Set(workload_.meta.key, "web-3");
  EXPECT_EQ(Look(4min).given_since, kNow + 4min);
  child_.release = "web-3";
  Put();
  EXPECT_EQ(Look(5min).given_since, WallTime{});
}

TEST_F(FollowersTest, OldPodsThatAStrategyLeavesAreNotUpdated) {
  child_.updated = 1;
  Put();
  EXPECT_FALSE(Look(0s).updated);
}

TEST_F(FollowersTest, ThoseOfOtherAirlocksAndRegionsAreNotIts) {
  airlock_.region = "other";
  EXPECT_THAT(followers_.Of(airlock_, kNow), IsEmpty());
  airlock_.region = "france";
  airlock_.meta.key.name = "other";
  EXPECT_THAT(followers_.Of(airlock_, kNow), IsEmpty());
  EXPECT_THAT(followers_.InUse(), ElementsAre(::testing::Key("web-1"))) << "whoever it follows by now";
}

}  // namespace
}  // namespace rempart::airlock::followers_test
