#include "operator/airlock/release_writer.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/membership.h"
#include "src/base/log.h"
#include "src/kube/apply.h"
#include "src/kube/status.h"

namespace rempart::airlock {

Result<std::optional<Duration>> ReleaseWriter::Update(const api::Airlock& airlock, ReleaseFacts& facts, WallTime now,
                                                      kube::ReconcileContext& context) {
  const api::Release& release = *facts.release;
  const std::string& name = release.meta.key.name;
  NotificationPlan plan = PlanNotifications(
      ReadNotifications(release), HappenedTo(facts, ReadProgress(release)), airlock.recipients,
      [&](const Notification& notification) { return external_.StateOf(name, notification); }, now);
  facts.notifications = std::move(plan.notifications);
  if (auto written = Write(facts, PlanReleaseStatus(facts, now), context); !written)
    return Fail(std::move(written).error());
  for (const std::size_t i : plan.send) {
    const Notification& notification = facts.notifications[i];
    const bool approval = notification.event == api::ToString(api::NotifyEvent::kApprovalNeeded);
    const std::string& why = approval && !facts.approval.enough ? facts.approval.message : facts.progress.message;
    external_.Send(airlock, name, notification,
                   NotificationDocument(notification, {release, facts.region, why}, facts.language));
  }
  return plan.requeue_after;
}

Status ReleaseWriter::Write(const ReleaseFacts& facts, ReleaseStatusPlan plan, kube::ReconcileContext& context) {
  const api::Release& release = *facts.release;
  std::uint64_t version = release.meta.resource_version;
  if (!plan.patch.is_null()) {
    const bool released = !release.released_into.empty();
    auto written =
        kube::PatchStatus(api_, api::kReleases, release.meta.key, version, std::move(plan.patch), context.stop());
    if (!written && written.error().kind == ErrorKind::kNotFound) return {};  // gone meanwhile
    if (!written) return Fail(std::move(written).error());
    context.Wrote(stores_.releases, *written);
    version = *written;
    if (!released && facts.Admitted()) log::Info("admitted a release", {{"release", release.meta.key.name}});
  }
  for (auto& event : plan.events) events_.Record(std::move(event));
  return plan.finalizer ? SetFinalizer(release, version, *plan.finalizer, context) : Status();
}

Status ReleaseWriter::UpdateOrphans(const api::Airlock* airlock, WallTime now, kube::ReconcileContext& context) {
  const api::Language language = LanguageOf(caches_, airlock != nullptr ? airlock->region : "");
  const std::string& name = context.key().name;
  const std::string why =
      airlock == nullptr ? api::Say(language, "Airlock {} does not exist", "le sas (Airlock) {} n'existe pas", name)
                         : api::Say(language, "Airlock {} is invalid: {}", "le sas (Airlock) {} est invalide : {}",
                                    name, airlock->invalid);
  for (const api::ReleasePtr& release : stores_.ReleasesOf(name)) {
    if (release->meta.deleting && release->has_finalizer && FindDependent(*release, caches_, stores_).empty())
      if (auto done = SetFinalizer(*release, release->meta.resource_version, false, context); !done) return done;
    Progress progress = ReadProgress(*release);
    if (progress.state != State::kPending || release->meta.deleting) continue;
    progress.attempt = release->attempt;
    progress.message = why;
    const ReleaseFacts facts{
        release,  {Verification::kUnknown, why, true}, {.message = why}, std::move(progress), false, "", "",
        language, ReadNotifications(*release)};
    if (auto done = Write(facts, PlanReleaseStatus(facts, now), context); !done) return done;
  }
  return {};
}

Status ReleaseWriter::Delete(const ReleaseRecord& record, kube::ReconcileContext& context) {
  const auto remove = [&](const kube::Resource& resource, const kube::Meta& meta) -> Status {
    const Json options = {{"apiVersion", "v1"}, {"kind", "DeleteOptions"}, {"preconditions", {{"uid", meta.uid}}}};
    auto reply = api_.Delete(resource, meta.key, options.dump(), context.stop());
    if (!reply && reply.error().kind != ErrorKind::kNotFound) return Fail(std::move(reply).error());
    return {};
  };
  // Delete the approvals first: nothing would lead to them once the Release is gone.
  for (const api::ReleaseApprovalPtr& approval : record.approvals)
    if (auto removed = remove(api::kReleaseApprovals, approval->meta); !removed) return removed;
  log::Info("deleting a release because of spec.retention", {{"release", record.name()}});
  return remove(api::kReleases, record.release->meta);
}

Status ReleaseWriter::SetFinalizer(const api::Release& release, std::uint64_t version, bool wanted,
                                   kube::ReconcileContext& context) {
  Json finalizers = release.others_finalizers;
  if (wanted) finalizers.push_back(api::kRegionFinalizer);
  const Json body = {
      {"metadata", {{"resourceVersion", std::to_string(version)}, {"finalizers", std::move(finalizers)}}}};
  auto reply =
      api_.Patch(api::kReleases, release.meta.key, kube::PatchType::kMerge, body.dump(), false, context.stop());
  if (!reply && reply.error().kind == ErrorKind::kNotFound) return {};
  if (!reply) return Fail(std::move(reply).error());
  if (const auto now_at = kube::ResourceVersionOf(reply->body); now_at && !release.meta.deleting)
    context.Wrote(stores_.releases, *now_at);
  return {};
}

}  // namespace rempart::airlock
