// Over which zones pods are spread: because their child says so, not because the scheduler does by default.
#include <gmock/gmock.h>

#include <algorithm>
#include <map>
#include <set>

#include "tests/cluster/suite.h"

namespace rempart::test::spread_test {
namespace {

using ::testing::Ge;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

class SpreadTest : public ClusterTest {
 protected:
  // They are of the region, and take pods: until they are ready they have a taint.
  bool AwaitNodes(const std::vector<std::string>& zones) {
    return std::ranges::all_of(zones, [&](const auto& zone) {
      return AwaitNodeLabel(NodeName(zone), api::kNodeRegionLabel, region_) &&
             cluster().Await(api::kNodes, {"", NodeName(zone)}, [](const Json& node) {
               return node.is_object() && node["spec"].value("taints", Json::array()).empty();
             });
    });
  }
  Json WorkloadOf(int replicas, const Json& placement) const {
    Json workload = MakeWorkload(ns_, "web", region_, replicas);
    workload["spec"]["placement"] = placement;
    return workload;
  }
  // How many of its pods sit on which node; those that wait under "".
  std::map<std::string, int> PodsByNode() {
    std::map<std::string, int> pods;
    for (const auto& node : NodesOfPods("web")) ++pods[node];
    return pods;
  }
  // Zones a and b, and c, whose node has no room.
  void MakeRegionWithAFullZone() {
    MakeNodes({"a", "b"});
    Json full = MakeNode(NodeName("c"), id_, Zone("c"), "kwok://" + NodeName("c"));
    full["status"]["allocatable"]["pods"] = "0";
    Create(full);
    MakeRegionOf({"a", "b", "c"});
    ASSERT_TRUE(AwaitNodes({"a", "b", "c"}));
  }
  // Changes the spec, and waits until so many pods are ready with it.
  bool RunsAfter(const Json& spec, int pods) {
    return cluster().MergePatch(api::kWorkloads, {ns_, "web"}, {{"spec", spec}}) &&
           cluster().Await(
               api::kWorkloads, {ns_, "web"},
               [&](const Json& w) {
                 return HasCondition(w, "Ready", "True") &&
                        w["status"]["observedGeneration"] == w["metadata"]["generation"] &&
                        w["status"]["ready"] == pods;
               },
               90s);
  }
  std::set<std::string> Uids() {
    std::set<std::string> uids;
    for (const Json& pod : cluster().List(api::kPods, ns_, "rempart.dev/workload").value_or(std::vector<Json>()))
      if (!pod["metadata"].contains("deletionTimestamp")) uids.insert(pod["metadata"]["uid"].get<std::string>());
    return uids;
  }
  // By default the scheduler would put all of them on the only node that takes any.
  void ExpectOneOnNodeAAndTheOthersWaiting(int replicas) {
    const auto seated = [&](const Json& pod) { return pod["spec"].value("nodeName", "") == NodeName("a"); };
    const auto refused = [](const Json& pod) { return HasCondition(pod, "PodScheduled", "False", "Unschedulable"); };
    EXPECT_TRUE(cluster().AwaitList(api::kPods, ns_, "rempart.dev/workload=web", [&](const std::vector<Json>& pods) {
      return std::ranges::count_if(pods, seated) == 1 && std::ranges::count_if(pods, refused) == replicas - 1;
    }));
    const std::string waiting = std::to_string(replicas - 1) + " pods waiting";
    EXPECT_TRUE(cluster().Await(api::kWorkloads, {ns_, "web"}, [&](const Json& w) {
      return HasCondition(w, "Placed", "False", "TooFewZones") &&
             ConditionOf(w, "Placed")["message"].get<std::string>().starts_with(waiting);
    }));
    EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 1), Pair("", replicas - 1)));
  }
};

TEST_F(SpreadTest, PodsWaitForTheSecondZoneWhoseNodeIsCordoned) {
  MakeNodes({"a"});
  // Cordoned from the start, so that the scheduler has never seen it otherwise.
  Json cordoned = MakeNode(NodeName("b"), id_, Zone("b"), "kwok://" + NodeName("b"));
  cordoned["spec"]["unschedulable"] = true;
  Create(cordoned);
  MakeRegionOf({"a", "b"});
  ASSERT_TRUE(AwaitNodes({"a"}));
  ASSERT_TRUE(AwaitNodeLabel(NodeName("b"), api::kNodeRegionLabel, region_));
  Create(WorkloadOf(4, {{"minZones", 2}}));
  ExpectOneOnNodeAAndTheOthersWaiting(4);

  ASSERT_TRUE(cluster().MergePatch(api::kNodes, {"", NodeName("b")}, {{"spec", {{"unschedulable", nullptr}}}}));
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 2), Pair(NodeName("b"), 2)));
}

