#include "operator/access/log/coverage.h"

#include <algorithm>
#include <array>
#include <utility>

#include "operator/access/review/controllers.h"
#include "operator/api/support_access.h"

namespace rempart::access_log {
namespace {

bool IsController(const ServiceAccount& account) {
  return account.ns == "kube-system" && access::IsControllerAccount(account.name);
}

bool IsKubernetesComponent(std::string_view user) {
  if (const auto account = ServiceAccountOf(user)) return IsController(*account);
  return user == "system:apiserver" || user == "system:kube-controller-manager" || user == "system:kube-scheduler" ||
         user.starts_with("system:node:");
}

// An account does not become a component or a proxy by requesting the token of one in its namespace.
bool BorrowsTrust(const AuditEvent& token_request, const Identities& identities) {
  const AuditEvent target{
      .user = "system:serviceaccount:" + token_request.ns + ":" + token_request.name,
      .groups = {"system:authenticated", "system:serviceaccounts", "system:serviceaccounts:" + token_request.ns}};
  if (target.user == token_request.user || IsKubernetesComponent(token_request.user)) return false;
  return IsKubernetesComponent(target.user) || MatchesSubject(identities.components, target) ||
         MatchesSubject(identities.proxies, target);
}

Verdict Uncovered(std::string reason) { return {Coverage::kUncovered, std::move(reason)}; }
Verdict Unknown(std::string reason) { return {Coverage::kUnknown, std::move(reason)}; }

// Whether the level Look or Exec permits the request.
bool IsSupportAction(const AuditEvent& event) {
  const Action action = ActionOf(event);
  if (action == Action::kLogs || action == Action::kExec) return true;
  const bool is_workload = std::ranges::any_of(api::kSupportWorkloads, [&](const api::SupportWorkloads& row) {
    return row.group == event.api_group && !event.resource.empty() &&
           std::ranges::count(row.resources, event.resource) > 0;
  });
  return (event.resource == "pods" || event.resource == "events" || is_workload) && event.subresource.empty() &&
         (event.verb == "get" || event.verb == "list");
}

bool IsGrantAction(Action action) {
  return action == Action::kGrantCreated || action == Action::kGrantChanged || action == Action::kGrantDeleted;
}

bool BypassedGrant(const AuditEvent& token_request) {
  return token_request.authorization_reason &&
         !token_request.authorization_reason->contains("RoleBinding \"" + token_request.name + "-token/");
}

}  // namespace

std::string_view NameOf(Coverage coverage) {
  constexpr std::array<std::string_view, 7> kNames = {"not-needed", "tenant",    "workload", "component",
                                                      "grant",      "uncovered", "unknown"};
  return kNames.at(static_cast<std::size_t>(coverage));
}

bool MatchesSubject(const std::vector<std::string>& subjects, const AuditEvent& event) {
  return std::ranges::any_of(subjects, [&](std::string_view subject) {
    const std::string_view name = subject.substr(subject.find(':') + 1);
    return subject.starts_with("user:") ? name == event.user : std::ranges::contains(event.groups, name);
  });
}

std::optional<ServiceAccount> SupportAccountOf(const AuditEvent& event) {
  for (const std::string* user : {&event.impersonated, &event.user})
    if (auto account = ServiceAccountOf(*user); account && SupportAccountEnd(account->name)) return account;
  return std::nullopt;
}

CoverageTracker::CoverageTracker(Identities identities) : identities_(std::move(identities)) {}

const CoverageTracker::Token* CoverageTracker::TokenOf(const AuditEvent& event) const {
  if (event.credential_id.empty()) return nullptr;
  const Token* token = tokens_.Find(event.credential_id);
  return token != nullptr ? token : foreign_tokens_.Find(event.credential_id);
}

void CoverageTracker::ResolveProxy(AuditEvent& event) const {
  // A person who requested a token of the proxy's account is not the proxy.
  if (event.impersonated.empty() || !MatchesSubject(identities_.proxies, event) || TokenOf(event) != nullptr) return;
  // Some proxies let people choose a name. Only a token's id shows that the caller was a service account.
  const bool has_token = ServiceAccountOf(event.impersonated) && !event.impersonated_credential_id.empty();
  if (IsKubernetesComponent(event.impersonated) || (event.impersonated.starts_with("system:") && !has_token)) return;
  event.via_proxy = std::exchange(event.user, std::exchange(event.impersonated, {}));
  event.groups = std::exchange(event.impersonated_groups, {});
  event.credential_id = std::exchange(event.impersonated_credential_id, {});
  event.login = std::exchange(event.impersonated_login, {});
}

// Follows a chain of tokens to the person at its start.
CoverageTracker::Token CoverageTracker::Requester(const AuditEvent& event) const {
  const Token* token = TokenOf(event);
  return {.person = token != nullptr ? token->person : event.user,
          .of_tenant = token != nullptr ? token->of_tenant : MatchesSubject(identities_.tenant, event),
          .impersonated = !event.impersonated.empty()};
}

bool CoverageTracker::IsOwn(const AuditEvent& event) const {
  const auto account = ServiceAccountOf(event.user);
  return Requester(event).of_tenant || (account && account->ns == identities_.ns);
}

// Uses the authenticated user: impersonating a tenant or a component does not make the caller one.
Coverage CoverageTracker::CallerCoverage(const AuditEvent& event) const {
  if (Requester(event).of_tenant) return Coverage::kTenant;
  if (TokenOf(event) != nullptr) return Coverage::kUncovered;
  // Controllers such as Flux impersonate service accounts. Trust in one does not extend to people behind it.
  const bool as_program = ServiceAccountOf(event.impersonated) || IsKubernetesComponent(event.impersonated);
  const bool acts_for_person =
      !event.impersonated.empty() && (!as_program || MatchesSubject(identities_.proxies, event));
  if (!acts_for_person && MatchesSubject(identities_.components, event)) return Coverage::kComponent;
  if (!event.impersonated.empty()) return Coverage::kUncovered;
  if (const auto account = ServiceAccountOf(event.user); account && account->ns == event.ns) return Coverage::kWorkload;
  // Kubernetes' components read Secrets and request tokens. They do not exec or read logs.
  const Action action = ActionOf(event);
  const bool is_routine = action == Action::kSecret || action == Action::kToken;
  return is_routine && IsKubernetesComponent(event.user) ? Coverage::kComponent : Coverage::kUncovered;
}

void CoverageTracker::Observe(const AuditEvent& event) {
  if (!event.is_final || OutcomeOf(event) != Outcome::kAllowed) return;
  if (ActionOf(event) == Action::kToken) {
    ObserveToken(event);  // a dry run may issue a token too
  } else if (!event.dry_run && (identities_.ns.empty() || event.ns == identities_.ns)) {
    ObserveGrant(event);
  }
}

void CoverageTracker::ObserveToken(const AuditEvent& event) {
  if (event.issued_credential_id.empty()) return;
  const Coverage caller = CallerCoverage(event);
  const bool is_routine =
      caller == Coverage::kComponent || (caller == Coverage::kWorkload && !BorrowsTrust(event, identities_));
  if (is_routine && !SupportAccountEnd(event.name)) return;
  Token token = Requester(event);
  token.bypassed_grant = BypassedGrant(event);
  const bool is_foreign = !identities_.ns.empty() && event.ns != identities_.ns;
  (is_foreign ? foreign_tokens_ : tokens_)[event.issued_credential_id] = std::move(token);
}

void CoverageTracker::ObserveGrant(const AuditEvent& event) {
  const bool is_rbac =
      event.api_group == "rbac.authorization.k8s.io" && (event.resource == "rolebindings" || event.resource == "roles");
  const bool is_account = event.api_group.empty() && event.resource == "serviceaccounts";
  if (!is_rbac && !is_account) return;
  if (event.verb == "deletecollection" && !event.has_selector) grants_[event.ns + "/"].revoked = event.logged;
  const Action action = ActionOf(event);
  if (!IsGrantAction(action)) return;
  const std::string account = GrantAccountName(event.name);
  Grant& grant = grants_[event.ns + "/" + account];
  // Tokens that were issued keep working without NAME-token, so those objects neither grant nor revoke.
  const bool gives_access = account == event.name;
  if (action == Action::kGrantDeleted) {
    if (!gives_access) return;
    if (!grant.revoked || grant.granted_again) grant.revoked = event.logged;
    grant.granted_again.reset();
    return;
  }
  Token writer = Requester(event);
  if (!writer.of_tenant) {
    if (grant.writer.empty()) grant.writer = writer.person;
    if (grant.writer != writer.person) grant.has_other_writers = true;
  }
  if (action == Action::kGrantChanged || !gives_access) return;
  if (grant.revoked && !grant.granted_again) grant.granted_again = event.received;
  if (event.resource == "roles") return;
  grant.approver = std::move(writer.person);
  grant.by_tenant = writer.of_tenant;
  grant.impersonated = writer.impersonated;
}

bool CoverageTracker::WasRevoked(const ServiceAccount& account, WallTime from, WallTime until) const {
  const Grant* all = grants_.Find(account.ns + "/");
  if (all != nullptr && all->revoked && from <= *all->revoked && *all->revoked < until) return true;
  const Grant* grant = grants_.Find(account.ns + "/" + account.name);
  if (grant == nullptr || !grant->revoked || until <= *grant->revoked) return false;
  return !grant->granted_again || from < *grant->granted_again;
}

Verdict CoverageTracker::EvaluateConsent(const Token& token, const ServiceAccount& account) const {
  if (token.impersonated) return Uncovered("the token was requested by impersonation");
  const Grant* grant = grants_.Find(account.ns + "/" + account.name);
  if (grant == nullptr || grant->approver.empty()) return Unknown("the grant's approval is not in the input");
  if (grant->approver == token.person) return Uncovered("the person approved their own access");
  if (grant->impersonated && !grant->by_tenant) return Uncovered("the grant was created by impersonation");
  if (!identities_.tenant.empty() && !grant->by_tenant) return Unknown("--tenant does not name the grant's approver");
  if (grant->has_other_writers || (!grant->writer.empty() && grant->writer != grant->approver))
    return Unknown("somebody other than the approver or the tenant changed the grant");
  if (token.bypassed_grant) return Unknown("the token request was not authorized by the grant's RoleBinding");
  return {Coverage::kGrant};
}

Verdict CoverageTracker::EvaluateSupport(const AuditEvent& event, const ServiceAccount& account, WallTime until) const {
  if (!event.impersonated.empty()) return Uncovered("impersonation of or by a support account");
  if (account.ns != event.ns) return Uncovered("outside the grant's namespace");
  if (!IsSupportAction(event)) return Uncovered("no support level permits this");
  const WallTime end = *SupportAccountEnd(account.name);
  if (event.received >= end) return Uncovered("after the grant's end");
  if (WasRevoked(account, event.received, event.received)) return Uncovered("after the grant was revoked");
  const Token* token = TokenOf(event);
  Verdict consent =
      token != nullptr ? EvaluateConsent(*token, account) : Unknown("the token request is not in the input");
  const bool revoked = WasRevoked(account, event.received, until);
  if (consent.coverage == Coverage::kUncovered || (!revoked && until <= end)) return consent;
  if (!event.is_final) return Unknown("the grant has ended, and the input does not show the end of the stream");
  return Uncovered(revoked ? "stayed open after the grant was revoked" : "stayed open after the grant's end");
}

Verdict CoverageTracker::Evaluate(const AuditEvent& event, WallTime until) const {
  const Action action = ActionOf(event);
  Verdict verdict;
  if (OutcomeOf(event) == Outcome::kDenied) {
    verdict.coverage = Coverage::kNotNeeded;
  } else if (const auto account = SupportAccountOf(event)) {
    verdict = EvaluateSupport(event, *account, until);
  } else if (action == Action::kToken && SupportAccountEnd(event.name)) {
    Token token = Requester(event);
    token.bypassed_grant = BypassedGrant(event);
    const ServiceAccount requested{event.ns, event.name};
    const bool has_ended =
        event.received >= *SupportAccountEnd(event.name) || WasRevoked(requested, event.received, event.received);
    verdict = has_ended ? Uncovered("after the grant's end or revocation") : EvaluateConsent(token, requested);
  } else if (!IsGrantAction(action)) {
    verdict.coverage = CallerCoverage(event);
    if (verdict.coverage == Coverage::kUncovered) verdict.reason = "not through a support account";
  }
  if (const Token* token = TokenOf(event)) verdict.person = token->person;
  return verdict;
}

}  // namespace rempart::access_log
