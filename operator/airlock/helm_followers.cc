// The part of Followers that turns a Helm release into followers.
#include <algorithm>
#include <ranges>
#include <utility>

#include "operator/airlock/followers.h"
#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/membership.h"

namespace rempart::airlock {

// All workloads of a Helm release are in the wave of its anchor, since one upgrade changes them all.
void Followers::AddInstallation(const api::Airlock& airlock, const HelmInstallation& helm, std::size_t wave,
                                WallTime now, std::vector<Follower>& followers) {
  const cache::ChildPtr& first = helm.workloads().front();
  const std::string& channel = first->subscription->channel;
  const Duration fail_after = airlock.waves[wave].fail_after;
  TrackedInstallation& tracked = installations_[helm.key()];
  tracked.round = round_;
  tracked.kept_until = now + WatchTime(fail_after);
  const auto given = memory_.stores.releases.Get({"", memory_.assignments.Get(PlainKey(*first)).value_or("")});
  InstallProgress progress = given && given->chart ? helm.ProgressOf(*given) : InstallProgress();
  if (std::exchange(tracked.idle_task, progress.idle_task) != progress.idle_task) tracked.idle_since = now;

  const auto observe = [&](const cache::ChildPtr& child, const Follower* anchor, bool is_upgrading) {
    return Observe(airlock,
                   {PlainKey(*child), child->meta, channel, wave, nullptr, child, &helm, anchor, progress.is_running,
                    is_upgrading && tracked.was_ready},
                   now);
  };
  Follower anchor = observe(first, nullptr, true);
  // A workload that appears later comes from the tenant's own change of values.
  const bool is_upgrading =
      progress.is_running || anchor.runs != anchor.given || now < tracked_.at(anchor.key).runs_since + fail_after;
  const auto runs = memory_.stores.releases.Get({"", anchor.runs});
  bool all_ready = anchor.ready;
  for (const cache::ChildPtr& child : helm.workloads() | std::views::drop(1)) {
    const auto seen = tracked_.find(PlainKey(*child));
    if (seen != tracked_.end() && seen->second.round == round_) continue;
    // A workload without any of the channel's images changes only with the chart.
    if (!helm.HasChannelImage(*child) && (!runs || !runs->chart)) continue;
    all_ready = followers.emplace_back(observe(child, &anchor, is_upgrading)).ready && all_ready;
  }
  if (runs && IsProven(*runs) && (all_ready || !given || given == runs)) tracked.was_ready = all_ready;
  if (runs && !IsProven(*runs) && !is_upgrading) tracked.was_ready = false;

  anchor.installation.failure = std::move(progress.failure);
  if (given && !progress.idle_task.empty() && !anchor.installation.failure)
    anchor.installation.failure = {given->meta.key.name, InstallFailure::Cause::kJob, progress.idle_task,
                                   progress.idle_task_created, tracked.idle_since + fail_after};
  if (!anchor.installation.failure && !progress.is_running)
    anchor.installation.failure = FindIncompleteUpgrade(helm, anchor, fail_after);
  anchor.data = helm.FindNewestData();
  followers.push_back(std::move(anchor));
}

// Helm goes on after the API server has rejected one object, and nothing else tells of a plain `helm upgrade` that
// failed.
std::optional<InstallFailure> Followers::FindIncompleteUpgrade(const HelmInstallation& helm, const Follower& anchor,
                                                               Duration fail_after) const {
  std::vector<std::pair<std::string, const Tracked*>> managed;
  for (const cache::ChildPtr& child : helm.workloads())
    if (const auto it = tracked_.find(PlainKey(*child));
        it != tracked_.end() && !child->helm->release.empty() && !child->helm->is_kept)
      managed.emplace_back(it->first.name, &it->second);
  const auto upgraded = std::ranges::find_if(managed, [&](const auto& one) {
    return one.second->shows_chart && one.second->runs == anchor.given && !one.second->came_from.empty();
  });
  if (upgraded == managed.end()) return std::nullopt;
  for (const auto& [name, tracked] : managed)
    if (tracked->last_release == upgraded->second->came_from && !tracked->images.empty())
      return InstallFailure{.release = anchor.given,
                            .cause = InstallFailure::Cause::kIncomplete,
                            .object = name,
                            .counts_from = upgraded->second->runs_since + fail_after};
  return std::nullopt;
}

// A first install can fail before it has a workload that follows the channel. The Helm release then stands for them.
void Followers::AddFailedInstalls(const api::Airlock& airlock, Channels& channels) {
  const Stores& stores = memory_.stores;
  const auto add = [&](const std::string& ns_name, const api::HelmInstall& install) {
    const auto known = installations_.find({ns_name, install.name});
    if (install.phase != api::HelmInstall::Phase::kFailed ||
        (known != installations_.end() && known->second.round == round_))
      return;
    const auto ns = caches_.namespaces.Get({"", ns_name});
    const auto wave = ns ? airlock.WaveOf(ns->labels, {}) : std::nullopt;
    if (!wave || !RegionNamespaces(caches_, airlock.region).Contains(*ns)) return;
    for (const api::ReleasePtr& release : install.release.empty()
                                              ? stores.ReleasedWith(ChartKey(install.chart_digest))
                                              : std::vector{stores.releases.Get({"", install.release})}) {
      if (!release || release->airlock != airlock.meta.key.name || release->state != ToString(State::kRollingOut) ||
          !IsInstallOf(install, *release) || std::ranges::count(release->started_waves, airlock.waves[*wave].name) == 0)
        continue;
      const kube::ObjectKey key{ns_name, "helm/" + install.name};
      if (std::exchange(tracked_[key].round, round_) == round_) return;
      channels[release->channel].push_back(
          {.key = key,
           .wave = *wave,
           .shares_values = true,
           .owner_writes = true,
           .installation = {.failure = InstallFailure{.release = release->meta.key.name,
                                                      .began = install.began.value_or(WallTime::max())}}});
    }
  };
  for (const auto& map : stores.config_maps.List())
    for (const api::HelmInstall& install : map->installs) add(map->meta.key.ns, install);
  for (const auto& flux : memory_.helm.flux_releases.List()) add(flux->meta.key.ns, flux->install);
}

}  // namespace rempart::airlock
