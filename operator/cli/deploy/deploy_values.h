// Chooses the tenant's values for one run of Helm. Blocks; the plugin's main thread calls it.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "operator/cli/deploy/helm_storage.h"
#include "operator/cli/deploy/tenant_namespace.h"

namespace rempart::cli {

// A Helm release before that run.
struct InstalledRelease {
  std::string name;
  std::vector<HelmRevision> history;       // the newest first
  std::optional<api::HelmInstall> report;  // of the last `release deploy`
};

struct TenantValues {
  HelmWords flags;  // the user's, as far as they apply
  // For a rollback: the revision that last ran the earlier version, and its values.
  int restored_revision = 0;
  Json restored{};
  Json before{};  // the values that the Helm release has now, if some are the tenant's own
  bool has_own = false;
};

// What the revisions of a release are described with, in `helm history`.
std::string RevisionDescription(const DueRelease& due);

// `helm upgrade` compares with the last deployed revision, so it leaves in the cluster what a failed one has added.
// `helm rollback` removes that. Returns the revision to roll back to first, if that has the due release; else 0.
Result<int> FindRevisionToRepair(const HelmStorage& storage, const InstalledRelease& installed, const DueRelease& due);

// Errors: kInvalid if the flags would drop the tenant's values by mistake; Helm's.
Result<TenantValues> ChooseValues(const HelmStorage& storage, const InstalledRelease& installed, const DueRelease& due,
                                  const HelmWords& flags);

// Returns the paths of the earlier values that `after` lacks, or takes from the channel instead, for a message; "" for
// none.
std::string ListDroppedValues(const TenantValues& values, const Json& after, const DueRelease& due);

}  // namespace rempart::cli
