// SIGKILL after every write that a release costs the operator, from its first to its last: a new operator brings the
// release to the same end, and no workload ever named an image that was not approved.
#include <gmock/gmock.h>

#include <cstdio>

#include "tests/faults/killed_operator.h"
#include "tests/faults/own_region.h"
#include "tests/support/supplier.h"

namespace rempart::test::killed_release_test {
namespace {

constexpr kube::Resource kReplicaSets{"apps", "v1", "replicasets", "ReplicaSet", true};
constexpr int kParts = 4;  // hack/test gives each a control plane of its own
// A run may have a write fewer than another: statuses that follow pods fall together now and then.
constexpr int kTries = 3;

class KilledInARelease : public ::testing::TestWithParam<int> {
 protected:
  void Create(const Json& object) {
    const auto made = cluster_.Create(object);
    ASSERT_TRUE(made) << made.error().ToString();
  }
  bool Reaches(const kube::Resource& kind, const kube::ObjectKey& key, const std::function<bool(const Json&)>& is) {
    return cluster_.Await(kind, key, is, 60s).has_value();
  }
  bool HasState(const std::string& release, const std::string& state) {
    return Reaches(api::kReleases, {"", release},
                   [&](const Json& now) { return now.value("/status/state"_json_pointer, "") == state; });
  }

  // Whether the operator was killed, which it is not where a run has fewer writes than `k`.
  bool RunKilledAfter(int k) {
    const std::string how = "killed after write " + std::to_string(k);
    KilledOperator op(UpstreamOf(cluster_));
    OwnRegion region(cluster_, {"a"});
    const std::string& id = region.id();
    const std::string good = id + "-1.0.0", not_approved = id + "-2.0.0";
    const std::map<std::string, std::string> followers = {{"first", "canary"}, {"second", "all"}};
    Create(supplier_.MakeAirlock(id, id));
    for (const auto& [name, wave] : followers) {
      Create(Supplier::MakeFollower(region.ns(), name, id, id, wave));
      EXPECT_TRUE(Reaches(api::kWorkloads, {region.ns(), name},
                          [](const Json& now) { return HasCondition(now, "Ready", "False", "WaitsForRelease"); }));
    }

    op.KillAfter(k);
    Create(Supplier::MakeRelease(not_approved, id, "2.0.0", supplier_.PutSignedImage("2.0.0")));
    const std::string digest = supplier_.PutSignedImage("1.0.0");
    Create(Supplier::MakeRelease(good, id, "1.0.0", digest));
    const CommandResult approved = supplier_.Approve(good);
    EXPECT_EQ(approved.code, 0) << approved.output;

    EXPECT_TRUE(HasState(good, "RolledOut")) << how;
    for (const auto& [name, wave] : followers)
      EXPECT_TRUE(Reaches(api::kWorkloads, {region.ns(), name}, [](const Json& now) {
        return HasCondition(now, "Ready", "True");
      })) << how;
    EXPECT_TRUE(HasState(not_approved, "Pending")) << how;
    // Each template that a Deployment ever had has left its ReplicaSet.
    const auto sets = cluster_.List(kReplicaSets, region.ns());
    EXPECT_TRUE(sets && sets->size() == followers.size()) << how;
    for (const Json& set : sets.value_or(std::vector<Json>{}))
      EXPECT_EQ(set["spec"]["template"]["spec"]["containers"][0].value("image", ""), supplier_.Image(digest)) << how;

    for (const std::string& release : {good, not_approved}) (void)cluster_.Delete(api::kReleases, {"", release});
    (void)cluster_.Delete(api::kAirlocks, {"", id});
    return op.killed();
  }

  Cluster cluster_;
  Supplier supplier_;
};

TEST_P(KilledInARelease, AfterEveryWrite) {
  int killed = 0;
  const auto [first, step] = KillSteps::Of(GetParam(), kParts);
  for (int k = first; !HasFailure(); k += step) {
    bool reached = false;
    for (int i = 0; i < kTries && !reached && !HasFailure(); ++i) reached = RunKilledAfter(k);
    if (!reached) break;
    ++killed;
  }
  std::printf("killed after each write of a release, part %d of %d: %d times\n", GetParam() + 1, kParts, killed);
  EXPECT_GE(killed * step, 2 * kParts);
}
INSTANTIATE_TEST_SUITE_P(Part, KilledInARelease, ::testing::Range(0, kParts));

}  // namespace
}  // namespace rempart::test::killed_release_test
