// Finds volume claims that are smaller than their workload declares. A StatefulSet never resizes existing claims, so
// somebody must expand them after it is recreated with larger templates. Pure, except FindSmaller.
#pragma once

#include <string>
#include <vector>

#include "operator/api/language.h"
#include "operator/api/tenant_workload.h"
#include "src/base/json.h"
#include "src/kube/api.h"

namespace rempart::workload {

struct SmallClaim {
  std::string name;         // "data-db-0"
  std::string has, wanted;  // "10Gi", "20Gi": the requests of the claim and of its template
  bool operator==(const SmallClaim&) const = default;
};

// `claims` holds the items of the namespace's list. The result is ordered by template, then by ordinal.
std::vector<SmallClaim> SmallerThanDeclared(const api::TenantWorkload& workload, const Json& claims);

// Lists the claims from the API server. `selector` selects the workload's pods, whose labels the claims carry too.
Result<std::vector<SmallClaim>> FindSmaller(kube::Api& api, const api::TenantWorkload& workload,
                                            const std::string& selector, std::stop_token stop);

// A sentence with the command that enlarges them.
std::string DescribeSmallClaims(const std::string& ns, const std::vector<SmallClaim>& claims, api::Language language);

// Returns the command that expands the claims to one size: "kubectl patch persistentvolumeclaim …".
std::string EnlargeCommand(const std::string& ns, const std::string& names, const std::string& size);

// Returns the size that a claim or a claim template requests; "" for none.
std::string StorageOf(const Json& claim);

// Parses a quantity as apimachinery does: "1.5Gi", "20G", "1e3". Returns 0 if it is invalid.
double ReadQuantity(const std::string& text);

}  // namespace rempart::workload
