#include "operator/perimeter/nodes/own_pods_controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "operator/cache/changes.h"
#include "operator/cache/disruptions.h"
#include "operator/perimeter/nodes/own_pods_plan.h"
#include "src/base/log.h"
#include "src/kube/evict.h"
#include "src/kube/list.h"

namespace rempart::perimeter {
namespace {

constexpr char kPrefersRegion[] = "rempart.dev/prefer-region=true";
constexpr char kMoveAnnotation[] = "rempart.dev/move-to-region";
// Collects a burst of changes, and lets the scheduler see a node's new labels.
constexpr Duration kOwnPodsDelay = std::chrono::seconds(1);
constexpr Duration kOwnBudgetRetry = std::chrono::seconds(5);

struct ListedDeployment {
  kube::Meta meta;
  std::string selector;
  OwnDeployment observed;
};

Result<std::vector<ListedDeployment>> ListOwnDeployments(kube::Api& api, const std::string& ns,
                                                         const std::stop_token& stop) {
  std::vector<ListedDeployment> all;
  const auto add = [&](kube::View object) {
    const auto meta = kube::DecodeMeta(object);
    if (!meta || meta->deleting) return;
    ListedDeployment one{.meta = *meta};
    const kube::View spec = object["spec"];
    spec["selector"]["matchLabels"].ForEachMember([&](std::string_view key, kube::View value) {
      one.selector += fmt::format("{}{}={}", one.selector.empty() ? "" : ",", key, value.Str());
    });
    spec["template"]["spec"]["tolerations"].ForEachElement([&](kube::View item) {
      OwnDeployment::Toleration toleration{std::string(item["key"].Str()), std::string(item["effect"].Str()), {}};
      if (item["operator"].Str() != "Exists") toleration.value = std::string(item["value"].Str());
      one.observed.tolerations.push_back(std::move(toleration));
    });
    one.observed.replicas = static_cast<std::size_t>(spec["replicas"].Int(1));
    one.observed.record = object["metadata"]["annotations"][kMoveAnnotation].Str();
    if (!one.selector.empty()) all.push_back(std::move(one));
  };
  const kube::ListCall call{.query = "labelSelector=" + kube::Escape(kPrefersRegion), .ns = ns};
  if (auto listed = kube::ForEachListed(api, api::kDeployments, call, add, stop); !listed) return Fail(listed.error());
  return all;
}

// The pod cache lacks these pods, and a second watch would make the API server filter every pod event again.
Status ListOwnPods(const cache::Services& services, ListedDeployment& deployment, const std::stop_token& stop) {
  const auto add = [&](kube::View object) {
    const auto pod = api::DecodeAnyPod(object);
    if (!pod || pod->ended() || pod->meta.deleting) return;
    deployment.observed.pods.push_back({pod->meta, services.caches.nodes.Get({"", pod->node.get()}), pod->ready});
  };
  const kube::ListCall call{.query = "labelSelector=" + kube::Escape(deployment.selector),
                            .ns = deployment.meta.key.ns};
  return kube::ForEachListed(services.api, api::kPods, call, add, stop);
}

Result<kube::Outcome> EvictOwnPod(const cache::Services& services, const kube::Meta& pod, const std::stop_token& stop) {
  const auto reply = cache::EvictPod(services.caches, services.api, {pod, ""}, services.clock.Now(), stop);
  if (reply && !*reply) return kube::Outcome::Requeue(cache::kFrozenRetry);
  if (!reply && kube::IsBlockedByBudget(reply.error())) return kube::Outcome::Requeue(kOwnBudgetRetry);
  if (!reply && reply.error().kind == ErrorKind::kNotFound) return kube::Outcome::AwaitChange();
  if (!reply) return Fail(reply.error());
  log::Info("own pod evicted, so that it moves into the region", {{"pod", pod.key.ToString()}});
  services.events.Record({{"v1", "Pod", pod.key.ns, pod.key.name, pod.uid},
                          kube::Event::Type::kNormal,
                          "MovingToRegion",
                          "Evict",
                          "evicted, so that its replacement runs on a node of the region",
                          std::nullopt});
  return kube::Outcome::AwaitChange();
}

// Each step changes the Deployment or its status, which enqueues the next.
Result<kube::Outcome> MoveOwnPods(const cache::Services& services, ListedDeployment& deployment,
                                  const std::vector<NodePtr>& inside, const std::stop_token& stop) {
  if (auto listed = ListOwnPods(services, deployment, stop); !listed) return Fail(listed.error());
  const OwnPodsPlan plan = PlanOwnPods(deployment.observed, inside, services.clock.Now());
  if (plan.evict) return EvictOwnPod(services, *plan.evict, stop);
  if (plan.record) {
    Json patch;
    patch["metadata"]["annotations"][kMoveAnnotation] = plan.record->empty() ? Json() : Json(*plan.record);
    const auto reply =
        services.api.Patch(api::kDeployments, deployment.meta.key, kube::PatchType::kMerge, patch.dump(), false, stop);
    if (!reply) return Fail(reply.error());
  }
  return kube::Outcome{plan.requeue_after};
}

}  // namespace

OwnPodsController::OwnPodsController(const cache::Services& services, OperatorIdentity& identity)
    : services_(services), identity_(identity) {
  const kube::Waker waker = services.AddController("own_pods", *this, {.dry_runs = false});
  const auto enqueue = [waker, &caches = services.caches] {
    waker.After(std::max(kOwnPodsDelay, cache::StatusDelay(caches)), {"", "rempart"});
  };
  cache::OnNode(services.caches, [enqueue](const auto&, const auto&) { enqueue(); });
  auto& deployments = services.caches.Children(api::ChildKind::kDeployment);
  deployments.AddListener([this, enqueue](const auto& before, const auto& after) {
    const std::scoped_lock lock(mutex_);
    if (cache::Changed(before, after).meta.key.ns == namespace_) enqueue();
  });
}

Result<kube::Outcome> OwnPodsController::Reconcile(kube::ReconcileContext& context) {
  const cache::Caches& caches = services_.caches;
  std::vector<NodePtr> inside;
  for (const auto& region : caches.RegionsByAge()) {
    if (!region->meta.deleting)
      std::ranges::copy(caches.NodesWithLabel(region->meta.key.name), std::back_inserter(inside));
  }
  if (inside.empty()) return kube::Outcome::AwaitChange();
  const auto identity = identity_.Get(context.stop());
  if (!identity) return Fail(identity.error());
  const std::string& ns = identity->own_namespace;
  {
    const std::scoped_lock lock(mutex_);
    namespace_ = ns;
  }
  const auto is_own = [&](const cache::ChildPtr& one) { return one->meta.key.ns == ns; };
  if (ns.empty() || std::ranges::none_of(caches.Children(api::ChildKind::kDeployment).List(), is_own))
    return kube::Outcome::AwaitChange();

  auto deployments = ListOwnDeployments(services_.api, ns, context.stop());
  if (!deployments) return Fail(deployments.error());
  Result<kube::Outcome> outcome = kube::Outcome::AwaitChange();  // the first error, or the earliest requeue
  for (ListedDeployment& deployment : *deployments) {
    auto moved = MoveOwnPods(services_, deployment, inside, context.stop());
    const auto delay = [](const kube::Outcome& one) { return one.requeue_after.value_or(Duration::max()); };
    if (outcome && (!moved || delay(*moved) < delay(*outcome))) outcome = std::move(moved);
  }
  return outcome;
}

}  // namespace rempart::perimeter
