#include "operator/rules/old_violations.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "operator/rules/cel.h"
#include "operator/rules/validations.h"

namespace rempart::rules {
namespace {

template <class T>
T OfOldObject(const T& expr) {
  return T{Replace(expr, "object", OldObject())};
}

// Returns the fields of `object` that the expression reads, by their CEL.
std::map<std::string, Item> FieldsReadBy(const Expr& expr) {
  std::map<std::string, Item> fields;
  for (std::vector<NodePtr> todo = {expr.node}; !todo.empty();) {
    const NodePtr node = todo.back();
    todo.pop_back();
    const Node* root = node.get();
    while (root->op == Op::kField) root = root->of.front().get();
    if (root->op == Op::kVariable && root->text == "object")
      fields.emplace(ToCel({node}), Item{{node}});
    else
      todo.append_range(root->of);
  }
  return fields;
}

// What the rule reads besides its subject, such as a Service's type, is a part of the violation.
Bool KeepsOtherFields(const Rule& rule) {
  auto fields = FieldsReadBy(rule.shown.node ? ListOf({rule.holds, rule.shown}) : Expr(rule.holds));
  for (const Item& immutable : {Object()["apiVersion"], Object()["kind"], Object()["metadata"]["name"]})
    fields.erase(ToCel(immutable));
  Bool keeps = rule.same_use.node ? rule.same_use : Truth(true);
  for (const auto& [cel, field] : fields) keeps = keeps && Same(field, OfOldObject(field));
  return keeps;
}

bool IsList(const Subject& subject) { return std::ranges::count(subject.path, "*") > 0; }

Item FieldAt(const Subject& subject) {
  Item field = Object();
  for (const std::string_view step : subject.path) field = field[step];
  return field;
}

List ValuesOfSubject(Rule rule, const Subject& subject) {
  rule.subjects = {subject};
  return SubjectsOf(rule);
}

Bool WasOffender(const Rule& rule, const Text& offender) {
  const auto has_it = [&](const Item& value) { return In(offender, List{Replace(rule.offenders, "it", value)}); };
  Bool was = Truth(false);
  for (const Subject& subject : rule.subjects)
    was = was || (IsList(subject) ? Any(OfOldObject(ValuesOfSubject(rule, subject)), has_it)
                                  : has_it(OfOldObject(FieldAt(subject))));
  return was;
}

bool HasOffendersInSpec(const Rule& rule) {
  return rule.offenders.node && rule.subjects.size() == 1 && rule.subjects.front().ToString() == "spec";
}

List NewAndOldSpec() { return ListOf({It(), OldObject()["spec"]}); }

// Whether the first spec has no offender that the second lacks, or none at all if it is alone. The offenders in a whole
// spec are a long expression, which is slow to compile (factoring.h). So one loop finds those of both.
Bool AddsNoOffender(const Rule& rule, const List& specs) {
  const List new_and_old = MapEach(specs, [&](const Item& spec) { return Replace(rule.offenders, "it", spec); });
  return All(ListOf({new_and_old}), [](const Item& both) {
    return All(both.ElementAt(0).AsList(),
               [&](const Item& one) { return In(one.AsText(), both.ElementAt(1).AsList()); });
  });
}

Bool KeepsValue(const Rule& rule) {
  if (HasOffendersInSpec(rule)) return AddsNoOffender(rule, NewAndOldSpec());
  if (rule.offenders.node) return All(rule.offenders, [&](const Item& one) { return WasOffender(rule, one.AsText()); });
  if (rule.subjects.size() == 1 && !IsList(rule.subjects.front())) {
    const Item field = FieldAt(rule.subjects.front());
    return rule.texts ? field.AsText() == OfOldObject(field).AsText() : Same(field, OfOldObject(field));
  }
  // A second container with the same image is a second violation. A renamed one is not.
  const Number count = Size(Filter(
      SubjectsOf(rule), [&](const Item& one) { return rule.texts ? one.AsText() == It().AsText() : Same(one, It()); }));
  return count <= OfOldObject(count);
}

bool CanBeOld(const Rule& rule) {
  return !rule.subjects.empty() && !rule.needs_request && !Uses(rule.holds, "oldObject") &&
         std::ranges::count(RequestsOf(rule.gate).operations, "UPDATE") > 0;
}

Bool UpdateKeepsOtherFields(const Rule& rule) {
  return Request()["operation"].AsText() == "UPDATE" && KeepsOtherFields(rule);
}

}  // namespace

Bool IsOldViolation(const Rule& rule) {
  return CanBeOld(rule) ? UpdateKeepsOtherFields(rule) && KeepsValue(rule) : Truth(false);
}

Bool HoldsOrIsOldViolation(const Rule& rule) {
  const Node& holds = *rule.holds.node;
  const bool only_forbids_offenders = holds.op == Op::kIsEmpty && holds.of.front() == rule.offenders.node;
  if (!CanBeOld(rule) || !HasOffendersInSpec(rule) || !only_forbids_offenders)
    return rule.holds || IsOldViolation(rule);
  // Two turns, so that an old spec that cannot be read does not deny its own repair.
  return Any(ListOf({ListOf({It()}), NewAndOldSpec()}), [&](const Item& specs) {
    return (Size(specs.AsList()) <= Integer(1) || UpdateKeepsOtherFields(rule)) && AddsNoOffender(rule, specs.AsList());
  });
}

Bool KeepsInSpec(std::initializer_list<std::string_view> members) {
  Bool keeps = Truth(true);
  for (const std::string_view member : members)
    keeps = keeps && Same(Untyped(Object())["spec"][member], Untyped(OldObject())["spec"][member]);
  return keeps;
}

}  // namespace rempart::rules
