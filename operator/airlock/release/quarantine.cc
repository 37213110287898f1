#include "operator/airlock/release/quarantine.h"

#include <fmt/format.h>

#include <algorithm>

#include "operator/airlock/release/release_status.h"
#include "operator/airlock/release/status_json.h"
#include "src/base/printable.h"

namespace rempart::airlock {
namespace {

constexpr Duration kLongPoll = std::chrono::minutes(30);  // a poll includes its copies
constexpr const char* kNotEvaluated =
    "the release is not evaluated yet: if this persists, check airlock.enabled and the evaluator's log";

Json OwnEvaluation(const api::Release& release) {
  Json evaluation = ValueAt(api::StatusBefore(release.status_json), {"evaluation"});
  return MemberText(evaluation, "uid") == release.meta.uid ? evaluation : Json();
}

const char* StatusOfResult(const std::string& result) {
  if (result == "Passed") return "True";
  return result == "Failed" ? "False" : "Unknown";
}

// The evaluator parses what suppliers wrote, and a reason that the schema refuses would block the whole status.
std::string ReasonAt(const Json& object) {
  const std::string reason = MemberText(object, "reason");
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  return !reason.empty() && std::ranges::all_of(reason, is_letter) ? reason : "Unknown";
}

}  // namespace

bool IsInQuarantine(const api::Release& release, const api::Airlock& airlock) {
  return airlock.reception && release.promoted_under != airlock.rules_digest && !HasEnded(release);
}

Json CurrentEvaluation(const api::Release& release, const api::Airlock& airlock) {
  Json evaluation = OwnEvaluation(release);
  const bool current =
      MemberText(evaluation, "rules") == airlock.rules_digest && MemberInt(evaluation, "attempt") == release.attempt;
  return current ? evaluation : Json();
}

bool IsApprovable(const Json& evaluation) {
  const Json& checks = MemberList(evaluation, "checks");
  return !checks.empty() && std::ranges::all_of(checks, [](const Json& check) {
    const std::string reason = MemberText(check, "reason");
    return MemberText(check, "result") == "Passed" || reason == "Vulnerable" || reason == "IncompleteScan";
  });
}

std::string QuarantineStatus::Obstacle(const Approval& approval) const {
  if (approval.enough && promoted.reason == "ApprovalsMissing")
    return "the evaluator has not seen the approvals yet: if this persists, check that it runs, and its log";
  if (approval.enough && has_report) return promoted.message;
  return evaluated.status == "True" ? approval.message : evaluated.message;
}

QuarantineStatus ReadQuarantineStatus(const api::Release& release, const api::Airlock& airlock) {
  const Json evaluation = HasEnded(release) ? OwnEvaluation(release) : CurrentEvaluation(release, airlock);
  QuarantineStatus status{{"Verified", "Unknown", "CannotTell", kNotEvaluated},
                          {"Evaluated", "Unknown", "NotEvaluated", kNotEvaluated},
                          {"Promoted", "False", "NotEvaluated", kNotEvaluated}};
  if (evaluation.is_null()) return status;
  status.has_report = true;
  status.approvable = IsApprovable(evaluation);
  const std::string result = MemberText(evaluation, "result");
  status.evaluated = {"Evaluated", StatusOfResult(result), "", MemberText(evaluation, "message")};
  bool signatures_pass = true;
  for (const Json& check : MemberList(evaluation, "checks")) {
    const std::string its = MemberText(check, "result");
    if (status.evaluated.reason.empty() && its == result)
      status.evaluated.reason = result == "Passed" ? result : ReasonAt(check);
    if (MemberText(check, "name") != "signature" || !signatures_pass) continue;
    signatures_pass = its == "Passed";
    const char* refusal = its == "Failed" ? "NotSigned" : "CannotTell";
    status.signature = {
        "Verified", StatusOfResult(its), signatures_pass ? "Signed" : refusal,
        (signatures_pass ? "" : "image " + MemberText(check, "image") + ": ") + MemberText(check, "message")};
  }
  if (status.evaluated.reason.empty()) status.evaluated.reason = "Unknown";
  const Json& promotion = ValueAt(evaluation, {"promotion"});
  const std::string reason = ReasonAt(promotion);
  status.promoted = {"Promoted", reason == "Promoted" ? "True" : "False", reason, MemberText(promotion, "message")};
  return status;
}

std::optional<api::Condition> CheckReceiving(const api::Airlock& airlock, Deadlines& deadlines) {
  if (!airlock.reception || !airlock.reception->source) {
    if (airlock.reports.empty() && !airlock.status_json.contains("\"Receiving\"")) return std::nullopt;
    return api::Condition{"Receiving", "False", "NoSource", "spec.source.registry is not set"};
  }
  const api::Reception& reception = *airlock.reception;
  api::Condition condition{"Receiving", "True", "UpToDate",
                           "every channel is up to date with " + reception.source->host};
  for (const api::SourceChannel& channel : airlock.channels) {
    const auto report = airlock.reports.find(channel.name);
    if (report == airlock.reports.end() || deadlines.Passed(report->second.checked + 3 * reception.every + kLongPoll)) {
      condition = {
          "Receiving", "Unknown", "NoReport",
          fmt::format(
              "the receiver has not reported on channel {} recently: check airlock.enabled and the receiver's log",
              channel.name)};
    } else if (!report->second.problems.empty()) {
      const api::ReceptionProblem& problem = report->second.problems.front();
      return api::Condition{"Receiving", "False", problem.reason,
                            Printable(fmt::format("channel {} {}: {}", channel.name, problem.version, problem.message),
                                      kMaxStatusMessage)};
    }
  }
  return condition;
}

}  // namespace rempart::airlock
