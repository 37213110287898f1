// Tests the status of a stuck rollout, and of pods that the API server denies.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ostream>

#include "tests/unit/workload/rounds.h"

namespace rempart::workload::stuck_test {
namespace {

using test::ChangeChild;
using test::Kind;
using test::MessageOf;
using test::Play;
using test::States;
using ::testing::HasSubstr;

const Refusal kRule{"RP-301 spec.containers[*].image: docker.io/evil comes from elsewhere", true};

struct Case {
  const char* what;
  Kind kind;
  std::function<void(WorkloadObservation&)> change;  // applied to a ready workload
  const char *states, *says;
};
void PrintTo(const Case& c, std::ostream* out) { *out << c.what; }
class StuckTest : public ::testing::TestWithParam<Case> {};

TEST_P(StuckTest, Table) {
  auto in_step = test::ObserveInStep(test::Workload(GetParam().kind));
  if (GetParam().kind == Kind::kCronJob) in_step.observed.pods.clear();
  GetParam().change(in_step.observed);
  const Json status = Play(in_step.observed, in_step.applied).result.status;
  EXPECT_EQ(States(status), GetParam().states);
  EXPECT_THAT(MessageOf(status, "Ready"), HasSubstr(GetParam().says));
  if (test::StateOf(status, "Stalled").starts_with("True")) {
    EXPECT_THAT(MessageOf(status, "Stalled"), HasSubstr(GetParam().says));
  }
}

void Late(WorkloadObservation& o) {
  ChangeChild(o, [](auto& c) {
    c.updated = 1;
    c.past_deadline = true;
    c.failure = "ProgressDeadlineExceeded: late";
  });
}
void Lacks(WorkloadObservation& o) {
  ChangeChild(o, [](auto& c) { c.ready = c.updated = c.replicas = 0; });
  o.pods.clear();
}
std::function<void(WorkloadObservation&)> Refused(bool stands) {
  return [stands](WorkloadObservation& o) {
    Lacks(o);
    if (o.child->kind == Kind::kDaemonSet) ChangeChild(o, [](auto& c) { c.replicas = 3; });
    o.trial = {.refusal = kRule, .stands = stands};
  };
}
const char* const kFor = "the API server rejects its pods: RP-301 spec.containers[*].image: docker.io/evil";
const char* const kFailing = "False ChildFailing, Unknown NoPods, True ChildFailing, False NotStalled";
const char* const kStuck = "False ChildFailing, Unknown NoPods, False Stalled, True PodsRefused";

INSTANTIATE_TEST_SUITE_P(
    Table, StuckTest,
    ::testing::Values(
        Case{"past its deadline", Kind::kDeployment, Late,
             "False ChildFailing, True OnQualifiedNodes, False Stalled, True RolloutFailed", "1 of 3 pods updated"},
        Case{"of the template before", Kind::kDeployment,
             [](auto& o) {
               Late(o);
               ChangeChild(o, [](auto& c) { c.meta.generation = 3; });
             },
             "False ChildFailing, True OnQualifiedNodes, True ChildFailing, False NotStalled", "has not seen"},
        Case{"past its deadline, and ready all the same", Kind::kDeployment,
             [](auto& o) { ChangeChild(o, [](auto& c) { c.past_deadline = true; }); },
             "True Ready, True OnQualifiedNodes, False Settled, False NotStalled", "3 of 3"},
        Case{"without a node", Kind::kDeployment,
             [](auto& o) {
               Late(o);
               o.pods.push_back(test::WaitingPod("web-d", "0/9 nodes are available"));
             },
             "False PodsWaiting, False PodsWaiting, False Stalled, True RolloutFailed", "0/9 nodes are available"},
        Case{"while pods leave a lost node", Kind::kDeployment,
             [](auto& o) {
               Late(o);
               o.pods.push_back(test::PodOn("web-d", "fra-1", "de-fra-1", false));
             },
             "False PodsOutside, False PodsOutside, True PodsOutside, False NotStalled", "web-d on fra-1"},
        Case{"in a region that has no node left", Kind::kDeployment,
             [](auto& o) {
               Late(o);
               o.pods = {test::WaitingPod("web-a")};
               o.region_has_nodes = false;
             },
             "False NoQualifiedNode, False NoQualifiedNode, False Stalled, True NoQualifiedNode", "no qualified node"},
        Case{"after a lost node, of a template that was rolled out", Kind::kDeployment,
             [](auto& o) { ChangeChild(o, [](auto& c) { c.ready = 1; }); },
             "False PodsNotReady, True OnQualifiedNodes, True PodsNotReady, False NotStalled", "1 of 3"},
        Case{"refused for now", Kind::kStatefulSet, Refused(false), kFailing, kFor},
        Case{"refused for good", Kind::kStatefulSet, Refused(true), kStuck, kFor},
        Case{"daemon set", Kind::kDaemonSet, Refused(true), kStuck, kFor},
        Case{"job", Kind::kJob, Refused(true), kStuck, kFor},
        Case{"cron job", Kind::kCronJob, Refused(true), kStuck, kFor},
        Case{"deployment, by its own word", Kind::kDeployment,
             [](auto& o) {
               Lacks(o);
               ChangeChild(o, [](auto& c) {
                 c.refused =
                     "pods \"web-x7k2p\" is forbidden: ValidatingAdmissionPolicy 'p' denied request: " + kRule.text;
               });
             },
             kFailing, kFor},
        Case{"deployment, past its deadline", Kind::kDeployment,
             [](auto& o) {
               Refused(false)(o);
               ChangeChild(o, [](auto& c) { c.past_deadline = true; });
             },
             kStuck, kFor},
        Case{"mended, and not tried again yet", Kind::kDeployment,
             [](auto& o) {
               Lacks(o);
               ChangeChild(o, [](auto& c) { c.refused = "old news"; });
               o.trial = {.taken_again = true};
             },
             "False RollingOut, Unknown NoPods, True RollingOut, False NotStalled", "would admit its pods again"},
        Case{"outside and refused", Kind::kStatefulSet,
             [](auto& o) {
               Refused(false)(o);
               o.pods = {test::PodOn("web-0", "fra-1", "de-fra-1", false)};
             },
             "False PodsOutside, False PodsOutside, True PodsOutside, False NotStalled", kFor}));

TEST(Stuck, ALongDenialIsReportedInFull) {
  auto in_step = test::ObserveInStep(test::Workload(Kind::kStatefulSet));
  Refused(true)(in_step.observed);
  in_step.observed.trial.refusal->text = std::string(kMaxRefusal - 10, 'x') + "the remedy";
  const Json status = Play(in_step.observed, in_step.applied).result.status;
  for (const char* type : {"Ready", "Stalled"}) EXPECT_THAT(MessageOf(status, type), ::testing::EndsWith("the remedy"));
}

TEST(Stuck, IsWrittenOnce) {
  auto in_step = test::ObserveInStep(test::Workload(Kind::kDaemonSet));
  Refused(true)(in_step.observed);
  test::Write(in_step.observed, Play(in_step.observed, in_step.applied).result.status);
  EXPECT_TRUE(Play(in_step.observed, in_step.applied, {}, test::kNow + std::chrono::hours(1)).result.status.is_null());
}

}  // namespace
}  // namespace rempart::workload::stuck_test
