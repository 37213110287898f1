#include "operator/perimeter/gate/self_test_plan.h"

#include <algorithm>
#include <functional>

namespace rempart::perimeter {
namespace {

using Do = SelfTestPlan::Do;

// Before that, probes of the new rules would be sent to a gate of the old ones.
bool IsCarriedOut(const SelfTestObservation& observed, const std::optional<GateWritten>& written) {
  const auto& meta = observed.region->meta;
  return written && written->uid == meta.uid && written->generation == meta.generation;
}

// A namespace that comes or goes wakes the test; it changes nothing of what was shown a moment ago.
bool IsStillShown(const SelfTestObservation& observed, const SelfTestMemory& memory) {
  const auto& meta = observed.region->meta;
  const auto& last = observed.last;
  return last && last->problems.empty() && last->no_namespace == observed.namespaces.empty() &&
         last->generation == meta.generation && last->uid == meta.uid && memory.tested &&
         *memory.tested > observed.written->at;
}

bool IsModeActive(const SelfTestObservation& observed) {
  const auto& meta = observed.region->meta;
  const auto& last = observed.last;
  return last && last->mode_active && last->uid == meta.uid && last->generation == meta.generation;
}

bool DidNotHold(const SelfTestObservation& observed) {
  return observed.last && observed.last->uid == observed.region->meta.uid && !observed.last->problems.empty();
}

// Every other problem can come from something in the namespace that changes a probe, or denies it first.
bool AdmitsAViolation(const std::vector<ProbeProblem>& problems) {
  return std::ranges::count(problems, ProbeProblem::Kind::kGotIn, &ProbeProblem::kind) > 0;
}

std::string NextNamespace(const SelfTestObservation& observed, SelfTestMemory& memory) {
  const std::vector<std::string>& all = observed.namespaces;
  const auto exists = [&](const std::string& ns) { return std::ranges::find(all, ns) != all.end(); };
  if (DidNotHold(observed) && AdmitsAViolation(observed.last->problems) && exists(observed.last->ns))
    return observed.last->ns;
  for (auto* names : {&memory.tried, &memory.inconclusive}) std::erase_if(*names, std::not_fn(exists));
  if (!memory.tried.empty() && !memory.tried.contains(memory.passed_in) && exists(memory.passed_in))
    return memory.passed_in;
  while (memory.tried.size() < all.size() && memory.tried.contains(all[memory.sent % all.size()])) ++memory.sent;
  return all[memory.sent++ % all.size()];
}

// What is written after something was told is perhaps what mends it, and has all the time that a first write has. What
// goes on being written does not begin anew.
MonoTime DoubtSince(const SelfTestObservation& observed, const SelfTestMemory& memory, MonoTime now) {
  const bool of_what_was_told = memory.tested && memory.doubt_since && *memory.doubt_since <= *memory.tested;
  if (!memory.doubt_since || (of_what_was_told && observed.written->at > *memory.tested)) return now;
  return *memory.doubt_since;
}

}  // namespace

bool IsTested(const RegionPtr& region) {
  return region && !region->meta.deleting && !region->pause && SpecProblem(*region).empty();
}

SelfTestPlan PlanSelfTest(const SelfTestObservation& observed, const SelfTestMemory& memory, MonoTime now) {
  SelfTestPlan plan{.memory = memory};
  if (!IsCarriedOut(observed, observed.written) || IsModeActive(observed)) return plan;
  if (IsStillShown(observed, memory) && now - *memory.tested < kSelfTestPeriod) {
    plan.look_again = *memory.tested + kSelfTestPeriod - now;
    return plan;
  }
  if (observed.namespaces.empty()) {
    plan.what = Do::kTellNoNamespace;
    plan.memory.doubt_since.reset();
    return plan;
  }
  const MonoTime doubt_since = DoubtSince(observed, memory, now);
  const bool in_doubt_for_long = now - doubt_since >= kDoubtEnds;
  plan.what = Do::kSend;
  plan.ns = NextNamespace(observed, plan.memory);
  plan.settling = now - observed.written->at < kGateSettles && !in_doubt_for_long;
  plan.unanswered_tells = in_doubt_for_long;
  plan.memory.doubt_since = doubt_since;
  return plan;
}

SelfTestResult AfterProbes(const SelfTestObservation& observed, const SelfTestPlan& plan, MonoTime began,
                           const std::optional<GateWritten>& written, const std::vector<ProbeProblem>& problems,
                           std::size_t refused) {
  bool held = problems.empty();
  SelfTestResult result{.look_again = kSettlingPeriod, .memory = plan.memory};
  const bool in_doubt_for_long = plan.unanswered_tells;
  const bool of_two_gates = written != observed.written && !in_doubt_for_long;
  if (!IsCarriedOut(observed, written) || of_two_gates || (!held && plan.settling)) return result;
  SelfTestMemory& memory = result.memory;
  if (held) {
    memory.passed_in = plan.ns;
    memory.tried.clear();
    memory.inconclusive.erase(plan.ns);
  } else if (!AdmitsAViolation(problems)) {
    memory.tried.insert(plan.ns);
    memory.inconclusive.insert(plan.ns);
    // A policy of the house that denies the probes everywhere says nothing against ours, if the API server is seen to
    // enforce other rules of the region.
    const bool enforces = observed.region->rules.enforcement == api::RegionRules::Enforcement::kEnforce;
    const bool may_skip = (refused > 0 || !enforces) && std::ranges::all_of(problems, &ProbeProblem::denied_by_another);
    const bool searched =
        DidNotHold(observed) || (may_skip && observed.last && !observed.last->denied_by_another.empty());
    if (!searched && memory.tried.size() < std::min(observed.namespaces.size(), kNamespacesTried)) return result;
    held = result.skips_problems = may_skip;
    if (may_skip) memory.tried.clear();
  }
  result.told = true;
  result.look_again = held ? kSelfTestPeriod : kSelfTestFailedPeriod;
  memory.tested = began;
  if (held) memory.doubt_since.reset();
  return result;
}

}  // namespace rempart::perimeter
