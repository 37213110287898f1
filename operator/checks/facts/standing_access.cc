#include "operator/checks/facts/standing_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "operator/api/identity.h"
#include "operator/api/support_access.h"
#include "operator/checks/facts/subject_login.h"
#include "src/base/printable.h"

namespace rempart::checks {
namespace {

// The chart lets everybody reach the key service's pods through the API server. The service authenticates each call.
bool IsKeyServiceProxy(const access::Grant& grant, const RegionView& region) {
  const auto& allowed = region.facts->rbac->roles[grant.role].access;
  return grant.binding.ns == region.operator_namespace && allowed.size() == 1 &&
         allowed.front().kind == access::AccessKind::kProxy && !allowed.front().names.empty();
}

bool IsEverybody(const access::RbacSubject& subject) {
  if (subject.kind == "User") return subject.name == "system:anonymous";
  return subject.kind == "Group" &&
         (subject.name == "system:authenticated" || subject.name == "system:unauthenticated" ||
          subject.name == "system:serviceaccounts");
}

// Returns the service account that a subject names. The group of a namespace includes its default account.
kube::ObjectKey AccountOf(const access::RbacSubject& subject) {
  constexpr std::string_view kGroup = "system:serviceaccounts:", kUser = api::kServiceAccountPrefix;
  if (subject.kind == "ServiceAccount") return {subject.ns, subject.name};
  if (subject.kind == "Group" && subject.name.starts_with(kGroup))
    return {subject.name.substr(kGroup.size()), "default"};
  const auto colon = subject.name.find(':', kUser.size());
  if (subject.kind != "User" || !subject.name.starts_with(kUser) || colon == std::string::npos) return {};
  return {subject.name.substr(kUser.size(), colon - kUser.size()), subject.name.substr(colon + 1)};
}

// Whether a tenant's service account gets access that is not limited to tenants who granted it.
bool IsTenantWithWideAccess(const access::Grant& grant, const access::RbacSubject& subject, const RegionView& region) {
  return !region.governed.contains(grant.binding.ns) && region.governed.contains(AccountOf(subject).ns);
}

std::string AccessEntry(const access::Grant& grant, const access::RbacSubject& subject) {
  return fmt::format("{} ({})", SubjectText(subject), BindingText(grant.binding));
}

std::vector<std::string> FindAccess(
    const RegionView& region, const std::function<bool(const access::Grant&, const access::RbacSubject&)>& matches) {
  std::vector<std::string> found;
  if (!region.facts->rbac) return found;
  for (const access::Grant& grant : region.facts->rbac->grants) {
    if (grant.state != access::RoleState::kFound || !ReachesRegion(grant, region)) continue;
    if (IsKeyServiceProxy(grant, region)) continue;
    for (const access::RbacSubject& subject : grant.binding.subjects)
      if (matches(grant, subject) && !IsSupportGrant(grant, subject, region))
        found.push_back(AccessEntry(grant, subject));
  }
  return found;
}

}  // namespace

std::string SubjectText(const access::RbacSubject& subject) {
  return subject.kind + " " +
         Printable(subject.ns.empty() ? subject.name : subject.ns + "/" + subject.name, kMaxRbacName);
}

std::string AllowListEntry(const access::RbacSubject& subject) {
  if (subject.kind == "ServiceAccount")
    return fmt::format("user:system:serviceaccount:{}:{}", subject.ns, subject.name);
  return (subject.kind == "Group" ? "group:" : "user:") + subject.name;
}

std::string BindingText(const access::RbacBinding& binding) {
  return binding.ns.empty() ? "ClusterRoleBinding " + Printable(binding.name, kMaxRbacName)
                            : "RoleBinding " + Printable(binding.ns + "/" + binding.name, kMaxRbacName);
}

// No rule applies in an exempt namespace, so its pods and accounts can reach every other.
bool ReachesRegion(const access::Grant& grant, const RegionView& region) {
  const std::string& ns = grant.binding.ns;
  return grant.state != access::RoleState::kMissing &&
         (ns.empty() || region.exempt.contains(ns) || region.governed.contains(ns));
}

// Recognizes the grants of `support approve`: a binding of a support account, and one for its tokens. They stay after
// the access has ended, and are no standing access, because admission policies end the tokens.
bool IsSupportGrant(const access::Grant& grant, const access::RbacSubject& subject, const RegionView& region) {
  const auto is_support_account = [](const std::string& name) { return name.starts_with(api::kSupportAccountPrefix); };
  const auto is_for_tokens = [&](const access::AllowedAccess& allowed) {
    return allowed.kind == access::AccessKind::kTokens && !allowed.names.empty() &&
           std::ranges::all_of(allowed.names, is_support_account);
  };
  if (!region.governed.contains(grant.binding.ns) || grant.state != access::RoleState::kFound) return false;
  return (subject.kind == "ServiceAccount" && subject.ns == grant.binding.ns && is_support_account(subject.name)) ||
         std::ranges::all_of(region.facts->rbac->roles[grant.role].access, is_for_tokens);
}

bool IsRbacComplete(const Facts& facts) { return facts.rbac && facts.rbac->unread.empty(); }

std::vector<std::string> StaffStandingAccess(const RegionView& region) {
  const auto& support = region.spec.rules.access.support;
  if (!support) return {};
  return FindAccess(region, [&](const auto&, const auto& subject) {
    return IsEverybody(subject) || std::ranges::count(support->staff, AllowListEntry(subject)) > 0;
  });
}

std::vector<std::string> OpenAccess(const RegionView& region) {
  return FindAccess(region, [&](const auto& grant, const auto& subject) {
    // Also in a namespace of no region: every pod there that names no account gets this access.
    const kube::ObjectKey account = AccountOf(subject);
    return IsEverybody(subject) || (account.name == "default" && !region.exempt.contains(account.ns) &&
                                    !region.governed.contains(grant.binding.ns));
  });
}

std::vector<std::string> AccessWithoutIssuer(const RegionView& region, const api::RegionRules::Identity& identity,
                                             std::string_view kind) {
  return FindAccess(region, [&](const auto& grant, const auto& subject) {
    return subject.kind == kind && !access::IsBuiltInController(grant.binding, subject) &&
           LoginOf(subject, identity).kind == SubjectLogin::Kind::kUnlisted;
  });
}

std::vector<std::string> ImpersonationOfExcepted(const RegionView& region, const api::RegionRules::Identity& identity) {
  std::vector<kube::ObjectKey> accounts;  // without a name for all those of a namespace
  for (const std::string& entry : identity.except) {
    const bool is_group = entry.starts_with("group:");
    const kube::ObjectKey account = AccountOf({is_group ? "Group" : "User", "", entry.substr(entry.find(':') + 1)});
    if (!account.ns.empty()) accounts.push_back({account.ns, is_group ? "" : account.name});
  }
  std::vector<std::string> found;
  if (!region.facts->rbac) return found;
  for (const access::Grant& grant : region.facts->rbac->grants) {
    if (grant.state != access::RoleState::kFound) continue;
    const auto& all = region.facts->rbac->roles[grant.role].access;
    const auto allowed = std::ranges::find(all, access::AccessKind::kImpersonate, &access::AllowedAccess::kind);
    // Cluster admins, who can change the policies themselves, are outside the claim.
    const bool in_all_namespaces = grant.binding.ns.empty() && std::ranges::count(all, access::AccessKind::kPolicies,
                                                                                  &access::AllowedAccess::kind) == 0;
    const auto is_reached = [&](const kube::ObjectKey& one) {
      return (in_all_namespaces || one.ns == grant.binding.ns) &&
             (one.name.empty() || allowed->names.empty() || allowed->names.contains(one.name));
    };
    if (allowed == all.end() || std::ranges::none_of(accounts, is_reached)) continue;
    for (const access::RbacSubject& subject : grant.binding.subjects)
      if (LoginOf(subject, identity).kind >= SubjectLogin::Kind::kIssuer) found.push_back(AccessEntry(grant, subject));
  }
  return found;
}

std::vector<std::string> TenantControllerAccess(const RegionView& region, bool declared) {
  return FindAccess(region, [&](const auto& grant, const auto& subject) {
    return grant.binding.shared_controller == declared && IsTenantWithWideAccess(grant, subject, region);
  });
}

}  // namespace rempart::checks
