#include "operator/checks/facts/subject_login.h"

#include <algorithm>

#include "operator/api/identity.h"
#include "operator/checks/facts/standing_access.h"

namespace rempart::checks {

SubjectLogin LoginOf(const access::RbacSubject& subject, const api::RegionRules::Identity& identity) {
  using enum SubjectLogin::Kind;
  if (std::ranges::count(identity.except, AllowListEntry(subject)) > 0) return {kExcepted};
  const bool is_program = subject.kind == "Group"
                              ? subject.name == "system:nodes" || subject.name.starts_with("system:serviceaccounts")
                              : subject.kind == "ServiceAccount" || api::IsProgram(subject.name);
  if (is_program) return {kProgram};
  const auto* issuer = api::IssuerOf(identity, subject.name);
  if (issuer == nullptr) return {kUnlisted};
  return {kIssuer, issuer, api::EnforcesMfa(identity, *issuer)};
}

std::string LoginText(const SubjectLogin& login, api::Language language) {
  using enum SubjectLogin::Kind;
  if (login.kind == kExcepted) return api::Say(language, "excepted", "exempté");
  if (login.kind == kUnlisted) return api::Say(language, "NO ISSUER", "AUCUN ÉMETTEUR");
  if (login.issuer == nullptr) return "";
  return login.needs_mfa ? login.issuer->name + ", MFA"
                         : api::Say(language, "{}, MFA not enforced", "{}, MFA non imposée", login.issuer->name);
}

}  // namespace rempart::checks
