// Writes the assigned release's images into a plain Deployment, StatefulSet, DaemonSet or CronJob, and no other field.
// Its keys are those of PlainKey. Owned by AirlockControllers; thread-safe.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "operator/airlock/memory.h"
#include "operator/airlock/release/membership.h"
#include "operator/cache/services.h"

namespace rempart::airlock {

// A JSON patch that fails if the workload's containers have changed since; null if there is nothing to write. A tag
// beside a digest stays, so that the image is the very text that a chart renders from the new digest. Pure.
Json ImagePatch(const api::Child& child, const std::vector<ImageMatch>& matches, const std::string& registry);

class ImageWriter {
 public:
  ImageWriter(const cache::Services& services, Memory& memory, std::function<void(const std::string&)> enqueue_airlock)
      : services_(services), memory_(memory), enqueue_airlock_(std::move(enqueue_airlock)) {}
  Result<kube::Outcome> Reconcile(kube::ReconcileContext& context);

 private:
  struct Attempts {
    std::string uid, release, warning;
    int writes = 0;
    MonoTime last_write{};
  };
  Status Write(const api::Child& child, const api::Release& release, const Json& patch, Attempts& attempts,
               kube::ReconcileContext& context);
  Result<kube::Outcome> RepairMember(const api::Child& child, kube::ReconcileContext& context);
  Status EvictStuckPods(const api::Child& child, const api::Release& release, kube::ReconcileContext& context);
  void Warn(const api::Child& child, const std::string& reason, std::string note, Attempts& attempts);

  const cache::Services services_;
  Memory& memory_;
  const std::function<void(const std::string&)> enqueue_airlock_;
  std::mutex mutex_;
  std::map<kube::ObjectKey, Attempts> attempts_;  // guarded by mutex_; an entry belongs to the thread that has its key
};

}  // namespace rempart::airlock
