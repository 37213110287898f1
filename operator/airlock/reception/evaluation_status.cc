#include "operator/airlock/reception/evaluation_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <span>

#include "src/base/printable.h"

namespace rempart::reception {
namespace {

using FindingState = evidence::RatedFinding::State;

// These limits match the CRD.
constexpr std::size_t kMaxEvaluationText = 1000, kMaxCited = 256, kMaxListedFindings = 200;

Json CheckJson(const evidence::Check& check) {
  const auto cited = std::span(check.evidence).first(std::min(check.evidence.size(), kMaxCited));
  Json json = {{"name", check.name},
               {"result", ToString(check.verdict)},
               {"reason", check.reason},
               {"message", Printable(check.message, kMaxEvaluationText)},
               {"evidence", std::vector(cited.begin(), cited.end())}};
  if (!check.image.empty()) json["image"] = check.image;
  return json;
}

}  // namespace

Json EvaluationJson(const api::Release& release, const api::Airlock& airlock, const evidence::Evaluation& evaluation,
                    const PromotionPlan& plan) {
  const evidence::Check& worst = *evidence::WorstOf(evaluation.checks);
  std::string message = DescribeCheck(worst);
  if (worst.verdict == evidence::Verdict::kPassed)
    message = fmt::format("{0} of {0} checks passed", evaluation.checks.size());
  if (const auto is_later = [&](const std::string& digest) { return !plan.pinned.contains(digest); };
      evidence::IsAcceptable(worst) && !plan.pinned.empty() && std::ranges::any_of(worst.evidence, is_later))
    message = "according to evidence added after the approval, " + message;
  Json json = {{"uid", release.meta.uid},
               {"attempt", release.attempt},
               {"rules", airlock.rules_digest},
               {"result", ToString(worst.verdict)},
               {"message", Printable(message, kMaxEvaluationText)}};
  for (const evidence::Check& check : evaluation.checks) json["checks"].push_back(CheckJson(check));
  std::map<std::string, int> counts;
  std::set<std::string> blocking;
  for (const evidence::RatedFinding& one : evaluation.findings) {
    if (one.state != FindingState::kDismissed && !one.finding.is_gap)
      ++counts[std::string(ToString(one.finding.severity))];
    if (one.state <= FindingState::kAccepted && blocking.size() < kMaxListedFindings) blocking.insert(one.finding.id);
  }
  if (!counts.empty()) json["findings"] = counts;
  if (!blocking.empty()) json["blocking"] = blocking;
  for (const Acceptance& one : std::span(plan.acceptances).first(std::min(plan.acceptances.size(), kMaxListedFindings)))
    json["accepted"].push_back({{"id", Printable(one.finding.id, 128)},
                                {"by", one.by},
                                {"reason", Printable(one.finding.reason, 200)},
                                {"until", FormatTime(one.finding.until)}});
  return json;
}

Json PromotionJson(const std::string& reason, const std::string& message) {
  return {{"reason", reason}, {"message", Printable(message, kMaxEvaluationText)}};
}

std::set<std::string> CitedBy(const evidence::Evaluation& evaluation) {
  std::set<std::string> digests;
  for (const evidence::Check& check : evaluation.checks) digests.insert(check.evidence.begin(), check.evidence.end());
  return digests;
}

}  // namespace rempart::reception
