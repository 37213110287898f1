#include "operator/airlock/followers.h"

#include <algorithm>
#include <set>
#include <utility>

#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/membership.h"
#include "operator/airlock/rollout/version.h"
#include "operator/workload/child.h"

namespace rempart::airlock {
namespace {

bool IsReleaseOf(const api::Release& release, const api::Airlock& airlock, const std::string& channel) {
  return release.airlock == airlock.meta.key.name && release.channel == channel && !release.released_into.empty();
}

// Ranks two releases with the same images: first one that has reached the wave and is not withdrawn, then the newer.
bool IsLikelier(const api::Release& one, const api::Release& other, const std::string& wave) {
  const auto reached = [&](const api::Release& release) {
    const State state = ParseReleaseState(release.state).value_or(State::kPending);
    return state == State::kRolledOut || (!IsWithdrawn(state) && std::ranges::count(release.started_waves, wave) > 0);
  };
  return reached(one) != reached(other) ? reached(one) : CompareVersions(one.version, other.version) > 0;
}

// `workload` is null for a plain one. A TenantWorkload that no chart installed takes only a release's images.
bool MustShowChart(const api::TenantWorkload* workload) {
  return workload == nullptr || workload->labels.contains(std::string(api::kHelmChartLabel));
}

}  // namespace

std::map<std::string, std::vector<Follower>> Followers::Of(const api::Airlock& airlock, WallTime now) {
  ++round_;
  if (const auto seen = memory_.stores.releases.seen(); std::exchange(proven_version_, seen) != seen) proven_.clear();
  std::map<std::string, std::vector<Follower>> channels;
  for (const auto& one : caches_.workloads.List()) {
    if (!one->update || one->update->airlock != airlock.meta.key.name || one->meta.deleting) continue;
    const auto ns = caches_.namespaces.Get({"", one->meta.key.ns});
    const auto wave = ns ? airlock.WaveOf(ns->labels, one->labels) : std::nullopt;
    if (!wave || caches_.RegionNameOf(*one) != airlock.region) continue;
    auto child = caches_.Children(one->kind).Get(one->meta.key);
    if (child && !workload::IsChildOf(*child, *one)) child = nullptr;
    const std::string& channel = one->update->channel;
    channels[channel].push_back(
        Observe(airlock, {one->meta.key, one->meta, channel, *wave, one.get(), std::move(child)}, now));
  }
  const AirlockFinder finder(caches_, memory_.stores);
  for (const auto& one : caches_.Subscribers()) {
    const auto ns = caches_.namespaces.Get({"", one->meta.key.ns});
    const api::Airlock* its = ns && !one->meta.deleting ? finder.Find(*one, *ns) : nullptr;
    if (its == nullptr || its->meta.key != airlock.meta.key) continue;
    const std::string& channel = one->subscription->channel;
    if (const auto wave = airlock.WaveOf(ns->labels, one->subscription->labels))
      channels[channel].push_back(Observe(airlock, {PlainKey(*one), one->meta, channel, *wave, nullptr, one}, now));
  }
  for (auto& [channel, followers] : channels) std::ranges::sort(followers, {}, &Follower::key);
  ForgetOthers(airlock);
  return channels;
}

Follower Followers::Observe(const api::Airlock& airlock, const Source& source, WallTime now) {
  const api::Wave& wave = airlock.waves[source.wave];
  const bool existed = round_ == 1;
  Tracked& tracked = tracked_[source.key];
  if (tracked.uid != source.meta.uid || tracked.channel != source.channel)
    tracked = {.uid = source.meta.uid, .channel = source.channel, .state = FollowerState(existed)};
  if (tracked.wave != wave.name) {
    tracked.wave = wave.name;
    tracked.joined = existed ? std::min(source.meta.created, now) : now;
  }
  tracked.round = round_;

  const bool has_status = source.workload != nullptr && source.child;
  auto given = memory_.stores.releases.Get({"", memory_.assignments.Get(source.key).value_or("")});
  if (given && !IsReleaseOf(*given, airlock, source.channel)) given = nullptr;
  FindRunning(airlock, source, given.get(), tracked);
  Follower follower{
      .key = source.key, .wave = source.wave, .runs = tracked.runs, .given = tracked.given, .joined = tracked.joined};
  std::vector<std::string> used = tracked.digests;
  if (tracked.shows_chart) used.push_back(tracked.chart);
  follower.proven_images =
      std::ranges::all_of(used, [this](const std::string& one) { return !NewestProvenWith(one).empty(); });
  if (follower.proven_images && !used.empty()) {
    const std::string& first = NewestProvenWith(used.front());
    if (std::ranges::all_of(used, [&](const std::string& one) { return NewestProvenWith(one) == first; }))
      follower.same_images_as = first;
  }
  const bool chart_is_new = !tracked.chart.empty() && NewestProvenWith(tracked.chart).empty();
  follower.lacks_chart = chart_is_new && !tracked.shows_chart;
  // After a restart, its status confirms that the operator wrote these images.
  if (!given && has_status && source.workload->release == follower.runs) follower.given = follower.runs;

  const auto owned = source.workload != nullptr ? caches_.PodsOfWorkload(source.key) : caches_.PodsOfOwner(source.key);
  std::vector<FollowerPod> pods;
  pods.reserve(owned.size());
  for (const auto& pod : owned) pods.push_back({pod.get(), !pod->ready && NodeIsLost(*pod)});
  const auto ended = memory_.ended_pods.Take(source.key);
  tracked.state.Observe(
      {source.child.get(), tracked.digests, pods, wave.fail_after, now, ended, chart_is_new && tracked.shows_chart},
      follower);
  if (chart_is_new && tracked.shows_chart)
    tracked.pods_of_chart = tracked.runs;
  else if (follower.updated || tracked.pods_of_chart == tracked.runs)
    tracked.pods_of_chart.clear();
  follower.unproven_pods = FindUnprovenPods(tracked, owned);
  follower.owner_writes = given && given->chart && MustShowChart(source.workload);
  follower.shares_values = follower.owner_writes || tracked.shows_chart;
  if (source.workload == nullptr) {
    follower.owner_writes = follower.owner_writes || source.child->subscription->owner_writes;
    follower.shares_values = follower.shares_values || follower.owner_writes || source.child->subscription->of_helm;
    if (follower.runs != follower.given && memory_.reverted.Get(source.key) == follower.given)
      follower.obstacle = Obstacle::kReverted;
  }
  return follower;
}

// Uses the template's digests, because tenants can write the annotations. Of a chart, there is only the tenant's word.
void Followers::FindRunning(const api::Airlock& airlock, const Source& source, const api::Release* given,
                            Tracked& tracked) const {
  const Stores& stores = memory_.stores;
  const std::string name = given != nullptr ? given->meta.key.name : "";
  const std::uint64_t child_version = source.child ? source.child->meta.resource_version : 0,
                      releases_version = stores.releases.seen();
  if (tracked.given == name && tracked.source_version == source.meta.resource_version &&
      tracked.child_version == child_version && tracked.releases_version == releases_version)
    return;
  tracked.given = name;
  tracked.source_version = source.meta.resource_version;
  tracked.child_version = child_version;
  tracked.releases_version = releases_version;
  tracked.runs.clear();
  tracked.digests.clear();
  tracked.chart.clear();
  tracked.shows_chart = false;
  if (!source.child) return;
  const auto take = [&](const api::Release& release) {
    const auto matches =
        MatchImages(*source.child, source.workload != nullptr ? &*source.workload->update : nullptr, release, stores);
    if (matches.empty() || !std::ranges::all_of(matches, &ImageMatch::Applied)) return false;
    const bool shows_chart =
        source.workload != nullptr
            ? ShowsChart(source.workload->labels, "", release, stores)
            : ShowsChart(source.child->subscription->labels, source.child->subscription->chart_digest, release, stores);
    if (!shows_chart && MustShowChart(source.workload)) return false;
    tracked.chart = release.chart ? ChartKey(*release.chart) : "";
    tracked.shows_chart = release.chart && shows_chart;
    std::set<std::string> digests;
    for (const ImageMatch& match : matches) digests.insert(match.image->digest);
    tracked.runs = release.meta.key.name;
    tracked.digests.assign(digests.begin(), digests.end());
    return true;
  };
  if (given != nullptr && take(*given)) return;
  api::ReleasePtr best;
  for (const std::string& digest : source.child->image_digests)
    for (const api::ReleasePtr& release : stores.ReleasedWith(digest))
      if (IsReleaseOf(*release, airlock, source.channel) && (!best || IsLikelier(*release, *best, tracked.wave)) &&
          take(*release))
        best = release;
}

std::map<std::string, std::string> Followers::FindUnprovenPods(const Tracked& tracked,
                                                               const std::vector<cache::PodPtr>& pods) {
  std::map<std::string, std::string> found;
  std::set<std::string_view> seen;
  for (const cache::PodPtr& pod : pods) {
    if (pod->ended()) continue;
    if (!tracked.pods_of_chart.empty() && (!pod->ready || !found.contains(tracked.pods_of_chart)))
      found[tracked.pods_of_chart] = pod->meta.key.name;
    for (const std::string& digest : pod->image_digests.get()) {
      if (!seen.insert(digest).second || !NewestProvenWith(digest).empty()) continue;
      // Two releases may share an image. If the template has it, the pod is one of the template's release.
      if (std::ranges::binary_search(tracked.digests, digest)) {
        found.try_emplace(tracked.runs, pod->meta.key.name);
        continue;
      }
      for (const api::ReleasePtr& release : memory_.stores.ReleasedWith(digest))
        if (release->channel == tracked.channel) found.try_emplace(release->meta.key.name, pod->meta.key.name);
    }
  }
  return found;
}

bool Followers::NodeIsLost(const api::Pod& pod) const {
  if (pod.node.empty()) return false;
  const auto node = caches_.nodes.Get({"", pod.node});
  return !node || node->HasTaint("node.kubernetes.io/not-ready") || node->HasTaint("node.kubernetes.io/unreachable") ||
         (!pod.region.empty() && pod.region != node->region_label);
}

const std::string& Followers::NewestProvenWith(const std::string& digest) {
  const auto [it, added] = proven_.try_emplace(digest);
  if (!added) return it->second;
  api::ReleasePtr newest;
  for (const api::ReleasePtr& one : memory_.stores.ReleasedWith(digest))
    if (IsProven(*one) && (!newest || CompareVersions(one->version, newest->version) > 0)) newest = one;
  if (newest) it->second = newest->meta.key.name;
  return it->second;
}

void Followers::ForgetOthers(const api::Airlock& airlock) {
  std::erase_if(tracked_, [&](const auto& one) {
    if (one.second.round == round_) return false;
    // Another airlock may have planned it by now.
    const auto workload = caches_.workloads.Get(one.first);
    const auto release = memory_.stores.releases.Get({"", memory_.assignments.Get(one.first).value_or("")});
    const std::string& planner = release                        ? release->airlock
                                 : workload && workload->update ? workload->update->airlock
                                                                : airlock.meta.key.name;
    if (planner == airlock.meta.key.name) memory_.assignments.Forget(one.first);
    return true;
  });
}

void ForgetDeletedFollowers(cache::Caches& caches, Memory& memory) {
  for (auto& children : caches.children) {
    children->AddListener([&memory](const auto& before, const auto& after) {
      if (before && before->subscription && (!after || before->meta.uid != after->meta.uid))
        memory.assignments.Forget(PlainKey(*before));
    });
  }
}

void RecordEndedPods(cache::Caches& caches, Memory& memory) {
  caches.pods.AddListener([&caches, &memory](const auto& before, const auto& after) {
    if (!after || (after->failure.empty() && after->phase != api::Pod::Phase::kSucceeded)) return;
    // The kubelet may report the reason in a later update than the phase.
    if (before && before->meta.uid == after->meta.uid && before->phase == after->phase &&
        before->failure.empty() == after->failure.empty())
      return;
    const kube::ObjectKey own{after->meta.key.ns, after->workload}, plain{after->meta.key.ns, after->owner};
    if (const auto workload = caches.workloads.Get(own); workload && workload->update)
      memory.ended_pods.Add(own, after);
    if (!after->owner.empty() && FindPlain(caches, plain)) memory.ended_pods.Add(plain, after);
  });
  caches.workloads.AddListener([&memory](const auto& before, const auto& after) {
    if (before && (!after || !after->update)) memory.ended_pods.Take(before->meta.key);
  });
  for (auto& children : caches.children) {
    children->AddListener([&memory](const auto& before, const auto& after) {
      if (before && before->subscription && (!after || !after->subscription)) memory.ended_pods.Take(PlainKey(*before));
    });
  }
}

}  // namespace rempart::airlock
