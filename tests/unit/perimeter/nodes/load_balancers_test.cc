// Tests whether nodes outside all regions are excluded from load balancers, and how PlanNode applies that.
#include "operator/perimeter/nodes/load_balancers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/perimeter/builders.h"

namespace rempart::perimeter::load_balancers_test {
namespace {

using namespace std::chrono_literals;
using test::Frankfurt;
using test::kNow;
using test::Labelled;
using test::Lost;
using test::Node;
using test::Patched;
using test::Ptr;
using test::Ptrs;

api::SovereignRegion Balancing() {
  api::SovereignRegion region = test::Region();
  region.rules.enforcement = api::RegionRules::Enforcement::kEnforce;
  region.rules.network.emplace(api::RegionRules::Network()).load_balancer_classes = {"metal.example/fr"};
  return region;
}

std::optional<bool> Excludes(api::SovereignRegion region, bool others = false, RegionNames with_nodes = {"france"}) {
  return ExcludesOutside(
      {.regions = Ptrs(std::move(region)), .leaving = {}, .with_nodes = std::move(with_nodes), .others = others}, {});
}

TEST(LoadBalancers, LeaveOutNodesOutsideWhereOnlyRegionsHaveAny) {
  EXPECT_EQ(Excludes(Balancing()), true);
  EXPECT_EQ(Excludes(Balancing(), true), false) << "somebody outside needs these nodes";
  EXPECT_EQ(Excludes(Balancing(), false, {}), false) << "no node would be left";
  auto region = Balancing();
  region.rules.enforcement = api::RegionRules::Enforcement::kWarn;
  EXPECT_EQ(Excludes(region), false) << "a cluster that is only looked at";
  region = Balancing();
  region.rules.network->load_balancer_classes.clear();
  EXPECT_EQ(Excludes(region), false);
  region = Balancing();
  region.invalid = "spec.country: is no country";
  EXPECT_EQ(Excludes(region), std::nullopt) << "all stays as it is";
}

struct BalancerReconcile {
  api::Node node;
  std::optional<bool> exclude = true;
  WallTime now = kNow;
  api::Node After() const {
    NodeObservation observed{Ptr(node), Ptrs(Balancing()), {}, {}};
    observed.exclude_outside = exclude;
    return Patched(node, PlanNode(observed, now).patch);
  }
};

TEST(LoadBalancers, TheLabelIsPutOnAndTakenOffByWhoeverSetIt) {
  const api::Node excluded = BalancerReconcile{Frankfurt()}.After();
  EXPECT_TRUE(excluded.excluded && excluded.excluded_by_us);
  EXPECT_TRUE(BalancerReconcile{excluded}.After().excluded);
  EXPECT_TRUE((BalancerReconcile{excluded, std::nullopt}.After().excluded)) << "not known: as it stands";
  EXPECT_FALSE((BalancerReconcile{excluded, false}.After().excluded));
  api::Node back = excluded;
  back.topology_region = "fr-par", back.topology_zone = "fr-par-1";
  EXPECT_FALSE((BalancerReconcile{back, std::nullopt}.After().excluded)) << "in the region again";
  EXPECT_FALSE((BalancerReconcile{back, std::nullopt}.After().excluded_by_us));
  EXPECT_FALSE(BalancerReconcile{Node("n")}.After().excluded);

  api::Node theirs = Node("n");
  theirs.excluded = true;
  EXPECT_TRUE(BalancerReconcile{theirs}.After().excluded) << "an admin's, as on control planes";
  api::Node by_hand = excluded;
  by_hand.excluded = false;
  EXPECT_FALSE(BalancerReconcile{by_hand}.After().excluded) << "somebody took it off, and needs the node";
}

// Connections through the node would be cut for a label that is gone for seconds.
TEST(LoadBalancers, ALossCountsWhenItsGraceIsOver) {
  const api::Node lost = BalancerReconcile{Labelled(Frankfurt())}.After();
  EXPECT_EQ(lost.lost_region_label, "france");
  EXPECT_FALSE(lost.excluded);
  EXPECT_FALSE((BalancerReconcile{lost, true, kNow + 29s}.After().excluded));
  EXPECT_TRUE((BalancerReconcile{lost, true, kNow + 30s}.After().excluded));
}

}  // namespace
}  // namespace rempart::perimeter::load_balancers_test
