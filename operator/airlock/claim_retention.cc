#include "operator/airlock/claim_retention.h"

#include <algorithm>
#include <string>
#include <utility>

#include "operator/api/names.h"

namespace rempart::airlock {
namespace {

// A TenantWorkload's annotations are not cached, but charts label it with the Helm release's name.
std::string HelmReleaseOf(const cache::WorkloadPtr& workload) {
  if (!workload || !workload->update) return {};
  const auto label = workload->labels.find("app.kubernetes.io/instance");
  return label == workload->labels.end() ? "" : label->second;
}

bool NeedsAnnotation(const api::Child& child) {
  return child.deletes_claims && child.helm && !child.helm->has_policy && !child.meta.deleting;
}

}  // namespace

ClaimRetention::ClaimRetention(const cache::Services& services, HelmStores& helm) : services_(services), helm_(helm) {
  const kube::Waker enqueue = services.AddController("claim_retention", *this, {.many_keys = true});
  // Helm 3 removes the annotation when a rollback adopts a claim again.
  helm.claims.AddListener([enqueue](const auto& /*before*/, const auto& after) {
    if (after && !after->has_policy) enqueue.Now(after->release);
  });
  for (auto& children : services.caches.children) {
    children->AddListener([enqueue](const auto& before, const auto& after) {
      if (!after || !after->helm || after->helm->release.empty()) return;
      const bool begins_to_follow = after->subscription && !(before && before->subscription && before->helm &&
                                                             before->helm->release == after->helm->release);
      if (begins_to_follow || NeedsAnnotation(*after)) enqueue.Now({after->meta.key.ns, after->helm->release});
    });
  }
  services.caches.workloads.AddListener([enqueue](const auto& before, const auto& after) {
    if (const std::string name = HelmReleaseOf(after); !name.empty() && name != HelmReleaseOf(before))
      enqueue.Now({after->meta.key.ns, name});
  });
}

bool ClaimRetention::FollowsChannel(const kube::ObjectKey& release) const {
  const cache::Caches& caches = services_.caches;
  return std::ranges::any_of(
             caches.HelmChildren(release.ns),
             [&](const cache::ChildPtr& one) { return one->subscription && one->helm->release == release.name; }) ||
         std::ranges::any_of(caches.workloads.List(), [&](const cache::WorkloadPtr& one) {
           return one->meta.key.ns == release.ns && HelmReleaseOf(one) == release.name;
         });
}

Result<kube::Outcome> ClaimRetention::Reconcile(kube::ReconcileContext& context) const {
  const kube::ObjectKey& release = context.key();
  if (!FollowsChannel(release)) return kube::Outcome::AwaitChange();
  Status done;  // the first error; it does not block the other objects
  const auto keep = [&](const kube::Resource& resource, const kube::Meta& meta) {
    auto reply =
        services_.api.Patch(resource, meta.key, kube::PatchType::kMerge, api::KeepPatch(meta), false, context.stop());
    if (reply) {
      services_.events.Record(
          {{resource.ApiVersion(), std::string(resource.kind), meta.key.ns, meta.key.name, meta.uid},
           kube::Event::Type::kNormal,
           "Retained",
           "Update",
           "no upgrade or rollback of the Helm release " + release.name +
               " deletes this object; to opt out, set helm.sh/resource-policy to delete",
           std::nullopt});
    } else if (done && reply.error().kind != ErrorKind::kNotFound) {
      done = Fail(std::move(reply).error());
    }
  };
  for (const auto& claim : helm_.ClaimsOf(release))
    if (!claim->has_policy) keep(api::kClaims, claim->meta);
  for (const cache::ChildPtr& child : services_.caches.HelmChildren(release.ns))
    if (NeedsAnnotation(*child) && child->helm->release == release.name)
      keep(api::ResourceOf(child->kind), child->meta);
  if (!done) return Fail(std::move(done).error());
  return kube::Outcome::AwaitChange();
}

}  // namespace rempart::airlock