// To the scheduler a zone without nodes does not exist: minDomains alone tells it of the second.
TEST_F(SpreadTest, PodsWaitForTheSecondZoneThatHasNoNode) {
  MakeNodes({"a"});
  MakeRegionOf({"a", "b"});
  ASSERT_TRUE(AwaitNodes({"a"}));
  Create(WorkloadOf(3, {{"minZones", 2}}));
  ExpectOneOnNodeAAndTheOthersWaiting(3);
}

TEST_F(SpreadTest, PodsStayInTheZonesThatAreNamedAndUseEach) {
  MakeNodes({"a", "b", "c"});
  MakeRegionOf({"a", "b", "c"});
  ASSERT_TRUE(AwaitNodes({"a", "b", "c"}));
  // Without minZones the scheduler would only prefer to use both.
  Create(WorkloadOf(6, {{"zones", {Zone("a"), Zone("c")}}, {"minZones", 2}}));
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 3), Pair(NodeName("c"), 3)));
}

// The pods of the template before are there as long as the new ones are scheduled, and must not count for their spread.
TEST_F(SpreadTest, EveryRolloutEndsInAsManyZonesAsAsked) {
  MakeNodes({"a", "b"});
  MakeRegionOf({"a", "b"});
  ASSERT_TRUE(AwaitNodes({"a", "b"}));
  Create(WorkloadOf(2, {{"minZones", 2}}));
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  for (const std::string rollout : {"1", "2", "3", "4", "5", "6"}) {
    const Json metadata = {{"annotations", {{"rollout", rollout}}}};
    ASSERT_TRUE(
        cluster().MergePatch(api::kWorkloads, {ns_, "web"}, {{"spec", {{"template", {{"metadata", metadata}}}}}}));
    const auto is_new = [&](const Json& pod) {
      return pod.value(Json::json_pointer("/metadata/annotations/rollout"), "") == rollout &&
             !pod["metadata"].contains("deletionTimestamp") && HasCondition(pod, "Ready", "True");
    };
    ASSERT_TRUE(cluster().AwaitList(api::kPods, ns_, "rempart.dev/workload=web", [&](const std::vector<Json>& pods) {
      return pods.size() == 2 && std::ranges::all_of(pods, is_new);
    })) << rollout;
    EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 1), Pair(NodeName("b"), 1))) << rollout;
  }
}

// minZones are there without it, and the others take its share.
TEST_F(SpreadTest, AZoneThatTakesNoPodsKeepsNoneWaiting) {
  MakeNodes({"a", "b"});
  Json cordoned = MakeNode(NodeName("c"), id_, Zone("c"), "kwok://" + NodeName("c"));
  cordoned["spec"]["unschedulable"] = true;
  Create(cordoned);
  MakeRegionOf({"a", "b", "c"});
  ASSERT_TRUE(AwaitNodes({"a", "b"}));
  ASSERT_TRUE(AwaitNodeLabel(NodeName("c"), api::kNodeRegionLabel, region_));
  for (const char* kind : {"deployment", "statefulSet"}) {
    Json workload = WorkloadOf(4, {{"minZones", 2}});
    workload["metadata"]["name"] = kind == std::string("deployment") ? "web" : "db";
    workload["spec"][kind] = Json::object();
    Create(workload);
  }
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  ASSERT_TRUE(AwaitWorkload("db", "Ready", "True").is_object());
  EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 2), Pair(NodeName("b"), 2)));
}

TEST_F(SpreadTest, ADaemonSetOfOneZoneKeepsItsPodWhileTheZonesLabelIsGone) {
  MakeNodes({"a", "b"});
  MakeRegionOf({"a", "b"}, {{"onLoss", {{"gracePeriod", "1m"}, {"deadline", "5m"}}}});
  ASSERT_TRUE(AwaitNodes({"a", "b"}));
  Json workload = WorkloadOf(1, {{"zones", Json::array({Zone("a")})}});
  workload["spec"]["daemonSet"] = Json::object();
  Create(workload);
  ASSERT_TRUE(AwaitWorkload("web", "Ready", "True").is_object());
  ASSERT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), 1)));
  const Json pod = cluster().List(api::kPods, ns_, "rempart.dev/workload=web").value().at(0);
  ASSERT_TRUE(cluster().MergePatch(api::kNodes, {"", NodeName("a")},
                                   {{"metadata", {{"labels", {{api::kTopologyZone, nullptr}}}}}}));
  // Until its controller, which looks anew after each change, has seen the node as it is now.
  int change = 0;
  ASSERT_TRUE(AwaitServer([&] {
    const auto set = cluster().MergePatch(api::kDaemonSets, {ns_, "web"},
                                          {{"metadata", {{"annotations", {{"change", std::to_string(++change)}}}}}});
    return set && (*set)["status"]["desiredNumberScheduled"] == 0;
  }));
  const auto still = cluster().Get(api::kPods, {ns_, pod["metadata"]["name"].get<std::string>()});
  ASSERT_TRUE(still);
  EXPECT_FALSE((*still)["metadata"].contains("deletionTimestamp"));
}

