#include "operator/airlock/reception/evaluator_controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "operator/airlock/reception/evaluation_status.h"
#include "operator/airlock/reception/receiver.h"
#include "operator/airlock/reception/selection.h"
#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/release_status.h"
#include "operator/airlock/rollout/version.h"
#include "operator/api/conditions.h"
#include "operator/api/region_registry.h"
#include "operator/cache/changes.h"
#include "src/base/json_members.h"
#include "src/base/log.h"
#include "src/kube/apply.h"
#include "src/kube/status.h"
#include "src/oci/copy.h"

namespace rempart::reception {
namespace {

constexpr const char* kPromoted = "Promoted";

// The version tag is for people and for tools that list tags. An existing tag is not moved: the pinned tags keep the
// image, and pods use digests.
Status TagWithVersion(oci::Store& registry, const oci::ImageCopy& image, const std::string& version,
                      const std::stop_token& stop) {
  const auto taken = registry.ResolveTag(image.repository, airlock::TagOfVersion(version), stop);
  if (taken || taken.error().kind != ErrorKind::kNotFound) return taken ? Status() : Fail(taken.error());
  return registry.PutManifest(image.repository, airlock::TagOfVersion(version), oci::RootOf(image.graph), stop);
}

}  // namespace

EvaluatorController::EvaluatorController(const ReceptionDeps& deps, std::string cluster, Duration interval)
    : deps_(deps),
      cluster_(std::move(cluster)),
      interval_(interval),
      bytes_(deps.metrics.GetCounter("rempart_airlock_promoted_bytes_total",
                                     "Bytes of blobs copied to the region's registry.")) {
  deps.watches.Add(api::kAirlocks, deps.stores.airlocks);
  deps.watches.Add(api::kReleases, deps.stores.releases);
  deps.watches.Add(api::kReleaseApprovals, deps.stores.approvals);
  EnqueueOnChanges(deps.runner.AddController({"evaluator", [this](auto& context) { return Reconcile(context); }}));
}

std::vector<api::ReleasePtr> EvaluatorController::ActiveBeside(const api::Release& release) const {
  return SelectActive(ReleasesOfChannel(release.airlock, release.channel, deps_.stores.ReleasesOf(release.airlock)),
                      [this](const api::Release& one) { return !deps_.stores.ApprovalsOf(one.meta.key.name).empty(); });
}

void EvaluatorController::EnqueueOnChanges(const kube::Waker& enqueue) {
  airlock::Stores& stores = deps_.stores;
  stores.releases.AddListener([this, enqueue](const auto& before, const auto& after) {
    const auto terms = [](const api::Release& one) { return std::tie(one.meta.uid, one.meta.generation, one.state); };
    if (before && after && terms(*before) == terms(*after)) return;
    const api::Release& changed = cache::Changed(before, after);
    enqueue.Now(changed.meta.key);
    // An older release becomes active again when a newer one is removed.
    if (!before || (after && !after->aborted && !airlock::IsProven(*before))) return;
    for (const auto& other : ActiveBeside(changed)) enqueue.Now(other->meta.key);
  });
  stores.approvals.AddListener([enqueue](const auto& before, const auto& after) {
    if (const std::string& release = cache::Changed(before, after).release; !release.empty())
      enqueue.Now({"", release});
  });
  stores.airlocks.AddListener([enqueue, &stores](const auto& before, const auto& after) {
    for (const auto& release : stores.ReleasesOf(cache::Changed(before, after).meta.key.name)) {
      const bool same =
          before && after && before->rules_digest == after->rules_digest &&
          (FindSourceProblem(*release, *before) == nullptr) == (FindSourceProblem(*release, *after) == nullptr);
      if (!same) enqueue.Now(release->meta.key);
    }
  });
}

Result<kube::Outcome> EvaluatorController::Reconcile(kube::ReconcileContext& context) {
  const auto release = deps_.stores.releases.Get(context.key());
  const auto airlock = release ? deps_.stores.airlocks.Get({"", release->airlock}) : nullptr;
  const auto is_this = [&](const api::ReleasePtr& one) { return one->meta.uid == release->meta.uid; };
  const Json written = release ? ValueAt(api::StatusBefore(release->status_json), {"evaluation"}) : Json();
  // A release that rolled out before the airlock had a quarantine was never in it.
  if (!airlock || !airlock->Usable() || !airlock->reception || std::ranges::none_of(ActiveBeside(*release), is_this) ||
      (airlock::HasEnded(*release) && written.is_null())) {
    const std::scoped_lock lock(mutex_);
    readers_.erase(context.key().name);
    return kube::Outcome::AwaitChange();
  }
  const auto slot = deps_.slots.TryTake(airlock->meta.key.name);
  if (!slot) return kube::Outcome::Requeue(std::chrono::milliseconds(250));
  const auto quarantine = deps_.registries.Get(airlock->reception->quarantine);
  if (!quarantine) return Fail(quarantine.error());
  const std::shared_ptr<Readers> readers = ReadersOf(*release, airlock);
  Pass pass{*release, *airlock, *airlock->reception, readers->images, **quarantine, context, written};
  return EvaluateAndPromote(pass);
}

std::shared_ptr<EvaluatorController::Readers> EvaluatorController::ReadersOf(const api::Release& release,
                                                                             const api::AirlockPtr& airlock) {
  const std::string of =
      fmt::format("{} {} {}", release.meta.uid.ToString(), airlock->meta.uid.ToString(), airlock->meta.generation);
  const std::scoped_lock lock(mutex_);
  std::shared_ptr<Readers>& readers = readers_[release.meta.key.name];
  if (readers && readers->of == of) return readers;
  readers = std::make_shared<Readers>(Readers{of, {}});
  for (const api::ReleaseImage& image : release.Artifacts())
    readers->images.emplace_back(airlock, image, release.version);
  return readers;
}

evidence::Evaluation EvaluatorController::Pass::Evaluate(const evidence::Terms& terms) const {
  evidence::Evaluation all;
  for (std::size_t i = 0; i < images.size(); ++i) {
    if (!reads[i]) {
      all.checks.push_back({release.Artifacts()[i].name, "signature", evidence::Verdict::kError,
                            ReasonOf(reads[i].error()), "the quarantine cannot be read: " + reads[i].error().message});
      continue;
    }
    auto one = evidence::Evaluate(images[i].evidence(), reception.evidence, terms,
                                  images[i].Loader(quarantine, context.stop()));
    std::ranges::move(one.checks, std::back_inserter(all.checks));
    std::ranges::move(one.findings, std::back_inserter(all.findings));
  }
  return all;
}

Result<kube::Outcome> EvaluatorController::EvaluateAndPromote(Pass& pass) {
  const api::Release& release = pass.release;
  for (evidence::EvidenceReader& image : pass.images) {
    // A registry that stalls would cost its time limit for each image.
    const bool is_down =
        !pass.reads.empty() && !pass.reads.back() && pass.reads.back().error().kind == ErrorKind::kTransient;
    pass.reads.push_back(is_down ? Status(pass.reads.back()) : image.Read(pass.quarantine, pass.context.stop()));
  }
  const WallTime now = deps_.clock.Now();
  const bool has_ended = airlock::HasEnded(release);
  const bool was_promoted = has_ended || release.promoted_under == pass.airlock.rules_digest;
  bool is_known = true;  // what the approvals pin could be read
  const auto on_terms = [&](const evidence::Terms& terms) {
    auto checks = pass.Evaluate(terms).checks;
    is_known = is_known && std::ranges::count(checks, evidence::Verdict::kError, &evidence::Check::verdict) == 0;
    return checks;
  };
  PromotionPlan plan =
      PlanPromotion(release, pass.airlock, cluster_, deps_.stores.ApprovalsOf(release.meta.key.name), on_terms, now);
  evidence::Evaluation latest = pass.Evaluate(
      {.at = now, .pinned = std::nullopt, .accepted = plan.accepted_ids, .ignores_gaps = plan.ignores_gaps});
  if (const api::ReceptionProblem* moved = was_promoted ? nullptr : FindSourceProblem(release, pass.airlock)) {
    latest.checks.insert(latest.checks.begin(),
                         {"", "source", evidence::Verdict::kFailed, moved->reason, moved->message});
    plan.allowed = false;
    plan.reason = moved->reason;
    plan.message = moved->message;
  }
  Json evaluation = EvaluationJson(release, pass.airlock, latest, plan);
  const Json before = ValueAt(pass.written, {"promotion"});
  if (has_ended && MemberText(before, "reason") != kPromoted) {
    evaluation["promotion"] =
        PromotionJson("NotNeeded", "the rollout ended without a promotion, for example after a restore");
  } else if (was_promoted && (has_ended || plan.allowed || !is_known)) {
    // An outage of the quarantine does not stop a rollout whose images have left it.
    evaluation["promotion"] = before;
  } else if (!plan.allowed) {
    evaluation["promotion"] = PromotionJson(plan.reason, plan.message);
  } else {
    const bool failed_before = MemberText(before, "reason") == "CopyFailed";
    evaluation["promotion"] = failed_before ? before : PromotionJson("Copying", "copying to " + pass.airlock.registry);
    if (auto written = Write(pass, evaluation); !written) return Fail(std::move(written).error());
    plan.pinned.merge(CitedBy(latest));
    evaluation["promotion"] = Promote(pass, plan.pinned);
  }
  if (auto written = Write(pass, std::move(evaluation)); !written) return Fail(std::move(written).error());
  const Duration until_change = plan.changes_at ? *plan.changes_at - deps_.clock.Now() : interval_;
  return kube::Outcome::Requeue(std::min(interval_, std::max<Duration>(until_change, std::chrono::milliseconds(100))));
}

Json EvaluatorController::Promote(Pass& pass, const std::set<std::string>& cited) {
  const std::stop_token stop = pass.context.stop();
  std::vector<oci::ImageCopy> copies;
  copies.reserve(pass.images.size());
  for (const evidence::EvidenceReader& image : pass.images)
    copies.push_back({evidence::SelectTrusted(image.graph(), image.evidence(), cited), image.graph().repository});
  const auto registry = deps_.registries.Get(api::RegionRegistryOf(pass.airlock));
  auto copied =
      registry ? oci::CopyImages(pass.quarantine, **registry, copies, {.pin = true}, stop) : Fail(registry.error());
  const std::vector<api::ReleaseImage> artifacts = pass.release.Artifacts();
  for (std::size_t i = 0; copied && i < copies.size(); ++i) {
    const std::string& version = artifacts[i].is_chart() ? artifacts[i].chart_version : pass.release.version;
    if (Status tagged = TagWithVersion(**registry, copies[i], version, stop); !tagged)
      copied = Fail(std::move(tagged).error());
  }
  if (!copied) {
    log::Warn("cannot promote the release", {{"error", copied.error()}});
    return PromotionJson("CopyFailed", copied.error().message);
  }
  bytes_.Add(static_cast<double>(copied->fetched));
  log::Info("promoted the release", {{"registry", pass.airlock.registry}});
  return PromotionJson(kPromoted, "copied to " + pass.airlock.registry);
}

// Without a resourceVersion, since a copy takes long and nobody else writes this member. It names the uid, attempt and
// rules that it is about, so it counts for nothing if those have changed meanwhile.
Status EvaluatorController::Write(Pass& pass, Json evaluation) {
  if (pass.context.stop().stop_requested()) return Fail(Error::Cancelled("stopping"));
  Json patch = kube::StatusPatch({{"evaluation", pass.written}}, {{"evaluation", evaluation}}, {});
  if (patch.is_null()) return {};
  // Write the whole value, in case the cache was stale.
  patch["evaluation"].update(evaluation, true);
  const auto reply = deps_.api.Patch(api::kReleases, pass.release.meta.key, kube::PatchType::kMerge,
                                     Json{{"status", std::move(patch)}}.dump(), false, pass.context.stop(), "status");
  if (!reply) return Fail(reply.error());
  if (const auto version = kube::ResourceVersionOf(reply->body)) pass.context.Wrote(deps_.stores.releases, *version);
  pass.written = std::move(evaluation);
  return {};
}

}  // namespace rempart::reception
