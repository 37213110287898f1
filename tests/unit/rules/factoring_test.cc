#include "operator/rules/factoring.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <random>
#include <string>

#include "operator/rules/cel.h"
#include "operator/rules/evaluate.h"

namespace rempart::rules::factoring_test {
namespace {

Bool Flag(char name) { return Object()[std::string(1, name)].AsFlag(); }

Bool AnyOf(std::string_view names) {
  Bool any = Truth(false);
  for (const char name : names) any = any || Flag(name);
  return any;
}

std::string Outcome(const Bool& condition, const Json& object) {
  Bindings bindings;
  bindings.Set("object", ValueOf(&object));
  const Value value = Evaluate(condition, bindings);
  return value.Bad() ? "error" : value.IsTrue() ? "true" : "false";
}

TEST(Factoring, WritesCommonAlternativesOnceAndKeepsTheFirstOnesFirst) {
  EXPECT_EQ(ToCel(FactoredAnd(AnyOf("xpy"), AnyOf("xqy"))), ToCel(Flag('x') || (Flag('p') && Flag('q')) || Flag('y')));
  EXPECT_EQ(ToCel(FactoredAnd(AnyOf("ab"), AnyOf("cd"))), ToCel(AnyOf("ab") && AnyOf("cd")));
}

TEST(Factoring, KeepsEveryOutcomeIncludingErrors) {
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the same cases each time
  const auto some_names = [&] {
    std::string names(1 + random() % 4, ' ');
    for (char& name : names) name = static_cast<char>('a' + random() % 5);
    return names;
  };
  const Json values = {true, false, false, "not a Boolean"};
  for (int round = 0; round < 2000; ++round) {
    const Bool a = AnyOf(some_names()), b = AnyOf(some_names());
    Json object;
    for (const char* name : {"a", "b", "c", "d", "e"}) object[name] = values[random() % values.size()];
    ASSERT_EQ(Outcome(FactoredAnd(a, b), object), Outcome(a && b, object)) << ToCel(a && b) << " of " << object;
  }
}

}  // namespace
}  // namespace rempart::rules::factoring_test
