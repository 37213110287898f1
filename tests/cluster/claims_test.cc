// Claims in a region that lists storage classes: only the cluster's own controllers may say that one is bound (RP-405),
// and they have to be known as such, also on the cluster that hack/cluster makes.
#include "operator/rules/probe_objects.h"
#include "tests/cluster/gate_fixture.h"

namespace rempart::test::claims_test {
namespace {

TEST_F(GateTest, AClaimIsBoundToAVolumeOfItsClass) {
  DeclareWithoutNetwork("Enforce");
  const kube::Resource volumes{"", "v1", "persistentvolumes", "PersistentVolume", false};
  const Json volume = {{"apiVersion", "v1"},
                       {"kind", "PersistentVolume"},
                       {"metadata", {{"name", id_}}},
                       {"spec",
                        {{"storageClassName", "local-fr"},
                         {"accessModes", Json::array({"ReadWriteOnce"})},
                         {"capacity", {{"storage", "1Gi"}}},
                         {"csi", {{"driver", "csi.metal.example"}, {"volumeHandle", id_}}}}}};
  const auto made = cluster().api().Create(volumes, "", volume.dump(), {});
  ASSERT_TRUE(made) << made.error().message;
  Json claim = rules::probe::Claim("local-fr");
  claim["metadata"] = {{"name", "data"}, {"namespace", ns_}};
  const auto claimed = cluster().api().Create(rules::probe::kClaims, ns_, claim.dump(), {});
  ASSERT_TRUE(claimed) << claimed.error().message;
  EXPECT_TRUE(cluster().Await(rules::probe::kClaims, {ns_, "data"}, [](const Json& now) {
    return now.is_object() && now["status"].value("phase", "") == "Bound";
  }));
  EXPECT_TRUE(cluster().Delete(rules::probe::kClaims, {ns_, "data"}));
  (void)cluster().Delete(volumes, {"", id_});
}

}  // namespace
}  // namespace rempart::test::claims_test
