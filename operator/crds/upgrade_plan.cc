#include "operator/crds/upgrade_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "src/base/json_members.h"

namespace rempart::crds {
namespace {

bool KeepsUnknownFields(const Json& schema) {
  return ValueAt(schema, {"x-kubernetes-preserve-unknown-fields"}) == true;
}

// The same place in two schemas.
struct SchemaPair {
  std::string path;
  const Json* from;
  const Json* in;
};

std::optional<std::string> FirstMissingInSchema(SchemaPair root) {
  std::vector<SchemaPair> pending{std::move(root)};
  while (!pending.empty()) {
    const auto [path, from, in] = std::move(pending.back());
    pending.pop_back();
    if (in->is_null()) return path;
    if (KeepsUnknownFields(*from) && !KeepsUnknownFields(*in)) return path + ".*";
    if (const Json& allowed = ValueAt(*in, {"enum"}); allowed.is_array())
      for (const Json& value : ValueAt(*from, {"enum"}))
        if (!std::ranges::contains(allowed, value)) return fmt::format("{}={}", path, value.dump());
    for (const auto& [name, field] : ValueAt(*from, {"properties"}).items()) {
      const Json& other = ValueAt(*in, {"properties", name.c_str()});
      if (!other.is_null() || !KeepsUnknownFields(*in))
        pending.push_back({fmt::format("{}.{}", path, name), &field, &other});
    }
    for (const char* elements : {"items", "additionalProperties"})
      if (const Json& element = ValueAt(*from, {elements}); element.is_object())
        pending.push_back({path + "[]", &element, &ValueAt(*in, {elements})});
  }
  return std::nullopt;
}

const Json& SchemaOf(const Json& version) { return ValueAt(version, {"schema", "openAPIV3Schema"}); }

}  // namespace

std::optional<std::string> FirstMissing(const Json& from, const Json& in) {
  const Json& others = ValueAt(in, {"spec", "versions"});
  for (const Json& version : ValueAt(from, {"spec", "versions"})) {
    std::string name = version.value("name", "");
    const auto other = std::ranges::find_if(others, [&](const Json& one) { return one.value("name", "") == name; });
    if (other == others.end()) return name;
    if (auto missing = FirstMissingInSchema({name, &SchemaOf(version), &SchemaOf(*other)})) return missing;
  }
  return std::nullopt;
}

Result<UpgradePlan> PlanUpgrade(const Json& ours, const Json& installed) {
  auto dropped = FirstMissing(installed, ours);
  const auto added = FirstMissing(ours, installed);
  if (dropped && added) {
    return Fail(Error::Invalid(fmt::format(
        "this version needs {}, but its CRD would drop {}. Check that no object uses that, then apply the CRD with "
        "kubectl apply --server-side --force-conflicts",
        *added, *dropped)));
  }
  return UpgradePlan{std::move(dropped)};
}

}  // namespace rempart::crds
