#include "operator/rules/markers.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/gate_object.h"
#include "operator/rules/cel.h"
#include "operator/rules/policy_parts.h"
#include "src/base/json_members.h"
#include "src/base/parse_number.h"

namespace rempart::rules {
namespace {

constexpr char kMarkerLabel[] = "rempart.dev/marker", kMutatingMarkerLabel[] = "rempart.dev/mutating-marker";

// Returns the word after `key`, or "".
std::string_view WordAfter(std::string_view text, std::string_view key) {
  const std::size_t at = text.rfind(key);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + key.size());
  return text.substr(0, text.find(' '));
}

// Without selectors, which the server would parse for every request in the cluster.
Json MarkerConstraints(const api::SovereignRegion& region) {
  return {{"matchPolicy", "Exact"},
          {"resourceRules", Json::array({{{"apiGroups", Json::array({api::kRegions.group})},
                                          {"apiVersions", Json::array({api::kRegions.version})},
                                          {"operations", Json::array({"UPDATE"})},
                                          {"resources", Json::array({api::kRegions.plural})},
                                          {"resourceNames", Json::array({region.meta.key.name})}}})}};
}

Json ProbeSelector(Marker marker, const std::string& revision) {
  Json requirement = {{"key", marker == Marker::kMutating ? kMutatingMarkerLabel : kMarkerLabel},
                      {"operator", marker == Marker::kParameters ? "Exists" : "In"}};
  if (marker != Marker::kParameters) requirement["values"].push_back(revision);
  if (marker == Marker::kValidating) requirement["values"].push_back(kAnyRevision);
  return {{"objectSelector", {{"matchExpressions", Json::array({std::move(requirement)})}}}};
}

}  // namespace

std::string MarkerName(std::string_view region, Marker marker) {
  const std::string_view owner = marker == Marker::kPlugin       ? "plugin"
                                 : marker == Marker::kParameters ? "parameters"
                                                                 : "";
  return api::GateObjectName(region, fmt::format("{}{}", owner, api::kMarkerGate));
}

Policy MarkerPolicyOf(const api::SovereignRegion& region, Marker marker, const MarkerState& state) {
  const std::string name = MarkerName(region.meta.key.name, marker);
  const std::string text = marker == Marker::kParameters
                               ? "loaded"
                               : fmt::format("revision={} generation={}", state.revision, state.generation);
  Json spec = {{"failurePolicy", "Ignore"}, {"matchConstraints", MarkerConstraints(region)}};
  Json binding = {{"policyName", name}, {"matchResources", ProbeSelector(marker, state.revision)}};
  Policy policy;
  if (marker == Marker::kMutating) {
    const std::string expression =
        fmt::format(R"([JSONPatch{{op: "add", path: "/metadata/annotations", value: {{{}: {}}}}}])",
                    CelText(api::kMarkerAnnotation), CelText(text));
    spec["reinvocationPolicy"] = "Never";
    spec["mutations"].push_back({{"patchType", "JSONPatch"}, {"jsonPatch", {{"expression", expression}}}});
    policy = {name, RegionObjectWithSpec(api::kMutatingPolicies, name, region, std::move(spec)),
              RegionObjectWithSpec(api::kMutatingPolicyBindings, name, region, std::move(binding))};
  } else {
    Json validation = {{"expression", "false"}, {"message", text}};
    if (marker != Marker::kPlugin) {
      const kube::Resource& kind =
          marker == Marker::kParameters ? api::kPerimeterParameters : api::kAdmissionPolicyBindings;
      spec["paramKind"] = {{"apiVersion", kind.ApiVersion()}, {"kind", kind.kind}};
      binding["paramRef"] = {{"name", region.meta.key.name}, {"parameterNotFoundAction", "Allow"}};
      validation["messageExpression"] =
          CelText(text + " parameters=") + " + string(dyn(params).metadata.resourceVersion)";
    }
    spec["validations"].push_back(std::move(validation));
    binding["validationActions"] = Json::array({"Warn"});
    policy = PolicyWithBinding(name, region, std::move(spec), std::move(binding));
  }
  policy.policy["metadata"]["annotations"][std::string(api::kMarkerAnnotation)] = text;
  return policy;
}

MarkerState NextMarkerState(const MarkerState& target, const MarkerState& stored, const MarkerState& answered) {
  const bool is_seen = stored.revision == target.revision && (stored.generation > 0 || answered == stored);
  return is_seen ? target : MarkerState{target.revision, 0};
}

kube::Api::Call MarkerProbe(const std::string& region, const std::string& revision,
                            const std::string& mutating_revision) {
  Json labels = {{kMarkerLabel, revision}};
  if (!mutating_revision.empty()) labels[kMutatingMarkerLabel] = mutating_revision;
  return {.method = "PATCH",
          .target = api::kRegions.Path("", region) + "?dryRun=All&fieldValidation=Ignore",
          .content_type = "application/merge-patch+json",
          .body = CompactJson(Json{{"metadata", {{"labels", std::move(labels)}}}}),
          .doing = "ask whether the admission policies are loaded, by a dry run of region " + region};
}

std::optional<MarkerAnswer> ReadMarkerAnswer(std::string_view region, Marker marker, const kube::Reply& reply) {
  if (marker == Marker::kMutating) {
    const Json object = ParseJson(reply.body).value_or(Json());
    const std::string text = MemberText(ValueAt(object, {"metadata", "annotations"}), api::kMarkerAnnotation);
    return text.empty() ? std::nullopt : std::optional(MarkerAnswer{ParseMarkerState(text)});
  }
  const std::string quoted = fmt::format("'{}'", MarkerName(region, marker));
  for (const std::string& warning : reply.warnings)
    if (warning.contains(quoted))
      return MarkerAnswer{ParseMarkerState(warning),
                          rempart::ParseNumber<std::uint64_t>(WordAfter(warning, "parameters=")).value_or(0)};
  return std::nullopt;
}

MarkerState ParseMarkerState(std::string_view text) {
  return {std::string(WordAfter(text, "revision=")),
          rempart::ParseNumber<std::int64_t>(WordAfter(text, "generation=")).value_or(0)};
}

}  // namespace rempart::rules
