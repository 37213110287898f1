#include "operator/keys/destruction/destruction_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "operator/keys/destruction/destruction_status.h"
#include "operator/keys/destruction/known_destructions.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/key_status.h"

namespace rempart::keys {
namespace {

using Stage = DestructionStage;

struct Suspension {
  std::string_view reason;
  std::string cause;
};

bool HasClaim(const DestructionRecord& record) {
  return record.stage == Stage::kAccepting || record.stage == Stage::kScheduled;
}

bool HasEnded(const DestructionRecord& record, const std::string& approval_uid) {
  return std::ranges::count(record.ended, approval_uid, &EndedApproval::uid) > 0;
}

void SuspendApproval(DestructionRecord& record, const std::string& approval_uid, const Suspension& why) {
  record.ended.push_back({approval_uid, std::string(phase::kSuspended), std::string(why.reason),
                          why.cause + "; the key stays disabled and is not destroyed: an admin can start the waiting "
                                      "period again with `kubectl rempart key destroy --approve`"});
  record.unrecorded.push_back({"destruction-suspended", fmt::format("{}: {}", why.reason, why.cause)});
  record.stage = Stage::kRequested;
}

// The request stands, and waits for another approval.
void DropClaim(DestructionRecord& record, std::string_view cause) {
  if (record.stage == Stage::kScheduled) record.unrecorded.push_back({"destruction-cancelled", std::string(cause)});
  record.ended.push_back(
      {record.approval_uid, std::string(phase::kSuspended), "ApprovalWithdrawn",
       fmt::format("{}, and came back with a restored backup; it destroys nothing: an admin can approve again with "
                   "`kubectl rempart key destroy --approve`",
                   cause)});
  record.stage = Stage::kRequested;
}

void WithdrawRequest(DestructionRecord& record, const api::KeyDestruction* approval, std::string_view cause) {
  const auto end = [&](const std::string& uid) {
    if (!HasEnded(record, uid))
      record.ended.push_back({uid, std::string(phase::kCancelled), "RequestWithdrawn",
                              fmt::format("{}; the key was not destroyed", cause)});
  };
  if (HasClaim(record)) end(record.approval_uid);
  if (approval != nullptr) end(approval->meta.uid);
  if (record.stage != Stage::kWithdrawn) record.unrecorded.push_back({"destruction-cancelled", std::string(cause)});
  record.stage = Stage::kWithdrawn;
}

// Returns the `labels` that are versions of the same keys as `wanted`.
std::vector<std::string> LabelsOfSameKeys(const std::vector<std::string>& labels,
                                          const std::vector<std::string>& wanted) {
  const auto key_uid_of = [](const std::string& label) { return ReadKeyLabel(label).value_or(KeyLabel()).key_uid; };
  std::set<std::string> key_uids;
  for (const std::string& label : wanted) key_uids.insert(key_uid_of(label));
  std::vector<std::string> found;
  std::ranges::copy_if(labels, std::back_inserter(found),
                       [&](const std::string& label) { return key_uids.contains(key_uid_of(label)); });
  return found;
}

bool WasDestroyedBefore(const DestructionObservation& observed, const DestructionMirror& mirror,
                        const DestructionRecord& record) {
  return mirror.WasDestroyed() || std::ranges::any_of(observed.records, [&](const DestructionRecord& earlier) {
           return earlier.stage == Stage::kDestroyed && earlier.key_uid == record.key_uid;
         });
}

// The HSM must have exactly what both consents were given for.
std::optional<Suspension> CheckVersions(const DestructionObservation& observed, const DestructionMirror& mirror,
                                        const DestructionRecord& record) {
  const KeyChoice& choice = *observed.choice;
  Suspension missing{"KeyMissing", "the HSM lacks the key or some of its versions"};
  // The backup that brought a destroyed key back may predate its last versions.
  if (!choice.versions || (choice.behind && !WasDestroyedBefore(observed, mirror, record))) return missing;
  if (choice.versions->id != record.key_uid)
    return Suspension{"KeyChanged", "the TenantKey uses another key than its spec.destroy.keyUID names"};
  if (!HasClaim(record)) return std::nullopt;
  const std::vector<std::string> known = LabelsToDestroy(choice);
  const std::vector<std::string> listed = observed.listed ? LabelsOfSameKeys(*observed.listed, record.labels) : known;
  if (known == record.labels && listed == record.labels) return std::nullopt;
  if (!std::ranges::includes(listed, record.labels)) return missing;
  return Suspension{"KeyChanged", "the key's versions changed after the approval"};
}

std::optional<Suspension> CheckApproval(const DestructionObservation& observed, const DestructionMirror& mirror,
                                        const DestructionRecord& record, const api::KeyDestruction& approval) {
  if (approval.phase.empty()) {
    if (record.stage == Stage::kScheduled) return Suspension{"Interrupted", "etcd was restored from a backup"};
    if (std::chrono::abs(observed.now - approval.meta.created) > kMaxDestructionGap)
      return Suspension{"ApprovalTooOld", fmt::format("the key service did not see the approval within {} minutes",
                                                      kMaxDestructionGap.count())};
  } else if (!HasClaim(record) || (approval.phase != phase::kScheduled && record.stage != Stage::kScheduled)) {
    return Suspension{"ProgressLost",
                      "the key service has no record of this approval, so its volume or the cluster was restored"};
  }
  if (HasClaim(record) && observed.clock && observed.clock->epoch != record.epoch)
    return Suspension{"Interrupted", observed.clock->interruption};
  return observed.choice ? CheckVersions(observed, mirror, record) : std::nullopt;
}

void ClaimApproval(const DestructionObservation& observed, DestructionRecord& record,
                   const api::KeyDestruction& approval) {
  // A rotation that began before the request must end first.
  if (!observed.choice || !observed.clock || !observed.delay || ReadKeyStatus(*observed.key, observed.region).pending)
    return;
  record.stage = Stage::kAccepting;
  record.approval_uid = approval.meta.uid;
  record.approved_by = approval.approved_by;
  record.approved_at = std::chrono::floor<std::chrono::seconds>(observed.now);
  record.period = std::max(record.requested_period, *observed.delay);
  record.epoch = observed.clock->epoch;
  record.labels = LabelsToDestroy(*observed.choice);
}

// The count begins only once the claim is in the KeyDestruction's status, where people can see it.
void StartWaiting(const WaitingClock& clock, DestructionRecord& record) {
  record.stage = Stage::kScheduled;
  record.owned.push_back(FormatTime(record.destroy_after()));
  record.due = clock.counted + record.period;
  record.unrecorded.push_back(
      {"destruction-approved", fmt::format("waiting period {}, until {}; approved by {}", FormatPeriod(record.period),
                                           FormatTime(record.destroy_after()), record.approved_by)});
}

// For a request that stands.
void FollowApproval(const DestructionObservation& observed, const DestructionMirror& mirror,
                    DestructionRecord& record) {
  const api::KeyDestruction* approval = observed.ApprovalOf(record.request);
  if (approval != nullptr && (approval->meta.deleting || !Approves(*approval, record))) approval = nullptr;
  if (HasClaim(record) && (approval == nullptr || approval->meta.uid != record.approval_uid))
    DropClaim(record, "the KeyDestruction was deleted");
  if (approval == nullptr) return;
  if (observed.IsOfOtherReplica(*approval) || IsFinalPhase(approval->phase)) {
    if (record.stage == Stage::kScheduled) DropClaim(record, "the KeyDestruction's status was changed");
    record.stage = Stage::kRequested;
    return;
  }
  if (HasEnded(record, approval->meta.uid)) return;
  if (const auto suspension = CheckApproval(observed, mirror, record, *approval)) {
    if (!approval->phase.empty() && record.stage != Stage::kScheduled) record.owned.push_back(mirror.destroy_after);
    SuspendApproval(record, approval->meta.uid, *suspension);
  } else if (record.stage == Stage::kRequested) {
    ClaimApproval(observed, record, *approval);
  } else if (record.stage == Stage::kAccepting && approval->phase == phase::kScheduled && observed.clock) {
    StartWaiting(*observed.clock, record);
  }
}

void AdvanceRecord(const DestructionObservation& observed, const DestructionMirror& mirror, DestructionRecord& record) {
  if (record.IsCommitted()) return;
  const bool mirrored = mirror.request == record.request;
  // Another replica may have seen the request while the region's period was longer. In these phases every replica
  // writes the mirror, so they must agree.
  if (mirrored && (mirror.phase == phase::kRequested || mirror.phase == phase::kSuspended))
    record.requested_period = std::max(record.requested_period, mirror.period);
  if (!HasClaim(record) && observed.IsCommittedElsewhere(record.request, mirror)) return;
  std::string_view withdrawn = observed.WhyWithdrawn(record);
  if (withdrawn.empty() &&
      (record.stage == Stage::kWithdrawn || (mirrored && mirror.message == kCancelledBeforeMessage)))
    withdrawn = "the request was cancelled before";
  if (!withdrawn.empty()) return WithdrawRequest(record, observed.ApprovalOf(record.request), withdrawn);
  if (observed.unavailable.empty()) FollowApproval(observed, mirror, record);
}

void AddNewRequest(const DestructionObservation& observed, const DestructionMirror& mirror,
                   DestructionRecords& records) {
  if (!observed.key || !observed.key->destroy || !observed.delay) return;
  const api::TenantKey::DestroyRequest& request = *observed.key->destroy;
  DestructionRecord record{.uid = observed.key->meta.uid,
                           .key_uid = request.key_uid,
                           .request = request.request,
                           .requested_by = request.requested_by,
                           .requested_at = std::chrono::floor<std::chrono::seconds>(observed.now),
                           .requested_period = *observed.delay};
  if (std::ranges::count(records, request.request, &DestructionRecord::request) > 0 ||
      !observed.WhyWithdrawn(record).empty() || observed.IsCommittedElsewhere(request.request, mirror))
    return;
  if (mirror.request == request.request) record.requested_period = std::max(record.requested_period, mirror.period);
  record.unrecorded.push_back({"destruction-requested", "requested by " + request.requested_by});
  records.push_back(std::move(record));
}

// A tenant alone must not be able to fill the volume.
void DropOldRecords(const DestructionObservation& observed, const DestructionMirror& mirror,
                    DestructionRecords& records) {
  const auto never_approved = [](const DestructionRecord& record) {
    return record.stage == Stage::kWithdrawn && record.ended.empty();
  };
  std::ptrdiff_t excess = std::ranges::count_if(records, never_approved) - std::ptrdiff_t{kMaxWithdrawnRequests};
  std::erase_if(records, [&](const DestructionRecord& record) {
    if (never_approved(record) && excess-- > 0) return true;
    if (!record.unrecorded.empty()) return false;
    if (never_approved(record)) return !observed.key || observed.key->meta.uid != record.uid;
    const api::KeyDestruction* approval = observed.ApprovalOf(record.request);
    const bool destroyed = (approval != nullptr && approval->phase == phase::kDestroyed) ||
                           (mirror.request == record.request && mirror.phase == phase::kDestroyed);
    return record.stage == Stage::kRequested && destroyed;  // by another replica
  });
}

// Whether the HSM has a destroyed key again. The key ring may lag behind, so a change needs a listing. Returns what the
// mirror is to say; nothing until that is known.
std::optional<bool> DetectComeback(const DestructionObservation& observed, const DestructionMirror& mirror,
                                   DestructionPlan& plan) {
  const bool said = mirror.message == kCameBackMessage;
  if (!observed.choice) return said;
  for (DestructionRecord& record : plan.records) {
    if (record.stage != Stage::kDestroyed) continue;
    const bool back = !LabelsOfSameKeys(observed.listed ? *observed.listed : observed.held, record.labels).empty();
    if (back == record.came_back) continue;
    if (!observed.listed) {
      plan.list_hsm = true;
      continue;
    }
    record.came_back = back;
    if (back) record.unrecorded.push_back({"destroyed-key-restored", "the HSM has destroyed versions again"});
  }
  if (mirror.phase != phase::kDestroyed) return false;
  const std::vector<std::string> known = LabelsToDestroy(*observed.choice);
  if (!observed.listed) {
    if (known.empty() != said) return said;
    plan.list_hsm = true;
    return std::nullopt;
  }
  std::ranges::set_difference(known, *observed.listed, std::back_inserter(plan.forget));
  const std::string key_uid = ReadKeyStatus(*observed.key, observed.region).key_uid;
  return std::ranges::any_of(*observed.listed, [&](const std::string& text) {
    const auto label = ReadKeyLabel(text);
    return label && label->key_uid == key_uid;
  });
}

void PlanCommit(const DestructionObservation& observed, DestructionPlan& plan) {
  const auto due = std::ranges::find_if(plan.records, [&](const auto& record) { return observed.IsDue(record); });
  if (due == plan.records.end() || !observed.unavailable.empty() || !observed.choice || !due->unrecorded.empty())
    return;
  if (!observed.listed) {
    plan.list_hsm = true;
    return;
  }
  plan.committed = plan.records;
  DestructionRecord& record = plan.committed->at(static_cast<std::size_t>(due - plan.records.begin()));
  record.stage = Stage::kDestroying;
  record.signer = observed.signer;
  record.unrecorded.push_back({"destruction-started", fmt::format("{} versions", record.labels.size())});
}

}  // namespace

DestructionPlan PlanDestruction(const DestructionObservation& observed) {
  const DestructionMirror mirror = ReadDestructionMirror(observed.key.get());
  DestructionPlan plan;
  plan.records = observed.records;
  AddCertifiedDestructions(observed, plan.records);
  AddNewRequest(observed, mirror, plan.records);
  for (DestructionRecord& record : plan.records) AdvanceRecord(observed, mirror, record);
  DropOldRecords(observed, mirror, plan.records);
  const std::optional<bool> came_back = DetectComeback(observed, mirror, plan);
  PlanCommit(observed, plan);

  const DestructionRecords& records = plan.committed ? *plan.committed : plan.records;
  for (const api::KeyDestructionPtr& approval : observed.approvals) {
    // A rebuilt record does not know yet whether the key came back.
    if (approval->phase == phase::kDestroyed && (plan.list_hsm || !observed.choice)) continue;
    if (Json patch = PlanApprovalStatus(observed, records, mirror, *approval); !patch.is_null())
      plan.approval_patches.push_back({approval, std::move(patch)});
  }
  MirrorPlan mirrored = PlanMirror(observed, records, mirror, came_back);
  plan.key_patch = std::move(mirrored.patch);
  plan.awaits_owner = mirrored.awaits_owner;
  if (!plan.committed) return plan;

  // After a crash the statuses may say Destroying already. Both writes are still needed, for their resourceVersion.
  const std::string& request = observed.key->destroy->request;
  const auto approval =
      std::ranges::find(observed.approvals, observed.ApprovalOf(request), [](const auto& one) { return one.get(); });
  if (std::ranges::count(plan.approval_patches, *approval, &DestructionPlan::ApprovalPatch::approval) == 0)
    plan.approval_patches.push_back({*approval, {{"phase", phase::kDestroying}}});
  if (plan.key_patch.is_null()) plan.key_patch["destruction"]["phase"] = phase::kDestroying;
  return plan;
}

}  // namespace rempart::keys
