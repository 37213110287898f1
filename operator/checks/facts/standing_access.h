// Finds the RBAC bindings that reach a region's data without a SupportAccess. Pure; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "operator/checks/facts/region_view.h"

namespace rempart::checks {

inline constexpr std::size_t kMaxRbacName = 253;
std::string SubjectText(const access::RbacSubject& subject);
std::string AllowListEntry(const access::RbacSubject& subject);  // "user:NAME" or "group:NAME"
std::string BindingText(const access::RbacBinding& binding);

bool IsRbacComplete(const Facts& facts);  // all roles and bindings were read
bool ReachesRegion(const access::Grant& grant, const RegionView& region);
bool IsSupportGrant(const access::Grant& grant, const access::RbacSubject& subject, const RegionView& region);

// These return entries such as "Group support (ClusterRoleBinding admins)".
// Access of the support staff, or of everybody. RBAC does not show which other groups the staff are in.
std::vector<std::string> StaffStandingAccess(const RegionView& region);
// Access of everybody, and cluster-wide access of the default service account of a namespace that is not exempt.
std::vector<std::string> OpenAccess(const RegionView& region);
// Access of the subjects of this kind ("User", "Group") that match no issuer and are not excepted.
std::vector<std::string> AccessWithoutIssuer(const RegionView& region, const api::RegionRules::Identity& identity,
                                             std::string_view kind);
// People whom RBAC lets impersonate an excepted service account. Admission sees only that account.
std::vector<std::string> ImpersonationOfExcepted(const RegionView& region, const api::RegionRules::Identity& identity);
// Cluster-wide access of any service account in a governed namespace, such as an ingress controller's.
// `declared` selects the bindings with access::kSharedControllerLabel, or those without it.
std::vector<std::string> TenantControllerAccess(const RegionView& region, bool declared);

}  // namespace rempart::checks
