// The self-test in Warn and Audit mode, against an API server that is slow to load a change of mode.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "operator/api/gate_object.h"
#include "operator/perimeter/gate/gate_status.h"
#include "operator/perimeter/gate/self_test.h"
#include "tests/support/kube/reconcile_fakes.h"
#include "tests/support/perimeter/builders.h"

namespace rempart::perimeter::mode_probes_test {
namespace {

using Mode = api::RegionRules::Enforcement;
using State = GateView::State;
using ::testing::HasSubstr;
using ::testing::Not;

struct SlowServer final : kube::test::ApiWithoutWatches {
  Result<kube::Reply> Do(const Call& call, std::stop_token /*stop*/) override {
    ++calls;
    EXPECT_THAT(call.target, HasSubstr("dryRun=All"));
    if (!full.empty() && call.target.contains("/namespaces/" + full + "/"))
      return Fail(Error{ErrorKind::kDenied, "exceeded quota: none", "Forbidden", 403});
    if (call.target.contains("/binding")) return Fail(Error::NotFound("pods \"rempart-probe\" not found"));
    const bool deployment = call.target.contains("/deployments");
    const std::string text = fmt::format("ValidatingAdmissionPolicy '{}': RP-101 no; RP-103 no",
                                         api::GateObjectName("france", deployment ? "templates" : "pods"));
    if (loaded == Mode::kEnforce && !deployment) return Fail(Error{ErrorKind::kDenied, text, "Forbidden", 403});
    kube::Reply reply{201, "{}"};
    if (adds_selector && !call.body.contains("nodeName")) return reply;
    if (loaded == Mode::kWarn && (!deployment || templates_loaded)) reply.warnings = {text};
    return reply;
  }
  Mode loaded = Mode::kAudit;
  bool templates_loaded = true;
  bool adds_selector = false;  // a mutating webhook corrects the probe of RP-103
  std::string full;            // a namespace whose quota denies everything
  int calls = 0;
};

struct ModeProbesTest : ::testing::Test {
  ModeProbesTest() {
    region.meta.generation = 0;
    caches.nodes.Put(test::Next(test::Labelled(test::Node("fr-1"))));
  }
  void AddNamespace(const std::string& name) {
    api::Namespace ns;
    ns.meta.key.name = name;
    ns.labels = {{"rempart.dev/region", "france"}, {"kubernetes.io/metadata.name", name}};
    caches.namespaces.Put(test::Next(ns));
  }
  void SetMode(Mode mode) {
    region.rules.enforcement = mode;
    ++region.meta.generation;
    caches.regions.Put(test::Next(region));
    listed_nodes.Note("france", {"fr-1"}, clock.Mono());
    proofs.NoteWrite("france", clock.Mono());
    proofs.NoteStored("france", {region.meta.uid, region.meta.generation});
    proofs.NoteLoaded("france", proofs.Stored("france"), clock.Now());
  }
  GateView Probe() {
    server.calls = 0;
    kube::test::FakeContext context({"", "france"});
    EXPECT_TRUE(self_test.Reconcile(context));
    return ViewGate(region, proofs.Get("france"), "", nullptr, clock.Now());
  }

  api::SovereignRegion region = test::Region();
  SimClock clock;
  Metrics metrics;
  cache::Caches caches;
  SlowServer server;
  GateProofs proofs;
  ListedNodes listed_nodes;
  OperatorIdentity identity{
      [](const std::stop_token&) -> Result<std::string> { return "system:serviceaccount:rempart-system:rempart"; }};
  SelfTest self_test{caches, server, clock, metrics, identity, proofs, listed_nodes, [](const std::string&) {}};
};

TEST_F(ModeProbesTest, WarnModeWaitsForTheWarningsOfPodsAndOfWorkloads) {
  AddNamespace("acme");
  SetMode(Mode::kWarn);
  EXPECT_EQ(Probe().state, State::kPending);
  server.loaded = Mode::kWarn;
  server.templates_loaded = false;
  EXPECT_EQ(Probe().state, State::kPending);
  server.templates_loaded = true;
  EXPECT_EQ(Probe().self_tested.reason, "NotEnforced");
  clock.Advance(kProofHolds);
  EXPECT_EQ(Probe().state, State::kNothingToProve);
  EXPECT_EQ(server.calls, 0) << "once for each generation";
}

TEST_F(ModeProbesTest, MissingWarningsAreReported) {
  AddNamespace("acme");
  SetMode(Mode::kWarn);
  clock.Advance(kGateSettles);
  const GateView view = Probe();
  EXPECT_EQ(view.self_tested.reason, "ProbeAdmitted");
  EXPECT_THAT(view.self_tested.message, HasSubstr("without a warning"));
  EXPECT_THAT(metrics.Expose(), Not(HasSubstr("rempart_gate_probe_failed{"))) << "it alerts on Enforce mode";
  server.loaded = Mode::kWarn;
  EXPECT_EQ(Probe().state, State::kNothingToProve);
}

TEST_F(ModeProbesTest, AWeakerModeWaitsUntilTheStrongerOneHasEnded) {
  AddNamespace("acme");
  SetMode(Mode::kAudit);
  EXPECT_EQ(Probe().state, State::kNothingToProve);
  EXPECT_EQ(server.calls, 0) << "a new region has no earlier mode";
  for (const auto& [before, after] : {std::pair(Mode::kEnforce, Mode::kWarn), std::pair(Mode::kWarn, Mode::kAudit),
                                      std::pair(Mode::kEnforce, Mode::kAudit)}) {
    server.loaded = before;
    SetMode(after);
    EXPECT_EQ(Probe().state, State::kPending);
    server.loaded = after;
    EXPECT_EQ(Probe().state, State::kNothingToProve);
  }
}

TEST_F(ModeProbesTest, AProbeThatAWebhookCorrectsOnlyDelaysTheRegion) {
  AddNamespace("acme");
  server.loaded = Mode::kWarn;
  server.adds_selector = true;
  SetMode(Mode::kWarn);
  EXPECT_EQ(Probe().state, State::kPending) << "the rule may be new, and not loaded yet";
  clock.Advance(kGateSettles);
  EXPECT_EQ(Probe().state, State::kNothingToProve);
}

TEST_F(ModeProbesTest, TheFirstNamespaceIsTested) {
  SetMode(Mode::kWarn);
  EXPECT_EQ(Probe().state, State::kNothingToProve);
  AddNamespace("acme");
  EXPECT_EQ(Probe().state, State::kPending);
  server.loaded = Mode::kWarn;
  EXPECT_EQ(Probe().state, State::kNothingToProve);
}

TEST_F(ModeProbesTest, ANamespaceThatAdmitsNothingDoesNotHoldUpTheRegion) {
  AddNamespace("acme");
  server.loaded = Mode::kWarn;
  server.full = "acme";
  SetMode(Mode::kWarn);
  clock.Advance(kGateSettles);
  EXPECT_EQ(Probe().self_tested.reason, "NotProven");
  AddNamespace("beta");
  Probe();
  EXPECT_EQ(Probe().state, State::kNothingToProve);
}

}  // namespace
}  // namespace rempart::perimeter::mode_probes_test
