// When the gate is tested, what is sent, and what is made of the answers.
#include "operator/perimeter/gate/self_test.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "operator/api/gate_object.h"
#include "tests/support/kube/reconcile_fakes.h"
#include "tests/support/perimeter/builders.h"

namespace rempart::perimeter::self_test_test {
namespace {

using namespace std::chrono_literals;
using test::Labelled;
using test::Next;
using test::Node;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Kind = ProbeProblem::Kind;

const std::string kUser = "system:serviceaccount:rempart-system:rempart";

api::SovereignRegion Enforcing() {
  auto region = test::Region();
  region.rules.enforcement = api::RegionRules::Enforcement::kEnforce;
  return region;
}

// Judges as the gate's policies would: by the evaluator.
struct FakeGate final : kube::test::ApiWithoutWatches {
  Result<kube::Reply> Do(const Call& call, std::stop_token) override {
    sent.push_back(call.target);
    EXPECT_THAT(call.target, HasSubstr("dryRun=All"));
    if (meanwhile) std::exchange(meanwhile, nullptr)();
    if (away) return Fail(Error::Transient("the server is away"));
    if (!denied.empty()) return Fail(Error{ErrorKind::kDenied, denied, "Forbidden", 403});
    if (!not_served.empty() && call.target.contains("/binding")) return Fail(Error::NotFound(not_served));
    if (account_answer && call.target.contains("/serviceaccounts/")) return *account_answer;
    if (!denied_node.empty() && call.body.contains('"' + denied_node + '"')) {
      return Fail(
          Error::Denied(fmt::format("ValidatingAdmissionPolicy '{0}' with binding '{0}' denied request: RP-102 x: no",
                                    api::GateObjectName("france", rules::RequestsOf(rules::Gate::kBindings).name))));
    }
    const auto region = Enforcing();
    for (const auto& probe : rules::ProbesOf(region, rules::RulesOf(region, {kUser}),
                                             rules::ParametersOf(region, {"fr-1"}), rules::Sender::Of(kUser))
                                 .probes) {
      const auto like = probe.CallIn("acme");
      if (like.body != call.body || like.method != call.method) continue;
      if (denied_by_scc.contains(probe.rule) && probe.gate == rules::Gate::kPods)
        return Fail(Error::Denied("pods is forbidden: unable to validate against any security context constraint: []"));
      if (probe.rule.empty() || open.contains(probe.rule)) return kube::Reply{201, "{}"};
      const std::string policy = api::GateObjectName(region.meta.key.name, rules::RequestsOf(probe.gate).name);
      return Fail(Error{ErrorKind::kDenied,
                        fmt::format("ValidatingAdmissionPolicy '{0}' with binding '{0}' denied request: {1} x: no",
                                    policy, probe.rule),
                        "Forbidden", 403});
    }
    ADD_FAILURE() << "no probe: " << call.method << " " << call.target << " " << call.body;
    return Fail(Error::NotFound("?"));
  }
  std::set<std::string> open;           // rules that let everything in
  std::set<std::string> denied_by_scc;  // rules of pods; "" is the valid pod
  std::string denied_node;              // that the policies do not know
  bool away = false;
  std::optional<Result<kube::Reply>> account_answer;
  std::string not_served;           // the answer to bindings
  std::string denied;               // the answer to all
  std::function<void()> meanwhile;  // once
  std::vector<std::string> sent;
};

struct SelfTestTest : ::testing::Test {
  SelfTestTest() {
    caches.regions.Put(Next(Enforcing()));
    caches.nodes.Put(Next(Labelled(Node("fr-1"))));
    Namespace("acme");
  }
  void Namespace(const std::string& name) {
    api::Namespace ns;
    ns.meta.key.name = name;
    ns.labels = {{"rempart.dev/region", "france"}, {"kubernetes.io/metadata.name", name}};
    caches.namespaces.Put(Next(ns));
  }
  Result<kube::Outcome> Look() {
    gate.sent.clear();
    kube::test::FakeContext context({"", "france"});
    return self_test.Reconcile(context);
  }
  // As the gate's writer does.
  void Write(std::int64_t generation = 3, const std::string& uid = "uid-of-france") {
    listed_nodes.Note("france", {"fr-1"}, clock.Mono());
    proofs.NoteWrite("france", clock.Mono());
    proofs.NoteStored("france", {uid, generation});
    proofs.NoteLoaded("france", proofs.Stored("france"), clock.Now());
  }
  // After the API server had time to see the gate.
  void Settle() {
    Write();
    clock.Advance(kGateSettles);
  }

