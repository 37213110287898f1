#include "operator/keys/auth/cluster_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "operator/api/names.h"
#include "src/base/log.h"

namespace rempart::keys {

namespace {

// The server ends such a watch after 10 to 20 s (kube::ReflectorOptions spreads it), well within the patience.
constexpr std::chrono::seconds kShortWatch{10};
constexpr std::chrono::seconds kShortSilence{22};
// That all is well is looked at anew after this, and not for each of thousands of requests a second.
constexpr std::chrono::milliseconds kGlance{200};

}  // namespace

ClusterFacts::ClusterFacts(std::string own_region, Clock& clock)
    : pods("pods", DecodePod),
      nodes("nodes", DecodeNode),
      namespaces("namespaces", DecodeNamespace),
      regions("sovereignregions", DecodeRegion),
      keys("tenantkeys", api::DecodeTenantKey),
      workloads("tenantworkloads", DecodeWorkload),
      replica_sets("replicasets", DecodeController),
      deployments("deployments", DecodeController),
      stateful_sets("statefulsets", DecodeController),
      daemon_sets("daemonsets", DecodeController),
      jobs("jobs", DecodeController),
      cron_jobs("cronjobs", DecodeController),
      own_region_(std::move(own_region)),
      clock_(clock) {
  keys_by_namespace_ = keys.AddIndex(
      [](const api::TenantKey& key, const std::function<void(std::string_view)>& emit) { emit(key.meta.key.ns); });
  pods.AddListener([this](const PodPtr&, const PodPtr&) {
    if (awaiting_ == 0) return;
    const std::scoped_lock lock(pods_mutex_);
    pods_changed_.notify_all();
  });
}

std::vector<ClusterFacts::Watched> ClusterFacts::All() {
  return {{api::kPods, &pods, true},
          {api::kNodes, &nodes, true},
          {api::kNamespaces, &namespaces, true},
          {api::kTenantKeys, &keys, true},
          {api::kRegions, &regions, false},
          {api::kWorkloads, &workloads, false},
          {api::kReplicaSets, &replica_sets, false},
          {api::kDeployments, &deployments, false},
          {api::kStatefulSets, &stateful_sets, false},
          {api::kDaemonSets, &daemon_sets, false},
          {api::kJobs, &jobs, false},
          {api::kCronJobs, &cron_jobs, false}};
}

void ClusterFacts::Watch(kube::Api& api, Random& random, Metrics& metrics, std::stop_token stop) {
  std::vector<std::jthread> threads;
  for (const Watched& watched : All()) {
    kube::ReflectorOptions options;
    options.on_missing = [](const kube::Resource& resource) {
      log::Error("the API server does not serve a resource that is needed; trying again every 5 s",
                 {{"resource", fmt::format("{}.{}", resource.plural, resource.group)}});
    };
    options.on_restored = [this] { restored_ = true; };
    auto heard = std::make_shared<HeardApi>(api, clock_);
    watched.store->Subscribe([heard](std::uint64_t seen) { heard->Taken(seen); });
    if (watched.decides) {
      options.watch_timeout = kShortWatch;
      options.idle_timeout = kShortSilence;
    }
    {
      const std::scoped_lock lock(ears_mutex_);
      ears_.push_back({std::string(watched.resource.plural), watched.store, watched.decides ? heard : nullptr});
    }
    auto reflector =
        std::make_shared<kube::Reflector>(*heard, clock_, random, metrics, watched.resource, *watched.store, options);
    threads.emplace_back([heard, reflector, stop] { reflector->Run(stop); });
  }
}

bool ClusterFacts::AwaitSynced(std::stop_token stop) {
  return std::ranges::all_of(All(), [&](const Watched& watched) { return watched.store->AwaitSynced(stop); });
}

Status ClusterFacts::Current() const {
  const MonoTime now = clock_.Mono();
  if (now.time_since_epoch().count() < current_until_) return {};
  const std::scoped_lock lock(ears_mutex_);
  if (ears_.empty()) return Fail(Error::Transient("nothing of the cluster is known yet"));
  for (const Ear& ear : ears_) {
    if (!ear.store->synced())
      return Fail(Error::Transient("the cluster is not known yet: waiting for a first full state of " + ear.what));
    if (!ear.api || now - ear.api->heard() <= kPatience) continue;
    return Fail(Error::Transient(
        fmt::format("the API server was not heard for more than {} ({}): who may use a key is not known",
                    FormatDuration(kPatience), ear.what)));
  }
  current_until_ = (now + kGlance).time_since_epoch().count();
  return {};
}

const kube::Store<Controller>* ClusterFacts::StoreOf(OwnerKind kind) const {
  switch (kind) {
    case OwnerKind::kReplicaSet:
      return &replica_sets;
    case OwnerKind::kDeployment:
      return &deployments;
    case OwnerKind::kStatefulSet:
      return &stateful_sets;
    case OwnerKind::kDaemonSet:
      return &daemon_sets;
    case OwnerKind::kJob:
      return &jobs;
    case OwnerKind::kCronJob:
      return &cron_jobs;
    case OwnerKind::kWorkload:
      return &workloads;
    case OwnerKind::kNone:
    case OwnerKind::kOther:
      break;
  }
  return nullptr;
}

std::string ClusterFacts::WorkloadOfPod(const Pod& pod) const {
  return WorkloadOf(pod, [this](OwnerKind kind, const kube::ObjectKey& key) {
    const auto* store = StoreOf(kind);
    return store == nullptr ? nullptr : store->Get(key);
  });
}

Sight ClusterFacts::Look(const Session& session, const std::string& key) const {
  Sight sight;
  sight.pod = pods.Get({session.ns, session.pod});
  if (sight.pod && !sight.pod->node.empty()) sight.node = nodes.Get({"", sight.pod->node});
  if (!key.empty()) sight.key = keys.Get({session.ns, key});
  sight.namespace_region = NamespaceRegion(session.ns);
  if (sight.pod && sight.key && !sight.key->AllowsAccount(sight.pod->service_account))
    sight.workload = WorkloadOfPod(*sight.pod);
  if (const RegionPtr region = OwnRegion()) sight.language = region->language;
  return sight;
}

std::vector<api::TenantKeyPtr> ClusterFacts::KeysOf(const std::string& ns) const {
  return keys.ByIndex(keys_by_namespace_, ns);
}

std::string ClusterFacts::NamespaceRegion(const std::string& ns) const {
  const auto found = namespaces.Get({"", ns});
  return found ? found->region : std::string();
}

PodPtr ClusterFacts::AwaitPod(const kube::ObjectKey& pod, const std::string& uid, MonoTime deadline,
                              std::stop_token stop) {
  const auto complete = [&](const PodPtr& found) {
    return found && found->meta.uid == uid && !found->node.empty() && !found->addresses.empty();
  };
  PodPtr found = pods.Get(pod);
  if (complete(found)) return found;
  ++awaiting_;
  {
    std::stop_callback wake(stop, [this] {
      const std::scoped_lock lock(pods_mutex_);
      pods_changed_.notify_all();
    });
    std::unique_lock lock(pods_mutex_);
    while (!complete(found = pods.Get(pod)) && clock_.Mono() < deadline && !stop.stop_requested())
      clock_.WaitUntil(pods_changed_, lock, deadline);
  }
  --awaiting_;
  return found && found->meta.uid == uid ? found : nullptr;
}

}  // namespace rempart::keys
