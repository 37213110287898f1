#include "operator/rules/parameter_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "operator/api/gate_object.h"
#include "operator/rules/inline_parameters.h"
#include "operator/rules/policy_parts.h"

namespace rempart::rules {
namespace {

// A lookup costs a fifth of the list's length, and an expression may cost 1,000,000.
constexpr std::size_t kLongestReadList = 30'000;
// A list that has just become too long is still read until the API server has compiled the changed policies.
constexpr std::size_t kLongestCopiedList = 2 * kLongestReadList;
constexpr std::size_t kAllCopiedLists = 250'000;  // an object's annotations hold 256 KiB

std::string AnnotationOf(std::string_view list) { return fmt::format("rempart.dev/parameters.{}", list); }

// A line "KEY=VALUE,VALUE" for each entry, between line breaks. A set's entries have no values. Nothing
// needs escaping: keys and values are object names, label values, hosts, repositories and digests.
std::string AsLines(const Json& map) {
  std::string lines = "\n";
  for (const auto& [key, values] : map.items())
    lines +=
        fmt::format("{}={}\n", key,
                    values.is_array() ? fmt::to_string(fmt::join(values.get<std::vector<std::string>>(), ",")) : "");
  return lines;
}

Item CopiedList(std::string_view list) { return Params()["metadata"]["annotations"][AnnotationOf(list)]; }

// Returns all that follows "KEY=", or "" if the list lacks the key. Tenants choose keys, and one with a line break
// could match two entries.
Text AfterKey(std::string_view list, const Text& key) {
  return If(Contains(key, Literal("\n")), Literal(""),
            After(CopiedList(list).AsText(), Literal("\n") + key + Literal("=")));
}

Bool HasKey(std::string_view list, const Text& key) {
  // The loop names the key, whose expression can be long.
  return Any(ListOf({key}), [&](const Item& named) { return AfterKey(list, named.AsText()) != ""; });
}

List ValuesOfKey(std::string_view list, const Text& key) {
  return Filter(Split(Before(AfterKey(list, key), "\n"), ","), [](const Item& value) { return value.AsText() != ""; });
}

// Returns null if the node is no lookup in a list that `is_copied`.
NodePtr LookupInCopy(const Node& node, const std::function<bool(std::string_view)>& is_copied) {
  if (node.op == Op::kIn && node.of[1]->op == Op::kMembers) {
    const std::string_view list = NameOfParameter(*node.of[1]->of[0]);
    return is_copied(list) ? HasKey(list, {{node.of[0]}}).node : nullptr;
  }
  if (node.op != Op::kPresent && node.op != Op::kItems) return nullptr;
  const Node& item = *node.of[0];
  if (const std::string_view list = NameOfParameter(item); node.op == Op::kPresent && is_copied(list))
    return CopiedList(list).Present().node;
  const std::string_view list = item.op == Op::kKey ? NameOfParameter(*item.of[0]) : "";
  if (!is_copied(list)) return nullptr;
  const Text key{{item.of[1]}};
  return node.op == Op::kPresent ? HasKey(list, key).node : ValuesOfKey(list, key).node;
}

}  // namespace

ParameterCopy CopyOfParameters(const api::SovereignRegion& region, const Json& parameters) {
  const std::string& name = region.meta.key.name;
  ParameterCopy copy{.binding = RegionObjectWithSpec(api::kAdmissionPolicyBindings, name, region,
                                                     {{"policyName", api::ParameterCopyPolicyName(name)},
                                                      {"validationActions", Json::array({"Audit"})}}),
                     .too_long = {}};
  std::vector<std::pair<std::string, std::string>> lists;
  for (const auto& [list, map] : parameters["spec"].items()) lists.emplace_back(list, AsLines(map));
  std::ranges::stable_sort(lists, {}, [](const auto& one) { return one.second.size(); });
  std::size_t total = 0;
  for (auto& [list, lines] : lists) {
    total += lines.size();
    const bool fits = lines.size() <= kLongestCopiedList && total <= kAllCopiedLists;
    if (!fits || lines.size() > kLongestReadList) copy.too_long.insert(list);
    if (fits) copy.binding["metadata"]["annotations"][AnnotationOf(list)] = std::move(lines);
  }
  return copy;
}

std::optional<Expr> ReadFromCopy(const Expr& expr, const std::set<std::string>& too_long) {
  const Node& node = *expr.node;
  if (node.op == Op::kVariable && node.text == "params") return std::nullopt;
  const auto is_copied = [&](std::string_view list) { return !list.empty() && !too_long.contains(std::string(list)); };
  if (NodePtr lookup = LookupInCopy(node, is_copied)) return Expr{std::move(lookup)};
  Node copy = node;
  for (NodePtr& child : copy.of) {
    const auto changed = ReadFromCopy({child}, too_long);
    if (!changed) return std::nullopt;
    child = changed->node;
  }
  return copy.of == node.of ? expr : Expr{std::make_shared<const Node>(std::move(copy))};
}

}  // namespace rempart::rules
