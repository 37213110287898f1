#include "operator/access/log/caller_login.h"

#include <algorithm>
#include <functional>
#include <ranges>

#include "operator/access/log/coverage.h"
#include "operator/api/identity.h"

namespace rempart::access_log {
namespace {

bool AnyMethod(const Login& login, const std::function<bool(std::string_view)>& matches) {
  return std::ranges::any_of(std::views::split(login.methods, ','), [&](const auto& one) {
    return matches({one.begin(), one.end()});
  });
}

bool MeetsRequirements(const AuditEvent& event, const api::RegionRules::Issuer& issuer) {
  const Login& login = event.login;
  if (!issuer.url.empty() && !login.issuer.empty() && login.issuer != issuer.url) return false;
  using Proof = api::RegionRules::Issuer::Proof;
  if (issuer.proof == Proof::kTokenId && !event.credential_id.starts_with(api::kTokenCredential)) return false;
  if (issuer.proof == Proof::kIssuerClaim && login.issuer.empty()) return false;
  if (issuer.require.empty()) return CredentialKind(event) == "token";
  const auto is_met = [&](const auto& required) {
    const auto is_listed = [&](std::string_view value) { return std::ranges::count(required.second, value) > 0; };
    if (required.first == api::kMethodsExtra) return AnyMethod(login, is_listed);
    return required.first != api::kLevelExtra || is_listed(login.level);
  };
  return CredentialKind(event) != "certificate" && std::ranges::all_of(issuer.require, is_met);
}

}  // namespace

std::string_view CredentialKind(const AuditEvent& event) {
  if (event.credential_id.starts_with(api::kCertificateCredential)) return "certificate";
  return event.credential_id.starts_with(api::kTokenCredential) || !event.login.issuer.empty() ? "token" : "";
}

bool ShowsMfa(const AuditEvent& event, const api::RegionRules::Identity* identity) {
  const Login& login = event.login;
  if (const auto* issuer = identity == nullptr ? nullptr : api::IssuerOf(*identity, event.user)) {
    const auto is_declared = [&](std::string_view method) {
      return api::DeclaresMfa(*issuer, api::kMethodsExtra, method);
    };
    if (api::DeclaresMfa(*issuer, api::kLevelExtra, login.level) || AnyMethod(login, is_declared)) return true;
  }
  // A code alone, as in a login without a password, is one factor.
  const auto is_further_factor = [&](std::string_view method) {
    return method == "mfa" || (login.methods.contains(',') && api::MeansMfa(api::kMethodsExtra, method));
  };
  return api::MeansMfa(api::kLevelExtra, login.level) || AnyMethod(login, is_further_factor);
}

bool IsUnlistedLogin(const AuditEvent& event, const api::RegionRules::Identity& identity) {
  if (event.user.empty() || api::IsProgram(event.user) || MatchesSubject(identity.except, event)) return false;
  const auto* issuer = api::IssuerOf(identity, event.user);
  return issuer == nullptr || !MeetsRequirements(event, *issuer);
}

}  // namespace rempart::access_log