  SimClock clock;
  Metrics metrics;
  cache::Caches caches;
  FakeGate gate;
  GateProofs proofs;
  ListedNodes listed_nodes;
  Result<bool> openshift = false;
  OperatorIdentity identity{[](std::stop_token) -> Result<std::string> { return kUser; },
                            [this](const std::stop_token&) { return openshift; }};
  int woken = 0;
  SelfTest self_test{caches,   gate,   clock,        metrics,
                     identity, proofs, listed_nodes, [this](const std::string&) { ++woken; }};
};

TEST_F(SelfTestTest, ShowsTheGateOnceAMinute) {
  EXPECT_TRUE(Look());
  EXPECT_THAT(gate.sent, IsEmpty()) << "there is no gate yet";
  Settle();
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
  const auto proof = proofs.Get("france");
  ASSERT_TRUE(proof);
  EXPECT_EQ(proof->held, clock.Now());
  EXPECT_THAT(proof->problems, IsEmpty());
  EXPECT_EQ(proof->refused, 4U) << "RP-101 to RP-103, and RP-707";
  EXPECT_GE(proof->admitted, 2U);
  EXPECT_EQ(gate.sent.size(), proof->refused + proof->admitted);
  EXPECT_THAT(proof->not_probed, Contains("RP-201")) << "the operator itself may do it";
  EXPECT_EQ(woken, 1);
  EXPECT_THAT(metrics.Expose(), HasSubstr("rempart_gate_self_test_held_timestamp_seconds{region=\"france\"}"));

  clock.Advance(20s);
  EXPECT_EQ(Look()->requeue_after, 40s) << "a namespace that came wakes it, and changes nothing of what was shown";
  EXPECT_THAT(gate.sent, IsEmpty());
  clock.Advance(40s);
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
  EXPECT_THAT(gate.sent, Not(IsEmpty()));
  Write();
  clock.Advance(1s);
  (void)Look();
  EXPECT_THAT(gate.sent, Not(IsEmpty())) << "a changed gate is tested at once";
}

TEST_F(SelfTestTest, AFreshGateIsGivenTimeAndAnOpenOneIsTold) {
  gate.open = {"RP-103"};
  Write();
  EXPECT_EQ(Look()->requeue_after, kSettlingPeriod);
  EXPECT_FALSE(proofs.Get("france")) << "nothing is said before the server had time to see the policies";
  EXPECT_EQ(woken, 0);
  clock.Advance(kGateSettles);
  EXPECT_EQ(Look()->requeue_after, kSelfTestFailedPeriod);
  ASSERT_TRUE(proofs.Get("france"));
  EXPECT_THAT(proofs.Get("france")->problems,
              ElementsAre(ProbeProblem{Kind::kGotIn, "RP-103", "the API server admitted it"}));
  EXPECT_FALSE(proofs.Get("france")->held);
  EXPECT_THAT(metrics.Expose(), HasSubstr("rempart_gate_probe_failed{region=\"france\",rule=\"RP-103\"} 1"));
  gate.open.clear();
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod) << "looked at again without being asked";
  EXPECT_TRUE(proofs.Get("france")->held);
  EXPECT_THAT(metrics.Expose(), Not(HasSubstr("RP-103")));
}

TEST_F(SelfTestTest, AJoiningNodeIsNotProbed) {
  Settle();
  caches.nodes.Put(Next(Labelled(Node("fr-0"))));
  gate.denied_node = "fr-0";
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod) << "the parameters do not list it yet";
  listed_nodes.Note("france", {"fr-0", "fr-1"}, clock.Mono());
  clock.Advance(kSelfTestPeriod);
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod) << "the node that has been listed longer is used";
  EXPECT_EQ(proofs.Get("france")->held, clock.Now());
}

