// What a replica last saw of a TenantKey, and what follows if the cluster no longer agrees: the TenantKey was created
// again, etcd went back in time, or a restore brought another key of its name. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/api/tenant_key.h"
#include "operator/keys/model/key_choice.h"

namespace rempart::keys {

struct KeyState {
  std::string uid, namespace_uid;     // of the TenantKey, and of its Namespace
  std::vector<std::string> key_uids;  // as KeyChoice::All; never empty
  std::set<std::string> declined{};   // other keys of its name, which it is not meant to have
  std::int64_t generation = 0, min_version = 1;
  std::vector<std::int64_t> disabled_versions{};
  std::string restore_name{};
  bool operator==(const KeyState&) const = default;
};

// One TenantKey now. The references must outlive it. `region` and `saved` may be null.
struct KeyInCluster {
  const api::TenantKey& key;
  const std::vector<KeyVersionsPtr>& stored_keys;
  const KeyChoice& choice;
  const KeyStatus& status;
  const Region* region;
  const KeyState* saved;
};

// Returns the keys to give a TenantKey that replaces the saved one, if its namespace is still the saved one. The one
// that encrypts comes alone, until the status names it. So too for the saved one, if a restore has lost its grants.
std::vector<KeyVersionsPtr> FindKeysOfPredecessor(const KeyInCluster& now);

// Returns the keys of its name that have appeared since it has its own, and of which no admin has decided.
std::vector<KeyVersionsPtr> FindHiddenKeys(const KeyInCluster& now);
// Whether an entry for all TenantKeys makes the hidden key its current one. It does not guess among the keys of several
// TenantKeys.
bool IsGivenHiddenKey(const KeyInCluster& now, const std::vector<KeyVersionsPtr>& hidden);

// Returns the TenantKey with the versions retired and disabled that `saved` has, if it has lost one of these without an
// edit. `key_uid` is the key that it uses.
std::optional<api::TenantKey> RestoreRestrictions(const api::TenantKey& key, const std::string& key_uid,
                                                  const KeyState& saved);

// For a TenantKey that has a key.
KeyState NextKeyState(const KeyInCluster& now, const std::string& namespace_uid);

}  // namespace rempart::keys
