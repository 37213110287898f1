#include "operator/crds/schema.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "operator/crds/embedded_crds.h"
#include "src/base/json_members.h"
#include "src/base/nearest.h"
#include "src/base/printable.h"
#include "src/manifest/yaml.h"

namespace rempart::crds {
namespace {

constexpr std::size_t kShownOfField = 100;

bool LeavesOpen(const Json& schema) {
  const Json* preserves = FindMember(schema, "x-kubernetes-preserve-unknown-fields");
  return preserves != nullptr && *preserves == true;
}

std::optional<UnknownField> Find(const Json& value, const Json& schema, const std::string& path) {
  if (value.is_array()) {
    const Json* items = FindMember(schema, "items");
    if (items == nullptr) return std::nullopt;
    for (std::size_t i = 0; i < value.size(); ++i)
      if (auto unknown = Find(value[i], *items, fmt::format("{}[{}]", path, i))) return unknown;
    return std::nullopt;
  }
  const Json* known = FindMember(schema, "properties");
  if (!value.is_object() || known == nullptr) return std::nullopt;  // any members, or none of its own
  for (const auto& [key, member] : value.items()) {
    if (path.empty() && (key == "metadata" || key == "status")) continue;
    std::string below = path.empty() ? key : path + "." + key;
    const auto described = known->find(key);
    if (described == known->end()) {
      if (LeavesOpen(schema)) continue;
      UnknownField unknown{std::move(below), {}};
      for (const auto& [name, ignored] : known->items()) unknown.known.push_back(name);
      return unknown;
    }
    if (auto unknown = Find(member, *described, below)) return unknown;
  }
  return std::nullopt;
}

}  // namespace

Json SchemaOf(std::string_view kind) {
  // A search of the text spares parsing the other CRDs.
  const std::string line = fmt::format("\n    kind: {}\n", kind);
  for (const std::string_view text : EmbeddedCrds()) {
    if (!text.contains(line)) continue;
    const auto crd = manifest::ParseYaml(text, manifest::YamlScalars::kKubernetes, kCrdLimits);
    if (crd) return crd->value("/spec/versions/0/schema/openAPIV3Schema"_json_pointer, Json::object());
  }
  return Json::object();
}

std::string UnknownField::Why() const {
  const auto dot = path.rfind('.');
  const auto near = Nearest(path.substr(dot == path.npos ? 0 : dot + 1), known);
  return Printable(path, kShownOfField) + " is not a known field: " +
         (near ? "did you mean " + *near + "?" : fmt::format("use one of {}", fmt::join(known, ", ")));
}

std::optional<UnknownField> FindUnknownField(const Json& object, const Json& schema) {
  return Find(object, schema, "");
}

}  // namespace rempart::crds