// kubernetes/kubernetes#116978: of nine pods two run.
TEST_F(SpreadTest, AFullZoneKeepsNoneWaiting) {
  MakeRegionWithAFullZone();
  Create(WorkloadOf(4, {{"minZones", 2}}));
  ASSERT_TRUE(RunsAfter(Json::object(), 4));
  const auto first = Uids();
  ASSERT_TRUE(RunsAfter({{"replicas", 9}}, 9));
  EXPECT_THAT(Uids(), ::testing::IsSupersetOf(first));
  ASSERT_TRUE(RunsAfter({{"template", {{"metadata", {{"annotations", {{"release", "2"}}}}}}}}, 9));
  EXPECT_THAT(PodsByNode(), UnorderedElementsAre(Pair(NodeName("a"), Ge(3)), Pair(NodeName("b"), Ge(3))));
}

TEST_F(SpreadTest, BesideAFullZonePodsStillWaitRatherThanRunInOne) {
  MakeRegionWithAFullZone();
  Json workload = WorkloadOf(4, {{"minZones", 2}});
  workload["spec"]["statefulSet"]["podManagementPolicy"] = "Parallel";
  Create(workload);
  ASSERT_TRUE(RunsAfter(Json::object(), 4));
  const int in_a = PodsByNode()[NodeName("a")];
  Must({"kubectl", "drain", NodeName("b")});
  EXPECT_TRUE(cluster().AwaitList(api::kPods, ns_, "!rempart.dev/uncounted", [&](const std::vector<Json>& pods) {
    return std::ranges::count_if(pods, [](const Json& pod) { return HasCondition(pod, "PodScheduled", "False"); }) ==
           4 - in_a;
  }));
  EXPECT_TRUE(AwaitWorkload("web", "Placed", "False", "TooFewZones").is_object());
  EXPECT_EQ(PodsByNode()[NodeName("a")], in_a);
}

// NVIDIA/gpu-operator#782. They tolerate every taint, so that only labels say where their pods belong.
TEST_F(SpreadTest, DaemonSetsThatSelectTopologyNeitherLoseNorGainAPodWhileLabelsAreGone) {
  MakeNodes({"a", "b"});
  MakeRegionOf({"a", "b"}, {{"onLoss", {{"gracePeriod", "2m"}, {"deadline", "5m"}}}});
  ASSERT_TRUE(AwaitNodes({"a", "b"}));
  std::map<std::string, Json> ways;
  ways["placement"]["placement"]["zones"] = Json::array({Zone("a")});
  ways["selector"]["template"]["spec"]["nodeSelector"] = {{api::kTopologyRegion, id_}, {api::kTopologyZone, Zone("a")}};
  ways["affinity"]["template"]["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
      ["nodeSelectorTerms"][0]["matchExpressions"][0] = {
          {"key", api::kTopologyZone}, {"operator", "In"}, {"values", Json::array({Zone("a")})}};
  for (const auto& [name, way] : ways) {
    Json workload = MakeWorkload(ns_, name, region_);
    workload["spec"]["daemonSet"] = Json::object();
    workload["spec"]["template"]["spec"]["tolerations"][0]["operator"] = "Exists";
    workload["spec"].merge_patch(way);
    Create(workload);
    ASSERT_TRUE(AwaitWorkload(name, "Ready", "True").is_object()) << name;
  }
  const auto before = Uids();
  ASSERT_EQ(before.size(), ways.size());
  Must({"kubectl", "label", "node", NodeName("a"), NodeName("b"), "topology.kubernetes.io/zone-",
        "topology.kubernetes.io/region-"});
  for (const char* zone : {"a", "b"}) ASSERT_TRUE(AwaitNodeLabel(NodeName(zone), api::kNodeLostRegionLabel, region_));
  for (const auto& [name, way] : ways) {  // until the controller has looked again
    ASSERT_TRUE(cluster().MergePatch(api::kDaemonSets, {ns_, name}, {{"spec", {{"revisionHistoryLimit", 3}}}}));
    ASSERT_TRUE(cluster().Await(api::kDaemonSets, {ns_, name}, [](const Json& set) {
      return set["status"]["observedGeneration"] == set["metadata"]["generation"];
    }));
  }
  EXPECT_EQ(Uids(), before);
}

}  // namespace
}  // namespace rempart::test::spread_test
