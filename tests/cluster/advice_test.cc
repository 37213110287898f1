// A workload's status prints commands. Each is run as printed, and has to end the trouble that it was printed for.
#include <gmock/gmock.h>

#include "tests/cluster/suite.h"

namespace rempart::test::advice_test {
namespace {

class AdviceTest : public ClusterTest {
 protected:
  void SetUp() override {
    ClusterTest::SetUp();
    MakeNodes({"a"});
    MakeRegionOf({"a", "b"});
  }
  // The message of the condition, once it has these words.
  std::string AwaitAdvice(const std::string& condition, const std::string& words) {
    std::string message;
    EXPECT_TRUE(cluster().Await(
        api::kWorkloads, {ns_, "web"},
        [&](const Json& workload) {
          const Json found = ConditionOf(workload, condition);
          message = found.is_object() ? found.value("message", "") : "";
          return message.contains(words);
        },
        60s))
        << message;
    return message;
  }
  void Change(const Json& spec) { ASSERT_TRUE(cluster().MergePatch(api::kWorkloads, {ns_, "web"}, {{"spec", spec}})); }
  bool BecomesReady() { return AwaitWorkload("web", "Ready", "True").is_object(); }
};

TEST_F(AdviceTest, APausedRolloutGoesOn) {
  Create(MakeWorkload(ns_, "web", region_));
  ASSERT_TRUE(BecomesReady());
  Must({"kubectl", "rollout", "pause", "deployment/web", "-n", ns_});
  Change({{"template", {{"metadata", {{"annotations", {{"release", "2"}}}}}}}});
  ASSERT_EQ(RunAsPrinted(AwaitAdvice("Ready", "paused by hand")), 1);
  EXPECT_TRUE(BecomesReady());
}

TEST_F(AdviceTest, PodsThatScalingLeftInOneZoneAreSpreadAgain) {
  MakeNodes({"b"});
  Json workload = MakeWorkload(ns_, "web", region_, 4);
  workload["spec"]["placement"]["minZones"] = 2;
  Create(workload);
  ASSERT_TRUE(BecomesReady());
  Must({"kubectl", "annotate", "pods", "-n", ns_, "--field-selector=spec.nodeName=" + NodeName("b"),
        "controller.kubernetes.io/pod-deletion-cost=-1"});
  Change({{"replicas", 2}});
  ASSERT_EQ(RunAsPrinted(AwaitAdvice("Placed", "run in 1 zone")), 1);
  Must({"kubectl", "rollout", "status", "deployment/web", "-n", ns_});
  EXPECT_THAT(NodesOfPods("web"), ::testing::IsSupersetOf({NodeName("a"), NodeName("b")}));
}

TEST_F(AdviceTest, AFailedJobRunsAgain) {
  Json workload = MakeWorkload(ns_, "web", region_);
  workload["spec"]["job"]["activeDeadlineSeconds"] = 1;
  workload["spec"]["template"]["spec"]["schedulerName"] = "nobody";
  Create(workload);
  const std::string message = AwaitAdvice("Stalled", "run it again");
  const Json failed = cluster().Get(api::kJobs, {ns_, "web"}).value();
  ASSERT_EQ(RunAsPrinted(message), 1);
  EXPECT_TRUE(cluster().Await(api::kJobs, {ns_, "web"}, [&](const Json& job) {
    return job.is_object() && job["metadata"]["uid"] != failed["metadata"]["uid"];
  }));
}

TEST_F(AdviceTest, APodOnADeadMachineIsReplaced) {
  // No simulated kubelet takes care of it, so its pod never ends.
  Json dead = MakeNode(NodeName("b"), id_, Zone("b"), "kwok://b");
  dead["metadata"].erase("annotations");
  dead["status"]["conditions"] = Json::array({{{"type", "Ready"}, {"status", "True"}}});
  Create(dead);
  Must({"kubectl", "cordon", NodeName("a")});
  Json workload = MakeWorkload(ns_, "web", region_);
  workload["spec"]["statefulSet"] = Json::object();
  workload["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 1;
  Create(workload);
  ASSERT_TRUE(AwaitWorkload("web", "Placed", "True").is_object());
  Must({"kubectl", "patch", "node", NodeName("b"), "--subresource=status", "-p",
        R"({"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}})"});
  Must({"kubectl", "uncordon", NodeName("a")});
  Must({"kubectl", "delete", "pod", "web-0", "-n", ns_, "--wait=false"});

  const auto commands = CommandsIn(AwaitAdvice("Ready", "is unreachable"));
  ASSERT_EQ(commands.size(), 2);
  Must({"sh", "-c", commands[0]});
  EXPECT_TRUE(BecomesReady());
  EXPECT_THAT(NodesOfPods("web"), ::testing::ElementsAre(NodeName("a")));
  Must({"sh", "-c", commands[1]});
  EXPECT_FALSE(cluster().Get(api::kNodes, {"", NodeName("b")}).value()["spec"].dump().contains("out-of-service"));
}

}  // namespace
}  // namespace rempart::test::advice_test
