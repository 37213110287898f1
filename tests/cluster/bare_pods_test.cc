// Plain pods in a region's namespace, held by the region's taint alone: moved off a node that it lost where it
// enforces, as disruption budgets allow, and left where they are where it does not.
#include <gmock/gmock.h>

#include <algorithm>
#include <set>

#include "operator/api/node_marks.h"
#include "operator/perimeter/nodes/node_plan.h"
#include "operator/rules/probe_objects.h"
#include "tests/cluster/gate_fixture.h"
#include "tests/support/events.h"

namespace rempart::test::bare_pods_test {
namespace {

using ::testing::StartsWith;

class BarePodsTest : public GateTest {
 protected:
  // Node "a" alone at first, so that every pod sits there; the region has room for "b". `more` is of the region's spec.
  void DeclareWithTaint(const std::string& enforcement, const std::string& grace, const std::string& deadline,
                        Json more = Json::object()) {
    Json location = {{"region", id_}, {"country", "FR"}, {"providerIDPattern", "^kwok://"}};
    location["zones"] = {Zone("a"), Zone("b")};
    more["hosting"] = {{"locations", Json::array({location})},
                       {"taintOutsideNodes", true},
                       {"onLoss", {{"action", "Evict"}, {"gracePeriod", grace}, {"deadline", deadline}}}};
    DeclareWithoutNetwork(enforcement, more);
    ASSERT_TRUE(cluster().AwaitList(api::kNodes, "", "", [](const std::vector<Json>& nodes) {
      return std::ranges::all_of(nodes, [](const Json& node) { return IsInARegion(node) || IsTainted(node); });
    })) << "pods may still start elsewhere";
  }
  static bool IsInARegion(const Json& node) {
    return node["metadata"].value("labels", Json::object()).contains(std::string(api::kNodeRegionLabel));
  }
  static bool IsTainted(const Json& node) {
    return std::ranges::any_of(node["spec"].value("taints", Json::array()),
                               [](const Json& taint) { return taint["key"] == api::kOutsideTaint; });
  }
  // A Deployment as a tenant applies it: nothing in it names the region.
  void RunPlain(int replicas) {
    Json spec = Pod()["spec"];
    spec.erase("nodeSelector");
    Create({{"apiVersion", "apps/v1"},
            {"kind", "Deployment"},
            {"metadata", {{"name", "plain"}, {"namespace", ns_}}},
            {"spec",
             {{"replicas", replicas},
              {"selector", {{"matchLabels", {{"app", "plain"}}}}},
              {"template", {{"metadata", {{"labels", {{"app", "plain"}}}}}, {"spec", spec}}}}}});
  }
  // So many pods of the selector run on that node, and none is elsewhere; their names.
  std::set<std::string> AwaitAllOn(const std::string& selector, std::size_t count, const std::string& node,
                                   std::chrono::milliseconds limit = 30s) {
    std::set<std::string> names;
    const bool all = cluster().AwaitList(
        api::kPods, ns_, selector,
        [&](const std::vector<Json>& pods) {
          names.clear();
          for (const Json& pod : pods) {
            if (pod["spec"].value("nodeName", "") != node || pod["status"].value("phase", "") != "Running" ||
                pod["metadata"].contains("deletionTimestamp"))
              return false;
            names.insert(pod["metadata"]["name"]);
          }
          return names.size() == count;
        },
        limit);
    return all ? names : std::set<std::string>{};
  }
  void Join(const std::string& zone) {
    MakeNodes({zone});
    ASSERT_TRUE(AwaitNodeLabel(NodeName(zone), api::kNodeRegionLabel, region_));
  }
  // Since when the node is lost, by its record; nothing where it is not.
  std::optional<WallTime> Lose(const std::string& zone) {
    const Json elsewhere = {{"metadata", {{"labels", {{std::string(api::kTopologyZone), "gone"}}}}}};
    EXPECT_TRUE(cluster().MergePatch(api::kNodes, {"", NodeName(zone)}, elsewhere));
    std::optional<WallTime> since;
    EXPECT_TRUE(cluster().Await(api::kNodes, {"", NodeName(zone)}, [&](const Json& node) {
      const Json labels = node.is_object() ? node["metadata"].value("labels", Json::object()) : Json::object();
      since = perimeter::ParseLostSince(labels.value(std::string(api::kNodeLostSinceLabel), ""));
      return since.has_value();
    }));
    return since;
  }
  std::optional<Json> EventOfPod(const std::string& reason, const std::string& pod) {
    return AwaitEvent(cluster(), ns_, reason, "Pod", pod);
  }
  std::optional<Json> EventOfRegion(const std::string& reason) {
    return AwaitEvent(cluster(), kEventsOfCluster, reason, "SovereignRegion", region_);
  }
};

TEST_F(BarePodsTest, StartAgainInTheRegionAfterTheGracePeriod) {
  DeclareWithTaint("Enforce", "2s", "5m", {{"language", "fr"}});
  RunPlain(2);
  const auto before = AwaitAllOn("app=plain", 2, NodeName("a"));
  ASSERT_EQ(before.size(), 2U);
  Join("b");
  const auto lost = Lose("a");
  ASSERT_TRUE(lost);
  EXPECT_EQ(AwaitAllOn("app=plain", 2, NodeName("b")).size(), 2U);
  for (const std::string& pod : before) {
    const auto event = EventOfPod("EvictedFromLostNode", pod);
    ASSERT_TRUE(event) << pod;
    EXPECT_THAT((*event)["note"].get<std::string>(),
                StartsWith("le pod " + ns_ + "/" + pod + " sur le nœud " + NodeName("a") + " : "));
    EXPECT_GE(TimeOf(*event), *lost + 2s) << "before the grace period was over: " << FormatMicroTime(TimeOf(*event));
  }
  const auto told = EventOfRegion("EvictedFromLostNode");
  ASSERT_TRUE(told);
  EXPECT_THAT((*told)["note"].get<std::string>(), StartsWith("le pod " + ns_ + "/plain-"));
}

TEST_F(BarePodsTest, AreHeldByBudgetsUntilTheDeadline) {
  DeclareWithTaint("Enforce", "1s", "6s");
  RunPlain(2);
  const auto before = AwaitAllOn("app=plain", 2, NodeName("a"));
  ASSERT_EQ(before.size(), 2U);
  Create({{"apiVersion", "policy/v1"},
          {"kind", "PodDisruptionBudget"},
          {"metadata", {{"name", "all"}, {"namespace", ns_}}},
          {"spec", {{"maxUnavailable", 0}, {"selector", {{"matchLabels", {{"app", "plain"}}}}}}}});
  const kube::Resource budgets{"policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget", true};
  ASSERT_TRUE(cluster().Await(budgets, {ns_, "all"}, [](const Json& b) {
    return b.value(Json::json_pointer("/status/expectedPods"), 0) == 2;
  }));
  Join("b");
  const auto lost = Lose("a");
  ASSERT_TRUE(lost);
  EXPECT_EQ(AwaitAllOn("app=plain", 2, NodeName("b"), 60s).size(), 2U) << "after the deadline they go";
  for (const std::string& pod : before) {
    const auto event = EventOfPod("DeletedAfterDeadline", pod);
    ASSERT_TRUE(event) << pod;
    EXPECT_THAT((*event)["note"].get<std::string>(), StartsWith("pod " + ns_ + "/" + pod + " on node "));
    EXPECT_GE(TimeOf(*event), *lost + 1s + 6s)
        << "the budget should have held until the deadline: " << FormatMicroTime(TimeOf(*event));
  }
  EXPECT_TRUE(EventOfRegion("DeletedAfterDeadline"));
  for (const Json& event : cluster().List(kEvents, ns_).value_or(std::vector<Json>{}))
    EXPECT_NE(event.value("reason", ""), "EvictedFromLostNode") << event;
}

// A workload of the region sits beside them: when its pod has gone, they could have been moved as well.
TEST_F(BarePodsTest, StayWhereTheRegionOnlyAudits) {
  DeclareWithTaint("Warn", "1s", "5m");  // the fixture waits for a word of the gate, and Audit is silent
  ASSERT_TRUE(cluster().MergePatch(api::kRegions, {"", region_}, {{"spec", {{"enforcement", "Audit"}}}}));
  ASSERT_TRUE(AwaitRegion("Ready", "True").is_object());
  RunPlain(2);
  Create(MakeWorkload(ns_, "held", region_));
  const auto before = AwaitAllOn("app=plain", 2, NodeName("a"));
  ASSERT_EQ(before.size(), 2U);
  ASSERT_EQ(AwaitAllOn("rempart.dev/workload=held", 1, NodeName("a")).size(), 1U);
  Join("b");
  ASSERT_TRUE(Lose("a"));
  ASSERT_EQ(AwaitAllOn("rempart.dev/workload=held", 1, NodeName("b")).size(), 1U);
  EXPECT_EQ(AwaitAllOn("app=plain", 2, NodeName("a")), before) << "they were moved, though the region does not enforce";

  ASSERT_TRUE(cluster().MergePatch(api::kRegions, {"", region_}, {{"spec", {{"enforcement", "Enforce"}}}}));
  EXPECT_EQ(AwaitAllOn("app=plain", 2, NodeName("b")).size(), 2U) << "the same pods are moved once it does";
}

// Its controller makes a pod for each node that the template fits, and an update waits for those that never start.
class DaemonSetTest : public GateTest, public ::testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(BesideAnotherRegion, DaemonSetTest, ::testing::Bool());

TEST_P(DaemonSetTest, IsUpdatedToItsEnd) {
  if (GetParam()) {  // its node has no taint
    MakeNodes({"other"});
    Create(MakeRegion(region_ + "-other", id_, {Zone("other")}));
    ASSERT_TRUE(AwaitNodeLabel(NodeName("other"), api::kNodeRegionLabel, region_ + "-other"));
  }
  DeclareWithoutNetwork("Enforce", {{"images", {{"released", Json::array({kDigest, kOther})}}},
                                    {"hosting", {{"taintOutsideNodes", GetParam()}}}});
  Json spec = Pod()["spec"];
  spec.erase("nodeSelector");
  const auto agent = [&] {
    return Json{{"apiVersion", "apps/v1"},
                {"kind", "DaemonSet"},
                {"metadata", {{"name", "agent"}, {"namespace", ns_}}},
                {"spec",
                 {{"selector", {{"matchLabels", {{"app", "agent"}}}}},
                  {"template", {{"metadata", {{"labels", {{"app", "agent"}}}}}, {"spec", spec}}}}}};
  };
  if (!ServerIsNewest()) {  // it cannot add the selector, and says so before a pod is at stake
    ASSERT_TRUE(AwaitServer([&] { return RulesNamed(DryRun(api::kDaemonSets, agent())).contains("RP-103"); }));
    spec = Pod()["spec"];
  }
  Create(agent());
  const auto rolled_out = [&] {
    return cluster().Await(api::kDaemonSets, {ns_, "agent"}, [](const Json& set) {
      const Json status = set.is_object() ? set.value("status", Json::object()) : Json::object();
      return status.value("observedGeneration", 0) == set["metadata"]["generation"].get<int>() &&
             status.value("desiredNumberScheduled", 0) == 1 && status.value("updatedNumberScheduled", 0) == 1 &&
             status.value("numberAvailable", 0) == 1;
    });
  };
  ASSERT_TRUE(rolled_out());
  spec["containers"][0]["image"] = "registry.sas.example/app@" + kOther;
  ASSERT_TRUE(cluster().MergePatch(api::kDaemonSets, {ns_, "agent"}, {{"spec", {{"template", {{"spec", spec}}}}}}));
  EXPECT_TRUE(rolled_out());
}

// The pod ran there before the region governed its namespace.
class PodAbroadTest : public BarePodsTest {
 protected:
  void EnforceWith(const std::string& grace_period, const std::string& deadline) {
    DeclareWithoutNetwork("Warn", {{"hosting", {{"onLoss", {{"gracePeriod", grace_period}, {"deadline", deadline}}}}}});
    ASSERT_TRUE(AwaitRegion("Ready", "True").is_object());
    ASSERT_TRUE(cluster().Create(MakeNamespace(Late())));
    Json pod = Pod();
    pod["metadata"] = {{"name", "abroad"}, {"namespace", Late()}};
    pod["spec"].erase("nodeSelector");
    pod["spec"]["nodeName"] = NodeName("foreign");
    ASSERT_TRUE(AwaitServer([&] { return cluster().Create(pod).has_value(); })) << "its service account is not there";
    ASSERT_TRUE(cluster().MergePatch(api::kNamespaces, {"", Late()},
                                     {{"metadata", {{"labels", {{"rempart.dev/region", region_}}}}}}));
    const Json told = AwaitRegion("PodsOutside", "True");
    ASSERT_TRUE(told.is_object());
    EXPECT_THAT(ConditionOf(told, "PodsOutside")["message"].get<std::string>(),
                StartsWith("1 pod of its namespaces runs on nodes outside it"));
    ASSERT_TRUE(cluster().MergePatch(api::kRegions, {"", region_}, {{"spec", {{"enforcement", "Enforce"}}}}));
  }
  std::string Late() const { return ns_ + "-late"; }
  void TearDown() override {
    (void)cluster().Delete(api::kNamespaces, {"", Late()});
    BarePodsTest::TearDown();
  }
};

TEST_F(PodAbroadTest, IsMovedOnceTheRegionEnforces) {
  ASSERT_NO_FATAL_FAILURE(EnforceWith("1s", "5m"));
  EXPECT_TRUE(cluster().Await(api::kPods, {Late(), "abroad"}, [](const Json& now) { return now.is_null(); }));
  EXPECT_TRUE(AwaitRegion("Ready", "True").is_object());
}

TEST_F(PodAbroadTest, StopsCountingWhenItIsDeletedDuringItsGracePeriod) {
  ASSERT_NO_FATAL_FAILURE(EnforceWith("1h", "2h"));
  ASSERT_TRUE(AwaitRegion("Ready", "False", "PodsOutside").is_object());
  ASSERT_TRUE(cluster().Delete(api::kPods, {Late(), "abroad"}));
  EXPECT_TRUE(cluster().Await(api::kRegions, {"", region_},
                              [](const Json& region) { return !HasCondition(region, "PodsOutside", "True"); }));
}

// What comes in by a node abroad has been abroad.
TEST_F(BarePodsTest, LoadBalancersLeaveOutNodesAbroadUnlessOthersHaveSome) {
  Declare("Enforce");
  const auto excluded = [&](bool is) {
    return AwaitNodeLabel(NodeName("foreign"), api::kExcludeFromBalancers, is ? "true" : "");
  };
  EXPECT_TRUE(excluded(true));
  EXPECT_TRUE(AwaitNodeLabel(NodeName("a"), api::kExcludeFromBalancers, ""));
  Json own = rules::probe::Service();
  own["metadata"]["namespace"] = ns_;
  own["spec"].update(
      {{"type", "LoadBalancer"}, {"loadBalancerClass", Stored().rules.network->load_balancer_classes.at(0)}});
  Json earlier = own;
  earlier["metadata"]["name"] = "earlier";
  ASSERT_TRUE(AwaitServer([&] { return cluster().Create(earlier).has_value(); }));
  const std::string others = ns_ + "-others";
  ASSERT_TRUE(cluster().Create(MakeNamespace(others)));
  ASSERT_TRUE(cluster().Create({{"apiVersion", "v1"},
                                {"kind", "Service"},
                                {"metadata", {{"name", "shop"}, {"namespace", others}}},
                                {"spec", {{"type", "LoadBalancer"}, {"ports", Json::array({{{"port", 80}}})}}}}));
  EXPECT_TRUE(excluded(false)) << "they need it";
  EXPECT_TRUE(AwaitServer([&] { return RulesNamed(DryRun(rules::probe::kServices, own)).contains("RP-531"); }));
  EXPECT_TRUE(
      cluster().MergePatch(rules::probe::kServices, {ns_, "earlier"}, {{"metadata", {{"annotations", {{"a", "b"}}}}}}));
  EXPECT_TRUE(cluster().Delete(rules::probe::kServices, {ns_, "earlier"}));
  own["spec"]["externalTrafficPolicy"] = "Local";
  EXPECT_TRUE(DryRun(rules::probe::kServices, own));
  (void)cluster().Delete(api::kNamespaces, {"", others});
  EXPECT_TRUE(excluded(true));
}

TEST_F(BarePodsTest, ANamespaceMayLeaveTheSelectorToTheServersOwnPlugin) {
  DeclareWithoutNetwork("Enforce");
  Json pod = Pod();
  pod["spec"].erase("nodeSelector");
  Must({"kubectl", "label", "namespace", ns_, "rempart.dev/add-selector=false"});
  EXPECT_TRUE(AwaitServer([&] { return RulesAgainst(api::kPods, pod).contains("RP-103"); }));
  Must({"kubectl", "annotate", "namespace", ns_,
        "scheduler.alpha.kubernetes.io/node-selector=" + std::string(api::kNodeRegionLabel) + "=" + region_});
  EXPECT_TRUE(AwaitServer([&] { return RulesAgainst(api::kPods, pod).empty(); }));
}

}  // namespace
}  // namespace rempart::test::bare_pods_test
