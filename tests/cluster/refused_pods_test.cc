// Pods that the admission policies deny, and rollouts that fail, with the real controllers. The workload says why, and
// is Stalled until the cause is fixed.
#include <gmock/gmock.h>

#include "tests/cluster/gate_fixture.h"

namespace rempart::test::refused_pods_test {
namespace {

using ::testing::HasSubstr;

class RefusedPodsTest : public GateTest {
 protected:
  // Its pods satisfy all rules, unless `image` violates those for images.
  Json Workload(const std::string& name, const Json& more, const std::string& image = "docker.io/evil") {
    Json workload = MakeWorkload(ns_, name, region_);
    Json pod_spec = Pod()["spec"];
    pod_spec.erase("nodeSelector");
    pod_spec["containers"][0]["image"] = image + "@" + kDigest;
    workload["spec"]["template"]["spec"] = std::move(pod_spec);
    workload["spec"].merge_patch(more);
    return workload;
  }
  static std::string Message(const Json& workload, const std::string& type) {
    return ConditionOf(workload, type).value("message", "");
  }
};

TEST_F(RefusedPodsTest, EveryKindSaysWhyUntilItIsFixed) {
  DeclareWithoutNetwork("Enforce");
  const std::pair<const char*, Json> kinds[] = {{"deploy", {{"deployment", Json::object()}}},
                                                {"stateful", {{"statefulSet", {{"serviceName", "x"}}}}},
                                                {"daemon", {{"daemonSet", Json::object()}}},
                                                {"once", {{"job", Json::object()}}},
                                                {"cron", {{"cronJob", {{"schedule", "0 0 1 1 *"}}}}}};
  for (const auto& [name, more] : kinds) Create(Workload(name, more));
  for (const auto& [name, more] : kinds) {
    const Json refused = AwaitWorkload(name, "Ready", "False", "ChildFailing");
    ASSERT_TRUE(refused.is_object()) << name;
    for (const char* words : {"RP-301", "docker.io/evil", "registry.sas.example"})
      EXPECT_THAT(Message(refused, "Ready"), HasSubstr(words)) << name;
  }
  for (const auto& [name, more] : kinds)
    EXPECT_TRUE(cluster().Await(
        api::kWorkloads, {ns_, name}, [](const Json& w) { return HasCondition(w, "Stalled", "True", "PodsRefused"); },
        60s))
        << name;
  ASSERT_TRUE(cluster().MergePatch(api::kRegions, {"", region_},
                                   {{"spec", {{"images", {{"registries", {"registry.sas.example", "docker.io"}}}}}}}));
  for (const auto& [name, more] : kinds)
    EXPECT_TRUE(cluster().Await(
        api::kWorkloads, {ns_, name},
        [](const Json& w) {
          return HasCondition(w, "Stalled", "False") && w.dump().find("RP-301") == std::string::npos;
        },
        30s))
        << name;
  // Their controllers back off meanwhile.
  for (const auto& [name, more] : kinds)
    EXPECT_TRUE(cluster().Await(
        api::kWorkloads, {ns_, name}, [](const Json& w) { return HasCondition(w, "Ready", "True"); }, 120s))
        << name;
}

TEST_F(RefusedPodsTest, AVolumeClaimThatIsRefusedIsNamed) {
  DeclareWithoutNetwork("Enforce");
  const Json claim = {{"metadata", {{"name", "data"}}},
                      {"spec",
                       {{"storageClassName", "abroad"},
                        {"accessModes", {"ReadWriteOnce"}},
                        {"resources", {{"requests", {{"storage", "1Gi"}}}}}}}};
  Create(Workload("db", {{"statefulSet", {{"serviceName", "db"}, {"volumeClaimTemplates", Json::array({claim})}}}},
                  "registry.sas.example/app"));
  const Json refused = AwaitWorkload("db", "Ready", "False", "ChildFailing");
  ASSERT_TRUE(refused.is_object());
  EXPECT_THAT(Message(refused, "Ready"), HasSubstr("data-db-0: RP-401"));
}

class RolloutTest : public ClusterTest {
 protected:
  void SetUp() override {
    ClusterTest::SetUp();
    MakeNodes({"a", "b"});
    MakeRegionOf({"a", "b"});
    for (const char* zone : {"a", "b"}) ASSERT_TRUE(AwaitNodeLabel(NodeName(zone), api::kNodeRegionLabel, region_));
  }
};

TEST_F(RolloutTest, OnePastItsDeadlineIsStalledUntilItGoesOn) {
  Json workload = MakeWorkload(ns_, "web", region_);
  workload["spec"]["deployment"] = {{"progressDeadlineSeconds", 3}};
  workload["spec"]["template"]["spec"]["nodeSelector"] = {{"disk", "none"}};
  Create(workload);
  const Json stalled = AwaitWorkload("web", "Stalled", "True", "RolloutFailed");
  ASSERT_TRUE(stalled.is_object());
  EXPECT_TRUE(HasCondition(stalled, "Reconciling", "False", "Stalled"));
  EXPECT_THAT(ConditionOf(stalled, "Stalled").value("message", ""), HasSubstr("nodes are available"));
  ASSERT_TRUE(cluster().MergePatch(api::kWorkloads, {ns_, "web"},
                                   {{"spec", {{"template", {{"spec", {{"nodeSelector", nullptr}}}}}}}}));
  const Json ready = AwaitWorkload("web", "Ready", "True");
  EXPECT_TRUE(HasCondition(ready, "Stalled", "False")) << ready;
}

TEST_F(RolloutTest, PodsThatLeaveALostNodeAreNoFailedRollout) {
  Json workload = MakeWorkload(ns_, "web", region_, 2);
  workload["spec"]["placement"] = {{"minZones", 2}};
  workload["spec"]["deployment"] = {{"progressDeadlineSeconds", 2}};
  Create(workload);
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  ASSERT_TRUE(cluster().MergePatch(api::kNodes, {"", NodeName("a")},
                                   {{"metadata", {{"labels", {{std::string(api::kTopologyZone), "gone"}}}}}}));
  // The replacement pod finds no second zone, and waits past the deadline.
  bool stalled = false;
  const auto waits = [&](const Json& w) {
    stalled = stalled || HasCondition(w, "Stalled", "True");
    return HasCondition(w, "Placed", "False", "TooFewZones");
  };
  EXPECT_TRUE(cluster().Await(api::kWorkloads, {ns_, "web"}, waits, 60s));
  EXPECT_FALSE(cluster().Await(
      api::kWorkloads, {ns_, "web"}, [](const Json& w) { return HasCondition(w, "Stalled", "True"); }, 5s));
  EXPECT_FALSE(stalled);
}

}  // namespace
}  // namespace rempart::test::refused_pods_test
