// What a pause does to a region's admission policies. The operator and `kubectl rempart pause` share it, because the
// command must work while the operator is down. Pure; any thread.
//
// Pausable policies warn instead of denying. Some of them also have rules that a pause does not lift; small policies
// enforce those meanwhile. Write these first, and delete them last.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/rules/policies.h"

namespace rempart::rules {

inline constexpr std::string_view kPausableLabel = "rempart.dev/pausable";

// Labels the binding if a pause lifts it, and the policy too if missing parameters would still deny.
void MarkPausable(Policy& policy, bool paused);

// Returns the merge patch for a policy or binding with kPausableLabel.
Json PausePatch(bool is_binding, bool paused);

// Returns the policies for placement and administration during a pause. `nodes`: the qualified and the lost ones that
// serve. None unless the region is in Enforce mode.
std::vector<Policy> PausePoliciesOf(api::SovereignRegion region, const PolicyContext& context,
                                    const std::vector<std::string>& nodes);
bool IsPausePolicy(std::string_view name);

// A pause never admits privileged pods: they could take over a node, and with it other tenants' data.
api::RegionRules::PodSecurity PausedPodSecurity(api::RegionRules::PodSecurity level);

}  // namespace rempart::rules
