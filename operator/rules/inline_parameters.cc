#include "operator/rules/inline_parameters.h"
#include "operator/rules/cel.h"
#include "src/base/json_members.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

namespace rempart::rules {
namespace {

// The API server refuses an expression of more than 100,000 characters (cel-go's limit); a list of ours is one of
// several parts of one.
constexpr std::size_t kInlined = 80'000;

// Returns NAME for the node params.spec.NAME, and "" for any other.
std::string ParameterOf(const Node& field) {
  if (field.op != Op::kField) return {};
  const Node& spec = *field.of.at(0);
  const bool is_spec = spec.op == Op::kField && spec.text == "spec" && spec.of.at(0)->op == Op::kVariable &&
                       spec.of.at(0)->text == "params";
  return is_spec ? field.text : std::string();
}

// The API server wants the values of a map to have one type, which an empty list lacks.
std::string CelMap(const Json& map) {
  std::vector<std::string> entries;
  for (const auto& [key, value] : map.items())
    entries.push_back(
        fmt::format(fmt::runtime(value.is_array() ? "{}: dyn({})" : "{}: {}"), CelText(key), value.dump()));
  return fmt::format("{{{}}}", fmt::join(entries, ", "));
}

// A rule's tree with what it looks up written into it.
class Inliner {
 public:
  Inliner(const Json& parameters, AbsentParameter absent) : parameters_(parameters), absent_(absent) {}

  NodePtr Inline(const NodePtr& node) {
    if (node->op == Op::kVariable && node->text == "params") why_ = "it needs data that only the cluster has";
    if (const std::string set = node->op == Op::kMembers ? ParameterOf(*node->of.at(0)) : ""; !set.empty())
      return Keys(set);
    if (const std::string map = ParameterOf(*node); !map.empty()) return Field(map);
    Node copy = *node;
    for (NodePtr& child : copy.of) child = Inline(child);
    return std::make_shared<const Node>(std::move(copy));
  }
  // Why it cannot be; "" where it can.
  const std::string& why() const { return why_; }

 private:
  // Null if it is absent, or does not fit.
  const Json& Find(const std::string& name) {
    static const Json kNone;
    const Json& map = ValueAt(parameters_, {"spec", name.c_str()});
    if (map.is_null() && absent_ == AbsentParameter::kIsUnknown) {
      why_ = name == "nodes" ? "the list of qualified nodes changes over time, and a static policy has no parameters"
                             : fmt::format("it looks up {}, and a static policy has no parameters", name);
    }
    for (const auto& [key, value] : map.items())
      bytes_ += key.size() + 4 + (value.is_array() ? value.dump().size() : 0);
    if (bytes_ <= kInlined) return map;
    why_ = fmt::format(
        "{} entries exceed the API server's size limit for an expression, and a static policy has no parameters",
        map.size());
    return kNone;
  }

  NodePtr Keys(const std::string& name) {
    std::vector<std::string> keys;
    for (const auto& [key, unused] : Find(name).items()) keys.push_back(key);
    return Literal(keys).node;
  }

  // Stays a field, which may be absent.
  NodePtr Field(const std::string& name) {
    const Json& map = Find(name);
    const std::string spec = map.is_null() ? "{}" : fmt::format("{{{}: {}}}", CelText(name), CelMap(map));
    return Item{{std::make_shared<const Node>(Node{.op = Op::kLiteralMap, .text = spec})}}[std::string_view(name)].node;
  }

  const Json& parameters_;
  const AbsentParameter absent_;
  std::size_t bytes_ = 0;
  std::string why_;
};

}  // namespace

Result<Bool> InlineParameters(const Bool& holds, const Json& parameters, AbsentParameter absent) {
  Inliner inliner(parameters, absent);
  Bool inlined{{inliner.Inline(holds.node)}};
  if (!inliner.why().empty()) return Fail(Error::Invalid(inliner.why()));
  return inlined;
}

}  // namespace rempart::rules
