#include "operator/airlock/reception/receiver_controller.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/cache/changes.h"
#include "src/base/log.h"

namespace rempart::reception {
namespace {

constexpr std::size_t kMaxProblems = 20;  // the CRD's limit
constexpr Duration kRetryAfterOutage = std::chrono::minutes(1);

}  // namespace

ReceiverController::ReceiverController(const ReceptionDeps& deps)
    : deps_(deps),
      bytes_(deps.metrics.GetCounter("rempart_airlock_received_bytes_total", "Bytes of blobs copied into quarantine.")),
      releases_(
          deps.metrics.GetCounter("rempart_airlock_received_releases_total", "Releases that the receiver created.")) {
  deps.watches.Add(api::kAirlocks, deps.stores.airlocks);
  deps.watches.Add(api::kReleases, deps.stores.releases);
  // A key's namespace is the airlock, and its name the channel.
  const kube::Waker poll =
      deps.runner.AddController({"receiver", [this](auto& context) { return Reconcile(context); }});
  deps.stores.airlocks.AddListener([poll](const auto& before, const auto& after) {
    if (!after || (before && before->meta.uid == after->meta.uid && before->meta.generation == after->meta.generation))
      return;
    for (const auto& [channel, report] : after->reports) poll.Now({after->meta.key.name, channel});
    if (!after->reception) return;
    for (const api::SourceChannel& channel : after->channels) poll.Now({after->meta.key.name, channel.name});
  });
  deps.stores.releases.AddListener([poll](const auto& before, const auto& after) {
    if (before && after) return;
    const api::Release& release = cache::Changed(before, after);
    // A new Release was usually created by the receiver, and then nothing is missing yet.
    poll.After(std::chrono::seconds(before ? 1 : 15), {release.airlock, release.channel});
  });
}

Result<kube::Outcome> ReceiverController::Reconcile(kube::ReconcileContext& context) {
  const kube::ObjectKey& key = context.key();
  const auto airlock = deps_.stores.airlocks.Get({"", key.ns});
  if (!airlock || !airlock->Usable()) return kube::Outcome::AwaitChange();
  const api::Reception reception = airlock->reception.value_or(api::Reception());
  const api::SourceChannel* channel = airlock->FindChannel(key.name);
  if (!reception.source || channel == nullptr) {
    const Status removed = airlock->reports.contains(key.name) ? Report(key, nullptr, context.stop()) : Status();
    return removed ? Result<kube::Outcome>(kube::Outcome::AwaitChange()) : Fail(removed.error());
  }
  const auto slot = deps_.slots.TryTake(airlock->meta.key.name);
  if (!slot) return kube::Outcome::Requeue(std::chrono::milliseconds(250));
  const auto source = deps_.registries.Get(*reception.source), quarantine = deps_.registries.Get(reception.quarantine);
  ChannelOutcome outcome;
  if (source && quarantine) {
    const ChannelState state = StateOfChannel(*airlock, key.name, deps_.stores.ReleasesOf(key.ns));
    outcome = Receiver{*airlock, *channel, state, **source, **quarantine, deps_.api, context.stop()}.Poll();
  } else {
    outcome.problems.push_back({"", "Invalid", (source ? quarantine : source).error().message});
  }
  if (context.stop().stop_requested()) return Fail(Error::Cancelled("stopping"));
  bytes_.Add(static_cast<double>(outcome.fetched));
  releases_.Add(static_cast<double>(outcome.created.size()));
  for (const std::string& name : outcome.created) log::Info("received a release", {{"release", name}});

  // These first: they stop a promotion, so the limit must not cut them off.
  std::ranges::stable_partition(outcome.problems, &api::ReceptionProblem::BlocksPromotion);
  outcome.problems.resize(std::min(outcome.problems.size(), kMaxProblems));
  Json report = {{"checked", FormatTime(deps_.clock.Now())}, {"problems", Json::array()}};
  Duration next = reception.every;
  for (const api::ReceptionProblem& problem : outcome.problems) {
    report["problems"].push_back(
        {{"version", problem.version}, {"reason", problem.reason}, {"message", problem.message}});
    log::Warn("cannot receive a release",
              {{"version", problem.version}, {"reason", problem.reason}, {"error", problem.message}});
    if (problem.reason == "Unavailable") next = std::min(next, kRetryAfterOutage);
  }
  // Not returned as an error: the runner's back-off would poll the supplier far more often than spec.source.every.
  if (const Status reported = Report(key, report, context.stop()); !reported)
    log::Error("cannot write the airlock's status.reception", {{"error", reported.error()}});
  return kube::Outcome::Requeue(std::max(next, outcome.retry_after));
}

// A merge patch of one channel needs no resourceVersion: nobody else writes that member.
Status ReceiverController::Report(const kube::ObjectKey& channel, const Json& report, const std::stop_token& stop) {
  const Json patch = {{"status", {{"reception", {{channel.name, report}}}}}};
  auto reply =
      deps_.api.Patch(api::kAirlocks, {"", channel.ns}, kube::PatchType::kMerge, patch.dump(), false, stop, "status");
  return reply || reply.error().kind == ErrorKind::kNotFound ? Status() : Fail(std::move(reply).error());
}

}  // namespace rempart::reception
