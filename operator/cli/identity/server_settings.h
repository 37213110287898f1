// The settings with which an API server accepts logins from a region's issuers. Pure; any thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/api/region_rules.h"
#include "src/base/result.h"

namespace rempart::cli {

using RequiredClaims = std::map<std::string, std::string>;

// Returns YAML for kube-apiserver --authentication-config. With `rejects`, it rejects a login that fails an issuer's
// `require`, which also covers reads. Errors: kInvalid, with the field and the fix.
Result<std::string> AuthenticationConfiguration(const std::vector<api::RegionRules::Issuer>& issuers,
                                                const RequiredClaims& claims, bool rejects = true);

// Returns a Terraform resource for "ovhcloud", or a command for "scaleway" or "eks". Errors: the same.
Result<std::string> ManagedSettings(const std::string& provider, const api::RegionRules::Issuer& issuer,
                                    const RequiredClaims& claims);

}  // namespace rempart::cli
