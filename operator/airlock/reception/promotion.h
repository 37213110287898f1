// Whether an evaluated release may be copied to the region's registry. Any thread; decides from its arguments alone.
//
// Each approval is evaluated against the release evidence that it pins, as of the time when the cluster received it,
// and with the findings that it accepts. Until the promotion, it must also cover what was known at that time. The
// quorum is counted among those that pass. So a later scan voids no approval, and a finding must be accepted by the
// whole quorum.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "operator/airlock/evidence/checks.h"
#include "operator/airlock/release/approval.h"
#include "operator/api/airlock.h"

namespace rempart::reception {

struct Acceptance {
  airlock::AcceptedFinding finding;
  std::string by;
};

struct PromotionPlan {
  bool allowed = false;
  std::string reason, message;          // what it waits for
  std::set<std::string> pinned;         // by the approvals that count
  std::set<std::string> accepted_ids;   // by a quorum of them
  std::vector<Acceptance> acceptances;  // by any of them
  std::optional<WallTime> changes_at;   // when time alone may change the plan
  bool ignores_gaps = false;            // the quorum was met by approvals from before scans had gaps
};

// Evaluates all of the release's images on these terms.
using EvaluateOnTerms = std::function<std::vector<evidence::Check>(const evidence::Terms& terms)>;

// `airlock` has a reception.
PromotionPlan PlanPromotion(const api::Release& release, const api::Airlock& airlock, const std::string& cluster,
                            std::span<const api::ReleaseApprovalPtr> approvals, const EvaluateOnTerms& evaluate,
                            WallTime now);

// "image web, sbom: it has no attested SBOM"
std::string DescribeCheck(const evidence::Check& check);

}  // namespace rempart::reception
