#include "operator/access/support/support_plan.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "operator/api/conditions.h"
#include "operator/api/kstatus.h"
#include "src/base/json_members.h"
#include "src/kube/status.h"

namespace rempart::support {
namespace {

// The queue's timers do not follow a step of the wall clock.
constexpr Duration kMaxWait = std::chrono::minutes(10);

std::string PhaseOf(const api::SupportAccess& access, bool has_account, const Json& before, WallTime now) {
  if (!access.invalid.empty()) return "Requested";
  const bool ended = now >= access.until;
  // Also with the annotation revoked-by: while the account exists, its tokens work.
  if (has_account) return ended ? "Expired" : "Active";
  std::string was = MemberText(before, "phase");
  if (was == "Revoked" || (was == "Expired" && ended)) return was;
  if (access.revoked) return "Revoked";
  if (ended) return "Expired";
  return MemberText(before, "account").empty() ? "Requested" : "Revoked";
}

api::Condition ReadyOf(const api::SupportAccess& access, const std::string& phase, bool has_account, bool allowed) {
  if (!access.invalid.empty()) return {"Ready", "False", "InvalidSpec", access.invalid};
  if (phase == "Revoked") return {"Ready", "False", "Revoked", "the access was revoked"};
  if (!allowed && (has_account || phase == "Requested")) {
    return {"Ready", "False", "SupportNotConfigured",
            "the namespace is not in a region with spec.access.support; outside a region, nothing checks the approver, "
            "and the access may not end"};
  }
  const std::string until = FormatTime(access.until);
  if (phase == "Expired") return {"Ready", "False", "Expired", "the access ended at " + until};
  if (phase == "Active") return {"Ready", "True", "Approved", "the access ends at " + until};
  return {"Ready", "False", "AwaitingApproval", "an approver has to run `kubectl rempart support approve`"};
}

api::Health HealthOf(const api::Condition& ready) {
  if (ready.status == "True") return {};
  return ready.reason == "AwaitingApproval" ? api::Health::Reconciling(ready) : api::Health::Stalled(ready);
}

}  // namespace

SupportPlan PlanSupport(const api::SupportAccess& access, const api::SupportAccount* account, bool allowed,
                        WallTime now) {
  const Json before = api::StatusBefore(access.status_json);
  const std::string phase = PhaseOf(access, account != nullptr, before, now);
  const api::Condition ready = ReadyOf(access, phase, account != nullptr, allowed);
  const api::Health health = HealthOf(ready);
  Json status = {
      {"observedGeneration", access.meta.generation},
      {"phase", phase},
      {"conditions", api::ConditionsJson({ready, api::ReconcilingCondition(health), api::StalledCondition(health)},
                                         api::ConditionsOf(before), access.meta.generation, now)}};
  // Never removed, so that the record outlives the account.
  if (account != nullptr) {
    status["account"] = access.account;
    status["approvedBy"] = account->approved_by;
    status["approvedAt"] = FormatTime(account->meta.created);
  }
  SupportPlan plan{kube::StatusPatch(before, std::move(status), {}), std::nullopt};
  if (now < access.until && phase != "Revoked") {
    // Compared first: a far end does not fit into a Duration.
    plan.requeue_after = access.until > now + kMaxWait ? kMaxWait : Duration(access.until - now);
  }
  return plan;
}

}  // namespace rempart::support
