#include "operator/cli/emergency/plugin_marker.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "operator/api/gate_object.h"
#include "operator/cli/common/field_managers.h"
#include "src/base/json_members.h"
#include "src/kube/list.h"

namespace rempart::cli {

PluginMarker::~PluginMarker() {
  if (!may_exist_) return;
  const kube::ObjectKey key{"", rules::MarkerName(region_->meta.key.name, rules::Marker::kPlugin)};
  for (const kube::Resource& resource : {api::kAdmissionPolicyBindings, api::kAdmissionPolicies})
    (void)api_.Delete(resource, key, "{}", {});
}

Result<std::string> PluginMarker::ReadRevision() {
  const std::string& region = region_->meta.key.name;
  std::string stored = std::to_string(region_->meta.generation);
  const auto add = [&](kube::View object) {
    const kube::View metadata = object["metadata"];
    if (!api::IsMarkerName(metadata["name"].Str()))
      stored += fmt::format(" {} {}", metadata["uid"].Str(), metadata["generation"].Minified());
  };
  const kube::ListCall call{.query = "labelSelector=" + kube::Escape(fmt::format("{}={}", api::kRegionLabel, region))};
  for (const kube::Resource& resource : {api::kAdmissionPolicies, api::kAdmissionPolicyBindings})
    if (const Status listed = kube::ForEachListed(api_, resource, call, add, {}); !listed) return Fail(listed.error());
  return DigestOf(stored);
}

Result<bool> PluginMarker::Confirm(const std::string& revision) {
  const std::string& region = region_->meta.key.name;
  const rules::MarkerState target{revision, region_->meta.generation};
  const auto reply = api_.Do(rules::MarkerProbe(region, revision), {});
  if (!reply) return Fail(reply.error());
  const auto answer = rules::ReadMarkerAnswer(region, rules::Marker::kPlugin, *reply).value_or(rules::MarkerAnswer());
  if (answer.state == target) return true;
  // Applied in each step: somebody else's command may have deleted or changed it.
  const rules::MarkerState next = rules::NextMarkerState(target, written_, answer.state);
  const rules::Policy marker = rules::MarkerPolicyOf(*region_, rules::Marker::kPlugin, next);
  for (const auto& [resource, object] :
       {std::pair{&api::kAdmissionPolicies, &marker.policy}, {&api::kAdmissionPolicyBindings, &marker.binding}}) {
    const auto applied = api_.Patch(*resource, {"", marker.name}, kube::PatchType::kApply, CompactJson(*object), true,
                                    {}, {}, kPluginManagerQuery);
    if (!applied) return Fail(applied.error());
    may_exist_ = true;
  }
  written_ = next;
  return false;
}

}  // namespace rempart::cli