TEST_F(SelfTestTest, FailsIfANodeStaysUnlisted) {
  Settle();
  caches.nodes.Put(Next(Labelled(Node("fr-2"))));
  gate.denied_node = "fr-2";
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
  clock.Advance(kDoubtEnds);
  EXPECT_EQ(Look()->requeue_after, kSelfTestFailedPeriod);
  EXPECT_THAT(proofs.Get("france")->problems, Contains(::testing::Field(&ProbeProblem::kind, Kind::kRefused)));
}

TEST_F(SelfTestTest, FailsIfAListedNodeIsDenied) {
  Settle();
  gate.denied_node = "fr-1";
  EXPECT_EQ(Look()->requeue_after, kSelfTestFailedPeriod);
  EXPECT_THAT(proofs.Get("france")->problems, Contains(::testing::Field(&ProbeProblem::kind, Kind::kRefused)));
}

TEST_F(SelfTestTest, ANodeThatLeftIsNotProbed) {
  listed_nodes.Note("france", {"fr-0", "fr-1"}, clock.Mono());
  EXPECT_EQ(listed_nodes.NodeToProbe("france", {"fr-1"}, clock.Mono()), "fr-1");
  EXPECT_EQ(listed_nodes.NodeToProbe("france", {"fr-2"}, clock.Mono()), std::nullopt);
}

TEST_F(SelfTestTest, AProbeThatOpenShiftDeniesFirstIsListedAsNotProbed) {
  gate.denied_by_scc = {"RP-101"};
  Settle();
  openshift = Fail(Error::Transient("discovery is unavailable"));
  EXPECT_FALSE(Look()) << "a failure is not remembered as a no";
  openshift = true;
  ASSERT_TRUE(Look());
  EXPECT_THAT(proofs.Get("france")->problems, IsEmpty());
  EXPECT_THAT(proofs.Get("france")->not_probed, Contains("RP-101"));
  EXPECT_EQ(proofs.Get("france")->refused, 3U);

  gate.denied_by_scc = {"", "RP-101", "RP-103"};
  clock.Advance(kSelfTestPeriod);
  ASSERT_TRUE(Look());
  EXPECT_THAT(proofs.Get("france")->problems, Not(IsEmpty())) << "where no pod reaches the policy, nothing is proven";
}

TEST_F(SelfTestTest, ElsewhereSuchADenialProvesNothing) {
  gate.denied_by_scc = {"RP-101"};
  Settle();
  ASSERT_TRUE(Look());
  EXPECT_THAT(proofs.Get("france")->problems, ElementsAre(::testing::Field(&ProbeProblem::kind, Kind::kNotJudged)));
}

TEST_F(SelfTestTest, NamesAnOpenSupportPolicy) {
  gate.open = {"RP-707"};
  Settle();
  ASSERT_TRUE(Look());
  EXPECT_THAT(proofs.Get("france")->problems,
              ElementsAre(ProbeProblem{Kind::kGotIn, "RP-707", "the API server admitted it"}));
}

TEST_F(SelfTestTest, AnInconclusiveSupportProbeIsListedAsNotProbed) {
  const std::vector<Result<kube::Reply>> answers = {
      kube::Reply{200, "{}"},  // the account exists
      Fail(Error::Denied(R"(User "rempart" cannot patch resource "serviceaccounts" in API group "")")),
      Fail(Error::Denied(R"(User "rempart" cannot create resource "serviceaccounts" in API group "")")),
      Fail(Error::Invalid("ValidatingAdmissionPolicy 'owner' with binding 'owner' denied request: no label")),
      Fail(Error::Invalid(R"(admission webhook "owner.example" denied the request: no label)")),
      Fail(Error::Transient(R"(Internal error occurred: failed calling webhook "owner.example")"))};
  Settle();
  for (const auto& answer : answers) {
    SCOPED_TRACE(answer ? "admitted" : answer.error().message);
    gate.account_answer = answer;
    clock.Advance(kSelfTestPeriod);
    ASSERT_TRUE(Look());
    EXPECT_EQ(proofs.Get("france")->held, clock.Now());
    EXPECT_THAT(proofs.Get("france")->not_probed, Contains("RP-707"));
  }
}

