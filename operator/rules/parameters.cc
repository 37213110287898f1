// The PerimeterParameters, in which a region's policies look up what changes often. Declared in policies.h.
#include <nlohmann/json.hpp>

#include "operator/rules/policy_parts.h"

namespace rempart::rules {

Json AsParameterSet(const std::vector<std::string>& names) {
  Json map = Json::object();
  for (const std::string& name : names) map[name] = true;
  return map;
}

Json ParametersOf(const api::SovereignRegion& region, const std::vector<std::string>& qualified_nodes,
                  const std::vector<std::string>& released_by_airlocks, const std::vector<std::string>& namespaces) {
  std::vector<std::string> hosts, released;
  if (region.rules.images) {
    for (const std::string& registry : region.rules.images->registries)
      if (!registry.contains('/')) hosts.push_back(registry);
    released = region.rules.images->released;
    if (region.rules.images->require_release) {
      if (released.empty()) released.emplace_back(kNoImagesDigest);
      released.append_range(released_by_airlocks);
    }
  }
  Json spec = {{"nodes", AsParameterSet(qualified_nodes)},
               {"registries", AsParameterSet(hosts)},
               {"released", AsParameterSet(released)}};
  const bool asked = (region.rules.storage && !region.rules.storage->classes.empty()) ||
                     (region.rules.network && region.rules.network->egress);
  if (asked && !namespaces.empty()) spec["namespaces"] = AsParameterSet(namespaces);
  return {{"apiVersion", api::kPerimeterParameters.ApiVersion()},
          {"kind", api::kPerimeterParameters.kind},
          {"metadata", RegionObjectMetadata(region.meta.key.name, region)},
          {"spec", std::move(spec)}};
}

void AddReleaseParameters(const api::SovereignRegion& region, const api::ReleaseAdmission& admission,
                          Json& parameters) {
  if (!admission.staged) return;
  Json& spec = parameters["spec"];
  spec["channels"] = admission.channels;
  spec["due"] = admission.due;
  if (!region.rules.images || !region.rules.images->require_release) return;
  spec["restricted"] = admission.restricted;
  spec["waves"] = admission.waves;
  spec["running"] = admission.running;
}

}  // namespace rempart::rules
