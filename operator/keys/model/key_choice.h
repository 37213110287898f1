// Chooses which of the HSM's keys a TenantKey uses: its own, or a former one that the region's admins gave back to its
// name. Pure; any thread.
#pragma once

#include <vector>

#include "operator/api/tenant_key.h"
#include "operator/keys/model/facts.h"
#include "operator/keys/model/key_ring.h"
#include "operator/keys/model/key_status.h"

namespace rempart::keys {

struct KeyChoice {
  enum class Answer {
    kHas,            // the key is in `versions`
    kCreates,        // a first version is to be created, with the TenantKey's uid
    kWaits,          // the name was used before: an admin of the region says whether it is the same key
    kFormerMissing,  // an admin said FormerKey, and the HSM has no such key
    kMissing,        // the HSM lacks the key that the status names
    kDestroyed,      // the key in `versions` was destroyed, and has come back: it can only be destroyed again
  };
  Answer answer = Answer::kCreates;
  KeyVersionsPtr versions;  // for kHas and kDestroyed
  // Keys that only decrypt and verify: the TenantKey's own after an admin corrected NewKey to FormerKey, and those of
  // otherKeyUIDs.
  std::vector<KeyVersionsPtr> others{};
  // The status names later versions of this key than the HSM has. The HSM's versions work; none is created.
  bool behind = false;

  std::vector<KeyVersionsPtr> All() const;  // `versions`, then `others`
};

// Returns the newest of `stored_keys`, and the others that one TenantKey had with it. The oldest is first, and is to
// encrypt: the later ones were created by mistake, as before a restore.
std::vector<KeyVersionsPtr> KeysOfLastUser(const std::vector<KeyVersionsPtr>& stored_keys);

// Returns the first entry of spec.tenantKeys.returning that matches, or null. `region` may be null.
const Returning* FindDecision(const api::TenantKey& key, const Region* region);

// `stored_keys`: the HSM's keys of its name, the oldest first. `region`: the key service's own, or null.
KeyChoice ChooseKeyVersions(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                            const Region* region, const KeyStatus& status = {});
// The same, with the entry that applies to it, or null.
KeyChoice ChooseByEntry(const api::TenantKey& key, const std::vector<KeyVersionsPtr>& stored_keys,
                        const Returning* entry, const KeyStatus& status);

}  // namespace rempart::keys
