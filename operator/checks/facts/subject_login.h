// What a region's spec.access.identity says about a subject of RBAC. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "operator/access/review/rbac.h"
#include "operator/api/language.h"
#include "operator/api/region_rules.h"

namespace rempart::checks {

struct SubjectLogin {
  enum class Kind : std::uint8_t {
    kProgram,   // a service account, a node or a component of Kubernetes
    kExcepted,  // it needs no login
    kIssuer,    // its name has an issuer's prefix
    kUnlisted,  // admission denies such a user's writes, but cannot see its reads
  };
  Kind kind = Kind::kUnlisted;
  const api::RegionRules::Issuer* issuer = nullptr;  // for kIssuer; points into the identity
  bool needs_mfa = false;                            // the issuer requires it, and the rules deny
};
SubjectLogin LoginOf(const access::RbacSubject& subject, const api::RegionRules::Identity& identity);

// Returns a table cell, such as "customers, MFA". It is "" for a program.
std::string LoginText(const SubjectLogin& login, api::Language language);

}  // namespace rempart::checks
