// Kubelets register their nodes in a region that enforces and lists who says where nodes are. On every release.
#include <gmock/gmock.h>

#include <fstream>

#include "operator/api/node_marks.h"
#include "operator/rules/policies.h"
#include "tests/cluster/gate_fixture.h"

namespace rempart::test::registration_test {
namespace {

using ::testing::HasSubstr;

class RegistrationTest : public GateTest {
 protected:
  void Begin(const Json& more) {
    Declare("Enforce", more);
    node_ = MakeNode(NodeName("self"), id_, Zone("a"), "kwok://self");
    node_["metadata"].erase("annotations");  // a simulated kubelet would overwrite its ids
    made_nodes_.push_back(NodeName("self"));
    Must({"kubectl", "create", "clusterrolebinding", id_, "--clusterrole=system:node", "--user=cloud",
          "--user=system:node:" + NodeName("self"), "--user=system:node:" + NodeName("a")});
  }
  void BeginWithList() {
    Begin({{"access", {{"nodeIdentity", Json::array({"user:cloud"})}}}});
    ASSERT_TRUE(AwaitServer([&] { return Register(node_, "server").output.contains(api::kUnconfirmedTaint); }));
  }
  void TearDown() override {
    RunCommand({"kubectl", "delete", "clusterrolebinding", id_});
    GateTest::TearDown();
  }
  CommandResult Register(const Json& node, const std::string& dry_run = "none") {
    const std::string file = LogPath(id_ + ".json");
    std::ofstream(file) << node;
    return RunCommand({"kubectl", "create", "-f", file, "-o", "json", "--dry-run=" + dry_run, "--as-group=system:nodes",
                       "--as=system:node:" + node["metadata"]["name"].get<std::string>()});
  }
  Json With(std::string_view taint, const std::string& machine = "one") const {
    Json node = node_;
    node["spec"]["taints"][0] = {{"key", taint}, {"value", "true"}, {"effect", "PreferNoSchedule"}};
    node["status"]["nodeInfo"]["systemUUID"] = machine;
    return node;
  }
  bool AwaitsConfirmation() {
    return cluster()
        .Await(api::kRegions, {"", region_}, [](const Json& r) { return r["status"].dump().contains("NotConfirmed"); })
        .has_value();
  }
  void CloudTakesOff(std::string_view taint) {
    Must({"kubectl", "taint", "node", NodeName("self"), std::string(taint) + "-", "--as=cloud"});
  }
  bool ComesIn() { return AwaitNodeLabel(NodeName("self"), api::kNodeRegionLabel, region_); }

  Json node_;
};

TEST_F(RegistrationTest, TheCloudsControllerConfirms) {
  BeginWithList();
  ASSERT_EQ(Register(With(api::kAwaitsCloudTaint)).code, 0);
  ASSERT_TRUE(AwaitsConfirmation());
  CloudTakesOff(api::kAwaitsCloudTaint);
  EXPECT_TRUE(ComesIn());
}

TEST_F(RegistrationTest, AConfirmationHoldsForTheMachineAndNotForItsName) {
  BeginWithList();
  ASSERT_EQ(Register(With(api::kUnconfirmedTaint)).code, 0);
  CloudTakesOff(api::kUnconfirmedTaint);
  ASSERT_TRUE(ComesIn());
  Must({"kubectl", "delete", "node", NodeName("self")});
  ASSERT_EQ(Register(With(api::kUnconfirmedTaint)).code, 0);
  ASSERT_TRUE(ComesIn());
  Must({"kubectl", "delete", "node", NodeName("self")});
  ASSERT_EQ(Register(With(api::kUnconfirmedTaint, "another")).code, 0);
  // The operator has evaluated the node once it excludes it from load balancers.
  EXPECT_TRUE(AwaitNodeLabel(NodeName("self"), api::kExcludeFromBalancers, "true"));
  EXPECT_TRUE(AwaitsConfirmation());
}

// The policy of servers that cannot mutate. It is installed by hand here, so that the newest release shows it too.
TEST_F(RegistrationTest, WithoutMutationTheKubeletBringsTheMark) {
  Begin(Json::object());
  auto region = Stored();
  region.rules.access.node_identity = {"user:cloud"};
  auto made = rules::RegistrationPolicyOf(region, {});
  ASSERT_TRUE(made);
  made->binding["spec"]["policyName"] = id_;
  for (auto [resource, object] :
       {std::pair{api::kAdmissionPolicies, made->policy}, {api::kAdmissionPolicyBindings, made->binding}}) {
    object["metadata"] = {{"name", id_}};
    EXPECT_TRUE(cluster().api().Create(resource, "", object.dump(), {}));
  }
  EXPECT_TRUE(AwaitServer([&] { return Register(node_, "server").output.contains("--register-with-taints"); }));
  for (const Json& node :
       {With(api::kUnconfirmedTaint), With(api::kAwaitsCloudTaint), MakeNode(NodeName("self"), "", "", ""),
        MakeNode(NodeName("self"), "elsewhere", "elsewhere-1", "")})
    EXPECT_EQ(Register(node, "server").code, 0) << node;
  EXPECT_THAT(Register(MakeNode(NodeName("a"), id_, Zone("a"), "kwok://a")).output, HasSubstr("AlreadyExists"))
      << "a kubelet that only starts again";
  Must({"kubectl", "delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", id_});
  EXPECT_TRUE(AwaitServer([&] { return Register(node_, "server").code == 0; }));
}

}  // namespace
}  // namespace rempart::test::registration_test
