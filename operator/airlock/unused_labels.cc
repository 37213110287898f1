#include "operator/airlock/unused_labels.h"

#include "operator/airlock/release/membership.h"

namespace rempart::airlock {
namespace {

const char* WhyUnused(api::UnusedLabel label) {
  switch (label) {
    case api::UnusedLabel::kOnJob:
      return "rempart.dev/channel has no effect on a Job, whose template cannot change: take its image from ConfigMap "
             "rempart-images";
    case api::UnusedLabel::kOnTemplate:
      return "rempart.dev/channel has no effect on a pod template: put it on the Deployment, StatefulSet, DaemonSet or "
             "CronJob itself";
    case api::UnusedLabel::kWithoutChannel:
      return "rempart.dev/airlock and rempart.dev/image-writer have no effect without the label rempart.dev/channel";
    case api::UnusedLabel::kUnknownWriter:
      return "rempart.dev/image-writer has no effect with this value, so the operator writes the images: set it to "
             "owner";
    case api::UnusedLabel::kNone:
      break;
  }
  return "";
}

void RecordUnused(kube::EventRecorder& events, const kube::Resource& resource, const kube::Meta& meta,
                  const char* why) {
  events.Record({{resource.ApiVersion(), std::string(resource.kind), meta.key.ns, meta.key.name, meta.uid},
                 kube::Event::Type::kWarning,
                 "LabelHasNoEffect",
                 "Update",
                 why,
                 std::nullopt});
}

bool HasUnusedChannel(const cache::WorkloadPtr& workload) {
  return workload && !workload->update && workload->labels.contains(std::string(api::kChannelLabel));
}

}  // namespace

UnusedLabels::UnusedLabels(const cache::Services& services) : services_(services) {
  const kube::Waker enqueue = services.AddController("unused_labels", *this, {.many_keys = true});
  for (auto& children : services.caches.children) {
    children->AddListener([enqueue](const auto& before, const auto& after) {
      if (after && after->unused_label != api::UnusedLabel::kNone &&
          (!before || before->unused_label != after->unused_label))
        enqueue.Now(PlainKey(*after));
    });
  }
  services.caches.workloads.AddListener([enqueue](const auto& before, const auto& after) {
    if (HasUnusedChannel(after) && !HasUnusedChannel(before)) enqueue.Now(after->meta.key);
  });
}

Result<kube::Outcome> UnusedLabels::Reconcile(kube::ReconcileContext& context) const {
  if (const auto workload = services_.caches.workloads.Get(context.key()); HasUnusedChannel(workload))
    RecordUnused(services_.events, api::kWorkloads, workload->meta,
                 "rempart.dev/channel has no effect on a TenantWorkload: set spec.update");
  if (const auto child = FindChild(services_.caches, context.key());
      child && child->unused_label != api::UnusedLabel::kNone)
    RecordUnused(services_.events, api::ResourceOf(child->kind), child->meta, WhyUnused(child->unused_label));
  return kube::Outcome::AwaitChange();
}

}  // namespace rempart::airlock