TEST_F(SelfTestTest, ASupportProbeStillFailsOnATimeoutOrAnErrorInItsOwnPolicy) {
  Settle();
  gate.account_answer = Fail(Error::Transient("timed out"));
  EXPECT_FALSE(Look());
  gate.account_answer = Fail(Error::Invalid(fmt::format("ValidatingAdmissionPolicy '{}' denied request: no such key",
                                                        api::GateObjectName("france", "support"))));
  ASSERT_TRUE(Look());
  EXPECT_THAT(proofs.Get("france")->problems, ElementsAre(::testing::Field(&ProbeProblem::kind, Kind::kNotByItsRule)));
}

TEST_F(SelfTestTest, NoAnswerShowsNothing) {
  Settle();
  (void)Look();
  const auto held = proofs.Get("france")->held;
  gate.away = true;
  clock.Advance(kSelfTestPeriod);
  EXPECT_FALSE(Look());
  EXPECT_EQ(proofs.Get("france")->held, held) << "which grows old";
}

TEST_F(SelfTestTest, ProbesThatNeverGetAnAnswerAreNamed) {
  Settle();
  (void)Look();
  gate.away = true;  // as to a webhook that is dead: each object is answered with 500
  clock.Advance(kSelfTestPeriod);
  EXPECT_FALSE(Look());
  EXPECT_THAT(proofs.Get("france")->problems, IsEmpty());
  clock.Advance(kDoubtEnds);
  EXPECT_EQ(Look()->requeue_after, kSelfTestFailedPeriod);
  const auto problems = proofs.Get("france")->problems;
  ASSERT_THAT(problems, Not(IsEmpty()));
  EXPECT_EQ(problems.front().kind, Kind::kNotJudged);
  EXPECT_EQ(problems.front().message, "the server is away");
  EXPECT_LE(gate.sent.size(), 3U) << "they may take long, each";
  gate.away = false;
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
  EXPECT_THAT(proofs.Get("france")->problems, IsEmpty());
}

TEST_F(SelfTestTest, AGateThatIsWrittenAgainAndAgainIsToldToBeOpen) {
  gate.open = {"RP-103"};
  for (Duration passed{}; passed < kDoubtEnds; passed += kGateSettles / 2) {
    Write();
    EXPECT_EQ(Look()->requeue_after, kSettlingPeriod);
    clock.Advance(kGateSettles / 2);
  }
  Write();
  EXPECT_EQ(Look()->requeue_after, kSelfTestFailedPeriod);
  EXPECT_THAT(proofs.Get("france")->problems,
              ElementsAre(ProbeProblem{Kind::kGotIn, "RP-103", "the API server admitted it"}));
}

// Else probes of rules that are new would be let in by the gate as it was.
TEST_F(SelfTestTest, ASpecIsTestedOnceItIsCarriedOut) {
  Settle();
  (void)Look();
  gate.open = {"RP-103"};  // which the gate of before does not refuse
  auto region = Enforcing();
  region.meta.generation = 4;
  caches.regions.Put(Next(region));
  EXPECT_FALSE(Look()->requeue_after) << "woken by the gate's writer";
  EXPECT_THAT(gate.sent, IsEmpty());
  EXPECT_THAT(proofs.Get("france")->problems, IsEmpty());
  proofs.NoteWrite("france", clock.Mono());
  (void)Look();
  EXPECT_THAT(gate.sent, IsEmpty()) << "a part of it is written";
  gate.open.clear();
  Write(4);
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
  EXPECT_EQ(proofs.Get("france")->generation, 4);
  region.meta.uid = "made anew";
  caches.regions.Put(Next(region));
  (void)Look();
  EXPECT_THAT(gate.sent, IsEmpty());
}

TEST_F(SelfTestTest, AGateThatChangesMeanwhileIsTestedAnew) {
  Settle();
  gate.open = {"RP-103"};
  gate.meanwhile = [this] { Write(4); };  // of a spec that asks for other rules
  EXPECT_EQ(Look()->requeue_after, kSettlingPeriod);
  EXPECT_FALSE(proofs.Get("france"));
  EXPECT_THAT(metrics.Expose(), Not(HasSubstr("RP-103")));
}

