#include "operator/rules/pod_security.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace rempart::rules::pod_security_test {
namespace {

using PodSecurity = api::RegionRules::PodSecurity;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::vector<std::string> Fields(PodSecurity level, const char* pod) {
  std::vector<std::string> fields;
  for (const Violation& one : EvaluatePodSecurity(level, api::RegionRules::Language::kEnglish, Json::parse(pod)))
    fields.push_back(one.field);
  return fields;
}

TEST(EvaluatePodSecurity, WhatAPlainPodLacks) {
  constexpr char kPlain[] = R"({"spec": {"containers": [{"name": "a"}]}})";
  EXPECT_THAT(Fields(PodSecurity::kBaseline, kPlain), IsEmpty());
  EXPECT_THAT(Fields(PodSecurity::kUnmanaged, kPlain), IsEmpty());
  EXPECT_THAT(Fields(PodSecurity::kRestricted, kPlain),
              ElementsAre("spec.containers[0].securityContext.allowPrivilegeEscalation",
                          "spec.containers[0].securityContext.capabilities.drop", "spec.securityContext.runAsNonRoot",
                          "spec.securityContext.seccompProfile"));
  EXPECT_THAT(Fields(PodSecurity::kRestricted, R"({"spec": {
                "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
                "containers": [{"securityContext": {"allowPrivilegeEscalation": false,
                                                    "capabilities": {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}}}]}})"),
              IsEmpty());
  EXPECT_THAT(Fields(PodSecurity::kRestricted, R"({"spec": {"containers": [{"securityContext": {
                "runAsNonRoot": true, "seccompProfile": {"type": "Localhost"}, "allowPrivilegeEscalation": false,
                "capabilities": {"drop": ["ALL"]}}}]}})"),
              IsEmpty())
      << "each container may say it for itself";
  EXPECT_THAT(Fields(PodSecurity::kRestricted, R"({"spec": {"os": {"name": "windows"}, "containers": [{}]}})"),
              ElementsAre("spec.securityContext.runAsNonRoot"));
  EXPECT_THAT(Fields(PodSecurity::kRestricted, R"({"spec": {"hostUsers": false, "containers": [{"securityContext": {
                "runAsUser": 0, "seccompProfile": {"type": "RuntimeDefault"}, "allowPrivilegeEscalation": false,
                "capabilities": {"drop": ["ALL"]}}}]}})"),
              IsEmpty());
}

TEST(EvaluatePodSecurity, WhatReachesTheNode) {
  EXPECT_THAT(Fields(PodSecurity::kBaseline, R"({
                "metadata": {"annotations": {"container.apparmor.security.beta.kubernetes.io/a": "unconfined"}},
                "spec": {"hostNetwork": true, "hostPID": false,
                  "volumes": [{"name": "h", "hostPath": {"path": "/"}}, {"name": "n", "nfs": {}}],
                  "securityContext": {"sysctls": [{"name": "kernel.msgmax"}, {"name": "net.ipv4.tcp_syncookies"}]},
                  "initContainers": [{"securityContext": {"privileged": true, "procMount": "Unmasked",
                    "capabilities": {"add": ["SYS_ADMIN", "CHOWN"]}, "seccompProfile": {"type": "Unconfined"}}}],
                  "containers": [{"ports": [{"hostPort": 80}, {"hostPort": 0}],
                    "livenessProbe": {"httpGet": {"host": "10.0.0.1"}}}]}})"),
              ElementsAre("spec.hostNetwork", "spec.volumes[0].hostPath", "spec.securityContext.sysctls[0]",
                          "metadata.annotations[\"container.apparmor.security.beta.kubernetes.io/a\"]",
                          "spec.initContainers[0].securityContext.seccompProfile.type",
                          "spec.initContainers[0].securityContext.privileged",
                          "spec.initContainers[0].securityContext.procMount",
                          "spec.initContainers[0].securityContext.capabilities.add[0]",
                          "spec.containers[0].ports[0].hostPort", "spec.containers[0].livenessProbe.httpGet.host"));
}

TEST(EvaluatePodSecurity, FollowsTheVersionOfKubernetes) {
  const auto denied = [](const char* spec, int minor, PodSecurity level = PodSecurity::kBaseline) {
    return EvaluatePodSecurity(level, api::RegionRules::Language::kEnglish, {{"spec", Json::parse(spec)}}, minor)
        .size();
  };
  const char* sysctls =
      R"({"securityContext": {"sysctls": [{"name": "net.ipv4.tcp_fin_timeout"}, {"name": "net.ipv4.tcp_wmem"}, {"name": "net.ipv4.tcp_notsent_lowat"}]}})";
  EXPECT_THAT((std::vector{denied(sysctls, 28), denied(sysctls, 29), denied(sysctls, 32), denied(sysctls, 37)}),
              ElementsAre(3, 2, 1, 0));
  const char* probe = R"({"containers": [{"livenessProbe": {"httpGet": {"host": "127.0.0.1"}}}]})";
  EXPECT_THAT((std::vector{denied(probe, 33), denied(probe, 34)}), ElementsAre(0, 1));
  const char* unmasked = R"({"hostUsers": false, "containers": [{"securityContext": {"procMount": "Unmasked"}}]})";
  EXPECT_THAT((std::vector{denied(unmasked, 34), denied(unmasked, 35)}), ElementsAre(1, 0));
  EXPECT_EQ(denied(R"({"volumes": [{"name": "a", "image": {}}]})", 0, PodSecurity::kRestricted), 0U);
}

TEST(EvaluatePodSecurity, SaysItInTheRegionsLanguage) {
  const Json pod = Json::parse(R"({"spec": {"hostIPC": true}})");
  const auto english = EvaluatePodSecurity(PodSecurity::kBaseline, api::RegionRules::Language::kEnglish, pod);
  const auto french = EvaluatePodSecurity(PodSecurity::kBaseline, api::RegionRules::Language::kFrench, pod);
  ASSERT_EQ(english.size(), 1U);
  EXPECT_EQ(english[0].rule, "RP-706");
  EXPECT_THAT(english[0].message, HasSubstr("true violates the Pod Security level baseline"));
  EXPECT_THAT(french[0].message, HasSubstr("enfreint le niveau Pod Security baseline"));
}

TEST(EvaluatePodSecurity, BothRulesCiteTenantIsolation) {
  const auto all = RulesOf(api::SovereignRegion(), {});
  EXPECT_THAT(all, ::testing::Contains(::testing::AllOf(::testing::Field(&Rule::id, "RP-705"),
                                                        ::testing::Field(&Rule::clauses, "SecNumCloud 3.2: 9.7.a"))));
  EXPECT_EQ(PodSecurityRule(PodSecurity::kBaseline).clauses, "SecNumCloud 3.2: 9.7.a");
}

TEST(EvaluatePodSecurity, TakesWhatIsNoPod) {
  for (const char* odd : {"null", "7", "[]", R"({"spec": 7})", R"({"spec": {"containers": {}, "volumes": [7, null]}})"})
    EXPECT_THAT(Fields(PodSecurity::kRestricted, odd), IsEmpty()) << odd << " has no container";
  EXPECT_THAT(Fields(PodSecurity::kRestricted, R"({"spec": {"containers": [null, 7], "securityContext": "x"}})"),
              ::testing::Contains("spec.securityContext.runAsNonRoot"))
      << "what cannot be read is not taken for hardened";
}

}  // namespace
}  // namespace rempart::rules::pod_security_test
