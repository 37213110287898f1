#include "operator/rules/factoring.h"

#include <algorithm>

namespace rempart::rules {
namespace {

bool IsSameTree(const NodePtr& a, const NodePtr& b) {
  return a == b || (a->op == b->op && a->text == b->text && a->number == b->number && a->texts == b->texts &&
                    std::ranges::equal(a->of, b->of, IsSameTree));
}

bool IsAmong(const Bool& one, const std::vector<Bool>& all) {
  return std::ranges::any_of(all, [&](const Bool& other) { return IsSameTree(one.node, other.node); });
}

}  // namespace

std::vector<Bool> AlternativesOf(const Bool& condition) {
  if (condition.node->op != Op::kOr) return {condition};
  std::vector<Bool> alternatives;
  alternatives.reserve(condition.node->of.size());
  for (const NodePtr& one : condition.node->of) alternatives.push_back({{one}});
  return alternatives;
}

Bool FactoredAnd(const Bool& a, const Bool& b) {
  const std::vector<Bool> of_a = AlternativesOf(a), of_b = AlternativesOf(b);
  // A rule's first alternatives are the usual ones, and stay first.
  Bool first = Truth(false), last = Truth(false), only_a = Truth(false), only_b = Truth(false);
  bool is_first = true;
  for (const Bool& one : of_a) {
    const bool is_common = IsAmong(one, of_b);
    is_first = is_first && is_common;
    Bool& part = !is_common ? only_a : is_first ? first : last;
    part = part || one;
  }
  for (const Bool& one : of_b)
    if (!IsAmong(one, of_a)) only_b = only_b || one;
  return first || (only_a && only_b) || last;
}

}  // namespace rempart::rules
