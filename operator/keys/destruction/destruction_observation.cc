#include "operator/keys/destruction/destruction_observation.h"

#include <algorithm>

#include "src/kube/decode.h"

namespace rempart::keys {

DestructionMirror ReadDestructionMirror(const api::TenantKey* key) {
  if (key == nullptr || key->destruction_phase.empty()) return {};
  const kube::View mirror = kube::ParseOnThread(key->status_json).value_or(kube::View())["destruction"];
  return {.request = std::string(mirror["request"].Str()),
          .phase = std::string(mirror["phase"].Str()),
          .message = std::string(mirror["message"].Str()),
          .destroy_after = std::string(mirror["destroyAfter"].Str()),
          .period = api::ParseKeyPeriod(mirror["waitingPeriod"].Str()).value_or(Duration(0)),
          .destroyed_at = std::string(mirror["destroyedAt"].Str()),
          .certificate = std::string(mirror["certificate"].Str())};
}

bool DestructionObservation::IsOwnRegion() const {
  return key && (key->region.empty() ? namespace_region : key->region) == region;
}

std::string_view DestructionObservation::WhyWithdrawn(const DestructionRecord& record) const {
  if (!key || key->meta.uid != record.uid || key->meta.deleting) return "the TenantKey was deleted";
  if (namespace_deleting) return "the TenantKey's namespace was deleted";
  if (!IsOwnRegion()) return "the TenantKey left the region";
  if (key->destroy != api::TenantKey::DestroyRequest{record.key_uid, record.request, record.requested_by})
    return "the tenant cancelled the request";
  return "";
}

const api::KeyDestruction* DestructionObservation::ApprovalOf(std::string_view request) const {
  const auto it = std::ranges::find_if(
      approvals, [&](const api::KeyDestructionPtr& one) { return one->invalid.empty() && one->request == request; });
  return it == approvals.end() ? nullptr : it->get();
}

bool DestructionObservation::IsOfOtherReplica(const api::KeyDestruction& approval) const {
  return !approval.phase.empty() && approval.replica && *approval.replica != replica;
}

bool DestructionObservation::IsCommittedElsewhere(std::string_view request, const DestructionMirror& mirror) const {
  if (mirror.request == request && mirror.phase == phase::kDestroyed) return true;
  const api::KeyDestruction* approval = ApprovalOf(request);
  return approval != nullptr && (approval->phase == phase::kDestroyed ||
                                 (approval->phase == phase::kDestroying && IsOfOtherReplica(*approval)));
}

bool DestructionObservation::IsDue(const DestructionRecord& record) const {
  return record.stage == DestructionStage::kScheduled && clock && clock->epoch == record.epoch &&
         clock->counted >= record.due && now >= record.destroy_after();
}

bool IsFinalPhase(std::string_view text) {
  return text == phase::kDestroyed || text == phase::kCancelled || text == phase::kSuspended;
}

bool Approves(const api::KeyDestruction& approval, const DestructionRecord& record) {
  return approval.invalid.empty() && approval.uid == record.uid && approval.key_uid == record.key_uid &&
         approval.request == record.request && approval.requested_by == record.requested_by &&
         approval.approved_by != record.requested_by;
}

std::vector<std::string> LabelsToDestroy(const KeyChoice& choice) {
  std::vector<std::string> labels;
  for (const KeyVersionsPtr& stored_key : choice.All())
    std::ranges::move(stored_key->Labels(), std::back_inserter(labels));
  std::ranges::sort(labels);
  return labels;
}

}  // namespace rempart::keys
