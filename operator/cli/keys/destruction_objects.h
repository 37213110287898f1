// A TenantKey and a KeyDestruction, as far as the commands for destruction read them. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "operator/cli/common/field_managers.h"
#include "src/base/json.h"
#include "src/base/result.h"
#include "src/kube/api.h"
#include "src/kube/object.h"

namespace rempart::cli {

// Texts are as they were written: print them through Printable.
struct KeyToDestroy {
  // spec.destroy
  struct Request {
    std::string id, key_uid, requested_by;
  };
  // status.destruction
  struct Progress {
    std::string request, phase, waiting_period, destroy_after, destroyed_at, message, certificate;
  };

  kube::ObjectKey key;
  std::string uid, key_uid, region, algorithm, state;
  std::int64_t latest_version = 0, uses = 0;
  std::string last_used;  // of any version; "" if unknown
  bool deleting = false;
  bool observed = false;  // the status is about the current spec
  Request request;        // empty unless it names this object's uid
  Progress progress;
  std::optional<GitConflict> request_in_git{};  // a manifest has spec.destroy
};
KeyToDestroy ReadKeyToDestroy(const Json& object);
Result<KeyToDestroy> GetKeyToDestroy(kube::Api& api, const kube::ObjectKey& key);

struct DestructionApproval {
  std::string name, uid, resource_version;
  std::string tenant_key_uid, key_uid, approved_by;
  std::string phase, destroy_after, message;
};
// Returns the approval of the key's current request. Errors: kNotFound if there is none.
Result<DestructionApproval> GetDestructionApproval(kube::Api& api, const KeyToDestroy& key);
Status CreateDestructionApproval(kube::Api& api, const KeyToDestroy& key, const std::string& approver);
// Errors: kConflict if it has changed since it was read.
Status DeleteDestructionApproval(kube::Api& api, const DestructionApproval& approval);

// Sets spec.destroy, or removes it if `request` is null. Returns the TenantKey as the API server stored it.
Result<KeyToDestroy> WriteDestroyRequest(kube::Api& api, const KeyToDestroy& key, const KeyToDestroy::Request* request);

inline bool IsPastCancelling(const std::string& phase) { return phase == "Destroying" || phase == "Destroyed"; }

// The end of an error message.
inline constexpr char kUpgradeCrdsAdvice[] =
    "a cluster admin must apply this version's CRDs, for example with `rempart-operator upgrade-crds`";

}  // namespace rempart::cli
