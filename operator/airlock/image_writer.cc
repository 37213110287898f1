#include "operator/airlock/image_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/airlock/release/admission.h"
#include "operator/airlock/rollout/version.h"
#include "operator/api/image_volumes.h"
#include "operator/cache/disruptions.h"
#include "src/kube/apply.h"

namespace rempart::airlock {
namespace {

// Each write restarts pods. A GitOps tool reverts within its interval; a `helm upgrade` now and then is corrected.
constexpr int kMaxImageWrites = 3;
constexpr Duration kImageHeld = std::chrono::hours(24);

kube::ObjectRef RefOf(const api::Child& child) {
  const kube::Resource& resource = api::ResourceOf(child.kind);
  return {resource.ApiVersion(), std::string(resource.kind), child.meta.key.ns, child.meta.key.name, child.meta.uid};
}

}  // namespace

Json ImagePatch(const api::Child& child, const std::vector<ImageMatch>& matches, const std::string& registry) {
  Json patch;
  const auto add = [&](const char* op, const std::string& path, const std::string& value) {
    patch.push_back({{"op", op}, {"path", path}, {"value", value}});
  };
  for (const ImageMatch& match : matches) {
    if (match.Applied()) continue;
    const std::string& before = match.container->image;
    const std::size_t name = api::ImageName(before).size(), digest = before.find('@');
    const std::string tag = digest == before.npos ? "" : before.substr(name, digest - name);
    const std::string path =
        fmt::format("{}/spec/template/spec/{}", child.kind == api::ChildKind::kCronJob ? "/spec/jobTemplate" : "",
                    api::PathOfReference(*match.container));
    add("test", path, before);
    add("replace", path, fmt::format("{}/{}{}@{}", registry, match.image->repository, tag, match.image->digest));
  }
  if (!patch.is_null()) add("test", "/metadata/uid", child.meta.uid);
  return patch;
}

Result<kube::Outcome> ImageWriter::Reconcile(kube::ReconcileContext& context) {
  const kube::ObjectKey& key = context.key();
  const auto child = FindChild(services_.caches, key);
  const auto ns = services_.caches.namespaces.Get({"", key.ns});
  std::unique_lock lock(mutex_);
  if (!child || !child->subscription || child->meta.deleting || !ns) {
    attempts_.erase(key);
    memory_.reverted.Forget(key);
    lock.unlock();
    return child && !child->meta.deleting ? RepairMember(*child, context) : kube::Outcome::AwaitChange();
  }
  Attempts& attempts = attempts_[key];
  lock.unlock();

  const api::Subscription& wish = *child->subscription;
  const AirlockFinder finder(services_.caches, memory_.stores);
  const api::Airlock* airlock = finder.Find(*child, *ns);
  if (airlock == nullptr || !airlock->WaveOf(ns->labels, wish.labels)) {
    if (child->helm && memory_.assignments.Get(key)) return RepairMember(*child, context);
    Warn(*child, "NotFollowing",
         airlock != nullptr
             ? fmt::format("no wave of Airlock {} selects this workload and its namespace", airlock->meta.key.name)
             : fmt::format("no Airlock of this namespace's region has a release of channel {} with the repository of "
                           "one of its containers",
                           wish.channel),
         attempts);
    return kube::Outcome::AwaitChange();
  }
  const auto release = memory_.stores.releases.Get({"", memory_.assignments.Get(key).value_or("")});
  if (!release || release->released_into.empty() || release->airlock != airlock->meta.key.name ||
      release->channel != wish.channel || !airlock->Usable())
    return kube::Outcome::AwaitChange();
  if (cache::IsFrozen(services_.caches, airlock->region, services_.clock.Now()))
    return kube::Outcome::Requeue(cache::kFrozenRetry);
  if (attempts.uid != child->meta.uid || attempts.release != release->meta.key.name) {
    attempts = {.uid = child->meta.uid, .release = release->meta.key.name};
    memory_.reverted.Forget(key);
  }
  const Json patch = ImagePatch(*child, MatchImages(*child, nullptr, *release, memory_.stores), airlock->registry);
  Status done;
  if (patch.is_null()) {
    memory_.reverted.Forget(key);
    done = EvictStuckPods(*child, *release, context);
  } else if (!wish.owner_writes && !release->chart && !memory_.reverted.Get(key)) {  // new images need their chart
    done = Write(*child, *release, patch, attempts, context);
  }
  if (!done) return Fail(std::move(done).error());
  return kube::Outcome::AwaitChange();
}

// For a workload that follows only through its Helm release. The operator never writes its images.
Result<kube::Outcome> ImageWriter::RepairMember(const api::Child& child, kube::ReconcileContext& context) {
  const auto release = memory_.stores.releases.Get({"", memory_.repairs.Get(context.key()).value_or("")});
  if (!release) return kube::Outcome::AwaitChange();
  if (cache::IsFrozen(services_.caches, release->released_into, services_.clock.Now()))
    return kube::Outcome::Requeue(cache::kFrozenRetry);
  if (auto done = EvictStuckPods(child, *release, context); !done) return Fail(std::move(done).error());
  return kube::Outcome::AwaitChange();
}

Status ImageWriter::Write(const api::Child& child, const api::Release& release, const Json& patch, Attempts& attempts,
                          kube::ReconcileContext& context) {
  const std::string& name = release.meta.key.name;
  const MonoTime now = services_.clock.Mono();
  if (now - attempts.last_write > kImageHeld) attempts.writes = 0;
  if (attempts.writes >= kMaxImageWrites) {
    memory_.reverted.Set(context.key(), name);
    enqueue_airlock_(release.airlock);
    Warn(child, "ImageReverted",
         fmt::format("the images of {} were reverted {} times and are not written again: take them from ConfigMap {} "
                     "(Flux Kustomization: {}), or have the GitOps tool ignore them",
                     name, attempts.writes, api::kImagesConfigMap, api::kVariablesConfigMap),
         attempts);
    return {};
  }
  auto reply = services_.api.Patch(api::ResourceOf(child.kind), child.meta.key, kube::PatchType::kJson, patch.dump(),
                                   false, context.stop());
  if (!reply) {
    Error error = std::move(reply).error();
    // The wave has just started, and the API server's copy of the parameters is a moment behind.
    if (error.message.contains("RP-303") || error.message.contains("RP-304")) error.kind = ErrorKind::kTransient;
    if (error.kind == ErrorKind::kDenied) Warn(child, "ImageDenied", error.message, attempts);
    return Fail(std::move(error));
  }
  ++attempts.writes;
  attempts.last_write = now;
  if (const auto version = kube::ResourceVersionOf(reply->body))
    context.Wrote(services_.caches.Children(child.kind), *version);
  services_.events.Record({RefOf(child), kube::Event::Type::kNormal, "ImageUpdated", "Update",
                           "updated to the images of Release " + name, std::nullopt});
  return {};
}

// A StatefulSet does not replace an unready pod even after its template was rolled back (kubernetes/kubernetes#67250).
Status ImageWriter::EvictStuckPods(const api::Child& child, const api::Release& release,
                                   kube::ReconcileContext& context) {
  if (child.revision.empty() || child.observed_generation < child.meta.generation) return {};
  const auto replaced = [&](const std::string& digest) {
    return !std::ranges::binary_search(child.image_digests, digest) &&
           std::ranges::any_of(memory_.stores.ReleasedWith(digest), [&](const api::ReleasePtr& other) {
             return !IsProven(*other) || CompareVersions(other->version, release.version) > 0;
           });
  };
  const bool leaves_bad_pods = memory_.repairs.Get(context.key()) == release.meta.key.name;
  const auto pods = services_.caches.PodsOfOwner(context.key());
  const auto is_stuck = [&](const cache::PodPtr& pod) {
    return !pod->meta.deleting && pod->revision != child.revision &&
           ((leaves_bad_pods && !pod->ready) || std::ranges::any_of(pod->unready_digests, replaced));
  };
  for (const auto& pod : pods) {
    if (!is_stuck(pod)) continue;
    auto reply = cache::ReplaceBrokenPod(services_.caches, services_.api, *pod, release.released_into,
                                         services_.clock.Now(), context.stop());
    if (!reply && reply.error().kind != ErrorKind::kNotFound) return Fail(std::move(reply).error());
  }
  return {};
}

void ImageWriter::Warn(const api::Child& child, const std::string& reason, std::string note, Attempts& attempts) {
  if (std::exchange(attempts.warning, note) != note)
    services_.events.Record(
        {RefOf(child), kube::Event::Type::kWarning, reason, "Update", std::move(note), std::nullopt});
}

}  // namespace rempart::airlock