TEST_F(SelfTestTest, WhatANamesakeHasShownDoesNotCount) {
  proofs.Put("france", {.uid = "before", .generation = 3, .held = clock.Now()});
  gate.open = {"RP-103"};
  Settle();
  (void)Look();
  EXPECT_THAT(proofs.Get("france")->problems, Not(IsEmpty()));
  EXPECT_FALSE(proofs.Get("france")->held);
}

TEST_F(SelfTestTest, WhatTheServerDoesNotServeNobodyCanMake) {
  for (const char* answer : {"probe bindings: the server could not find the requested resource",
                             "probe bindings: the server answered 404: 404 page not found"}) {
    gate.not_served = answer;
    Settle();
    EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod) << answer;
    EXPECT_THAT(proofs.Get("france")->problems, IsEmpty()) << answer;
    EXPECT_THAT(proofs.Get("france")->not_probed, Contains("RP-102")) << answer;
  }
  gate.not_served = "namespaces acme not found";
  Settle();
  (void)Look();
  EXPECT_THAT(proofs.Get("france")->problems, Not(IsEmpty()));
}

// Neither is the gate's doing, and both pass: the test is taken again before anything is said.
TEST_F(SelfTestTest, ANamespaceThatComesOrGoesShowsNothing) {
  for (const char* answer :
       {"pods \"probe\" is forbidden: unable to create new content in namespace acme because it is being terminated",
        "pods \"probe\" is forbidden: error looking up service account acme/default: serviceaccount \"default\" not "
        "found"}) {
    gate.denied = answer;
    Settle();
    const auto outcome = Look();
    ASSERT_FALSE(outcome) << answer;
    EXPECT_EQ(outcome.error().kind, ErrorKind::kTransient);
    EXPECT_FALSE(proofs.Get("france")) << answer;
  }
}

TEST_F(SelfTestTest, TakesTheNamespacesInTurn) {
  Namespace("beta");
  Settle();
  (void)Look();
  EXPECT_THAT(gate.sent, Contains(HasSubstr("/namespaces/acme/")));
  clock.Advance(kSelfTestPeriod);
  (void)Look();
  EXPECT_THAT(gate.sent, Contains(HasSubstr("/namespaces/beta/")));
  EXPECT_THAT(gate.sent, Not(Contains(HasSubstr("/namespaces/acme/"))));
}

TEST_F(SelfTestTest, WithoutANamespaceThereIsNothingToGuard) {
  caches.namespaces.Remove({"", "acme"}, 0);
  Settle();
  EXPECT_FALSE(Look()->requeue_after);
  EXPECT_THAT(gate.sent, IsEmpty());
  EXPECT_TRUE(proofs.Get("france")->no_namespace);
  Namespace("acme");
  EXPECT_EQ(Look()->requeue_after, kSelfTestPeriod);
}

// A series that stays would look like a gate that nobody shows to be shut any more.
TEST_F(SelfTestTest, TheTimeGoesWithTheLastNamespace) {
  const auto has_time = HasSubstr("rempart_gate_self_test_held_timestamp_seconds{");
  Settle();
  (void)Look();
  EXPECT_THAT(metrics.Expose(), has_time);
  caches.namespaces.Remove({"", "acme"}, 0);
  clock.Advance(kSelfTestPeriod);
  (void)Look();
  EXPECT_THAT(metrics.Expose(), Not(has_time));
  Namespace("acme");
  (void)Look();
  EXPECT_THAT(metrics.Expose(), has_time);
}

TEST_F(SelfTestTest, ForgetsWhatNoLongerEnforces) {
  gate.open = {"RP-103"};
  Settle();
  (void)Look();
  auto region = Enforcing();
  region.rules.enforcement = api::RegionRules::Enforcement::kWarn;
  region.meta.generation = 4;
  caches.regions.Put(Next(region));
  EXPECT_FALSE(Look()->requeue_after);
  EXPECT_THAT(metrics.Expose(), Not(HasSubstr("rempart_gate_probe_failed{")));
  EXPECT_THAT(gate.sent, IsEmpty());
  region.meta.deleting = true;
  caches.regions.Put(Next(region));
  EXPECT_FALSE(Look()->requeue_after);
  EXPECT_FALSE(proofs.Get("france"));
  EXPECT_TRUE(proofs.Written("france")) << "that is the gate's writer's to forget";
}

}  // namespace
}  // namespace rempart::perimeter::self_test_test
