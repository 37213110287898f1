#include "operator/airlock/reception/promotion.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "operator/airlock/release/release_status.h"

namespace rempart::reception {
namespace {

void NoteChange(PromotionPlan& plan, WallTime at) { plan.changes_at = std::min(plan.changes_at.value_or(at), at); }

std::string WhyNotPassed(const std::vector<evidence::Check>& checks) {
  const evidence::Check* worst = evidence::WorstOf(checks);
  if (worst == nullptr) return "nothing was evaluated";
  return worst->verdict == evidence::Verdict::kPassed ? "" : DescribeCheck(*worst);
}

// "" if the evidence that the approval pins passes, and so does what was known when it arrived.
std::string WhyNotCovered(const api::ReleaseApproval& approval, const airlock::EvidenceTerms& signed_terms,
                          bool was_promoted, const EvaluateOnTerms& evaluate, WallTime now) {
  evidence::Terms terms{
      .at = approval.meta.created, .pinned = signed_terms.digests, .ignores_gaps = !signed_terms.covers_gaps};
  std::string expired;
  for (const airlock::AcceptedFinding& one : signed_terms.accepted) {
    if (one.until > now)
      terms.accepted.insert(one.id);
    else
      expired = "; an acceptance expired at " + FormatTime(one.until);
  }
  // An earlier evaluator may have promoted it. Today's stricter reading of VEX must not stop that rollout.
  if (was_promoted && !signed_terms.covers_gaps && expired.empty()) return {};
  if (const std::string why = WhyNotPassed(evaluate(terms)); !why.empty())
    return "in the evidence that it pins, " + why + expired;
  // A report can be attested some time after its scan, and must not stop a rollout then.
  if (was_promoted) return {};
  terms.with_earlier_evidence = true;
  const std::string why = WhyNotPassed(evaluate(terms));
  return why.empty()
             ? ""
             : "in the evidence that predates the approval, " + why + "; review the release and approve it again";
}

}  // namespace

std::string DescribeCheck(const evidence::Check& check) {
  return fmt::format("{}{}: {}", check.image.empty() ? "" : "image " + check.image + ", ", check.name, check.message);
}

PromotionPlan PlanPromotion(const api::Release& release, const api::Airlock& airlock, const std::string& cluster,
                            std::span<const api::ReleaseApprovalPtr> approvals, const EvaluateOnTerms& evaluate,
                            WallTime now) {
  // After the rollout only acceptances matter, and they outlast the approval that carried them.
  const bool has_ended = airlock::HasEnded(release);
  const auto count = [&](std::span<const api::ReleaseApprovalPtr> some) {
    return has_ended ? airlock::RecallApprovals(release, airlock, cluster, some, {}, api::Language::kEnglish)
                     : airlock::EvaluateApprovals(release, airlock, cluster, some, now);
  };
  const bool was_promoted = !release.promoted_under.empty() && release.promoted_under == airlock.rules_digest;
  PromotionPlan plan;
  std::vector<api::ReleaseApprovalPtr> covered, without_gaps;
  std::map<std::string, std::vector<api::ReleaseApprovalPtr>> accepting;  // by finding
  std::string problem;
  for (const api::ReleaseApprovalPtr& approval : approvals) {
    const std::vector<std::string> signers = count({&approval, 1}).approvers;
    if (signers.empty()) continue;
    const auto terms = airlock::ReadEvidenceTerms(*approval);
    std::string why = terms ? "" : "it pins no evidence: approve again with a current kubectl-rempart";
    if (terms && !has_ended) why = WhyNotCovered(*approval, *terms, was_promoted, evaluate, now);
    if (!terms || !why.empty()) {
      problem = fmt::format("; the approval of {} does not count: {}", signers.front(), why);
      continue;
    }
    covered.push_back(approval);
    if (!terms->covers_gaps) without_gaps.push_back(approval);
    plan.pinned.insert(terms->digests.begin(), terms->digests.end());
    for (const airlock::AcceptedFinding& one : terms->accepted) {
      if (one.until <= now) continue;
      NoteChange(plan, one.until);
      accepting[one.id].push_back(approval);
      plan.acceptances.push_back({one, signers.front()});
    }
  }
  for (const auto& [id, some] : accepting)
    if (const auto by = count(some); by.enough && by.approvers.size() >= airlock.quorum) plan.accepted_ids.insert(id);

  const airlock::Approval quorum = count(covered);
  plan.ignores_gaps = !without_gaps.empty() && count(without_gaps).enough;
  if (quorum.holds_until) NoteChange(plan, *quorum.holds_until);
  Duration minimum = airlock.reception ? airlock.reception->minimum : Duration();
  if (release.urgent) minimum = std::min(minimum, release.urgent->soak);
  const WallTime earliest = release.meta.created + minimum;
  if (release.aborted) {
    plan.reason = "Aborted";
    plan.message = "the release is aborted";
  } else if (!quorum.enough) {
    plan.reason = problem.empty() ? "ApprovalsMissing" : "EvidenceNotApproved";
    plan.message = quorum.message + problem;
  } else if (now < earliest) {
    plan.reason = "InQuarantine";
    plan.message = "the release stays in quarantine until " + FormatTime(earliest);
    NoteChange(plan, earliest);
  } else {
    plan.allowed = true;
  }
  return plan;
}

}  // namespace rempart::reception
