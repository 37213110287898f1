#include "operator/workload/refusal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ostream>

namespace rempart::workload::refusal_test {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

struct Case {
  const char *what, *said, *text;
  bool by_rule;
  const char* rule = "";
};
void PrintTo(const Case& c, std::ostream* out) { *out << c.what; }
class ReadRefusalTest : public ::testing::TestWithParam<Case> {};

TEST_P(ReadRefusalTest, BeginsWithTheRulesWords) {
  const auto& [what, said, text, by_rule, rule] = GetParam();
  EXPECT_EQ(ReadRefusal(said), (Refusal{text, by_rule, rule}));
}

INSTANTIATE_TEST_SUITE_P(
    Table, ReadRefusalTest,
    ::testing::Values(
        Case{"a rule of ours",
             "pods \"web-x7k2p\" is forbidden: ValidatingAdmissionPolicy 'rempart-france-pods' with binding "
             "'rempart-france-pods' denied request: RP-301 spec.containers[*].image: docker.io/evil comes from …",
             "RP-301 spec.containers[*].image: docker.io/evil comes from …", true, "RP-301"},
        Case{"another's policy",
             "pods \"web-x7k2p\" is forbidden: ValidatingAdmissionPolicy 'owners' with binding 'all' denied request: "
             "label owner is missing",
             "label owner is missing (ValidatingAdmissionPolicy 'owners')", true},
        Case{"a policy without a binding", "ValidatingAdmissionPolicy 'owners' denied request: no owner",
             "no owner (ValidatingAdmissionPolicy 'owners')", true},
        Case{"a webhook",
             "try a pod: admission webhook \"validate.example\" denied the request: pods \"x\" is forbidden: no owner",
             "pods \"x\" is forbidden: no owner (admission webhook \"validate.example\")", true},
        Case{"Pod Security", "pods \"web-x7k2p\" is forbidden: violates PodSecurity \"restricted:latest\": host ports",
             "violates PodSecurity \"restricted:latest\": host ports", true, "RP-706"},
        Case{"what is no pod", "Pod \"web-x7k2p\" is invalid: spec.containers[0].name: Required value",
             "spec.containers[0].name: Required value", true},
        Case{"a quota", "pods \"web-x7k2p\" is forbidden: exceeded quota: small, requested: pods=1",
             "exceeded quota: small, requested: pods=1", false},
        Case{"an account that comes later",
             "pods \"web-\" is forbidden: error looking up service account acme/default: serviceaccount \"default\" "
             "not found",
             "error looking up service account acme/default: serviceaccount \"default\" not found", false},
        Case{"a webhook that is away", "Internal error occurred: failed calling webhook \"validate.example\": EOF",
             "Internal error occurred: failed calling webhook \"validate.example\": EOF", false},
        Case{"nothing", "", "", false}),
    [](const auto& each) {
      std::string name = each.param.what;
      for (char& c : name) c = c == ' ' ? '_' : c == '\'' ? 's' : c;
      return name;
    });

TEST(ReadRefusal, LosesItsMiddleWhereItIsLong) {
  const std::string begin = "pods \"web-x\" is forbidden: ValidatingAdmissionPolicy 'p' denied request: RP-301 ";
  for (const char* filling : {"x", "é", "\xff"}) {
    std::string said = begin;
    while (said.size() < 9'000) said += filling;
    const std::string text = ReadRefusal(said + "use one of: registry.example").text;
    EXPECT_LE(text.size(), kMaxRefusal);
    EXPECT_GT(text.size(), kMaxRefusal / 2);
    EXPECT_THAT(text, StartsWith("RP-301 "));
    if (*filling != '\xff') {
      EXPECT_THAT(text, HasSubstr(" … "));
      EXPECT_THAT(text, EndsWith("use one of: registry.example"));
    }
  }
}

}  // namespace
}  // namespace rempart::workload::refusal_test
