// An audit without the operator's caches, for the kubectl plugin: everything is read from the API server now, with the
// caller's permissions. Blocks; any thread.
#pragma once

#include <string>
#include <vector>

#include "operator/perimeter/audit/collect.h"
#include "operator/perimeter/gate/namespaces.h"

namespace rempart::audit {

// The objects that decide which namespaces a region governs.
struct Membership {
  std::vector<perimeter::RegionPtr> regions;
  std::vector<perimeter::NamespacePtr> namespaces;
};
Result<Membership> ReadMembership(kube::Api& api);

// One region, as the cluster is now.
struct AuditTarget {
  perimeter::RegionPtr region;
  rules::PolicyContext context;
  perimeter::NamespaceView namespaces;
};
// Errors: kNotFound; kInvalid if its spec cannot be used.
Result<AuditTarget> FindTarget(const Membership& membership, const std::string& region);

Result<AuditSetup> ReadSetup(kube::Api& api, const Membership& membership, const AuditTarget& target, WallTime now);

// `observer` may be empty.
Result<perimeter::AuditSummary> AuditNow(kube::Api& api, const AuditTarget& target, const AuditSetup& setup,
                                         Coverage coverage, Tally::Observer observer, WallTime now);

// Audits one governed namespace of a region. The caller must be allowed to list in all namespaces.
Result<perimeter::AuditSummary> AuditNamespace(kube::Api& api, const std::string& region, const std::string& ns,
                                               Tally::Observer observer, WallTime now);

// Brings status.namespaces of these SovereignRegions up to date, in memory. An audit that does not cover a region as it
// is now is marked as outdated. With `evaluate`, such an audit or an old one is replaced by a new one, if that can read
// everything. Without the permission to list regions and namespaces, the operator's statuses stay as they are. Errors:
// the API server fails.
Status RefreshStatuses(kube::Api& api, std::vector<Json>& regions, bool evaluate, WallTime now);

}  // namespace rempart::audit
