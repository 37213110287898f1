// How the caller of an audit event logged in. Pure; any thread.
#pragma once

#include <string_view>

#include "operator/access/log/audit_event.h"
#include "operator/api/region_rules.h"

namespace rempart::access_log {

// Returns "certificate", "token", or "" if the event does not say.
std::string_view CredentialKind(const AuditEvent& event);

// `identity` may be null. Of an issuer's `mfaValues`, only amr and acr are compared.
bool ShowsMfa(const AuditEvent& event, const api::RegionRules::Identity* identity);

// Whether the caller is a person who is not excepted, and did not log in with one of the issuers as it requires. Of an
// issuer's `require`, only amr and acr are compared.
bool IsUnlistedLogin(const AuditEvent& event, const api::RegionRules::Identity& identity);

}  // namespace rempart::access_log
