// Decides whether a replica is connected to the token that the region's keys are in. Pure; any thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "operator/keys/model/expected_keys.h"

namespace rempart::keys {

struct ReplicaToken {
  std::string region;
  int replica = 0;
  bool embedded = false;               // the current store is SoftHSM on the replica's volume
  std::set<std::string> labels;        // of all objects in all stores
  std::vector<NeededVersions> needed;  // by TenantKeys

  // Whether this replica and replica 0 have both used the token. Then `needed` and tenants' labels do not matter.
  bool HasJoined() const;
};

// Replica 0 keeps this marker in the current store while a former store is on its volume.
std::string VolumeStoreLabel(const std::string& region);

// kTransient if the replica must neither serve, nor create or destroy keys.
Status CheckReplicaToken(const ReplicaToken& token);

}  // namespace rempart::keys
