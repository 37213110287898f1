#include "operator/offline/regions/explain_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/offline/regions/rules.h"
#include "src/manifest/yaml.h"

namespace rempart::cli::explain_rule_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

RulesOfWhom France() {
  api::SovereignRegion region;
  region.meta.key.name = "france";
  region.rules.images.emplace(api::RegionRules::Images());
  region.rules.images->registries = {"registry.sas.example"};
  return {{region}, {}};
}

TEST(ExplainRule, SaysWhyAndWhatToWriteInstead) {
  const auto text = ExplainRule("rp-301", {}, false, {});
  ASSERT_TRUE(text);
  for (const char* part :
       {"RP-301\n", "pods, pods/ephemeralcontainers (CREATE, UPDATE)", "spec.containers[*].image",
        "spec.volumes[*].image.reference", "does not allow; use one of: <registry>; to copy the image there",
        "n'autorise pas ; utilisez", "image: <registry>/library/nginx@sha256:"})
    EXPECT_THAT(*text, HasSubstr(part));
  EXPECT_THAT(*text, Not(HasSubstr("params.")));
  EXPECT_THAT(*ExplainRule("RP-301", {}, true, {}), HasSubstr("params.?spec.?registries"));
}

TEST(ExplainRule, ByTheRegionsOwnValues) {
  const auto text = ExplainRule("RP-301", France(), false, {});
  ASSERT_TRUE(text);
  EXPECT_THAT(*text, HasSubstr("use one of: registry.sas.example"));
  EXPECT_THAT(*text, HasSubstr("image: registry.sas.example/library/nginx@sha256:"));
  EXPECT_THAT(*text, Not(HasSubstr("<registry>")));
  const auto other = ExplainRule("RP-401", France(), false, {});
  ASSERT_TRUE(other);
  EXPECT_THAT(*other, HasSubstr("france does not apply this rule"));
}

TEST(ExplainRule, NamesThoseThatThereAre) {
  const auto text = ExplainRule("RP-999", {}, false, {});
  ASSERT_FALSE(text);
  EXPECT_EQ(text.error().kind, ErrorKind::kNotFound);
  EXPECT_THAT(text.error().message, HasSubstr("RP-101, RP-102"));
  EXPECT_THAT(text.error().message, HasSubstr("RP-704"));
}

TEST(ListRules, HasWhatARegionAsksForAlone) {
  const std::string all = ListRules({}, {});
  EXPECT_THAT(all, HasSubstr("RP-401  persistentvolumeclaims: is not an allowed storage class; use one of: <class>"));
  const std::string own = ListRules(France(), {});
  EXPECT_THAT(own, HasSubstr("Region france\n"));
  EXPECT_THAT(own, HasSubstr("use one of: registry.sas.example"));
  EXPECT_THAT(own, Not(HasSubstr("RP-401")));
  const Json json = Json::parse(RulesJson(France()));
  EXPECT_EQ(json["version"], 1);
  EXPECT_EQ(json["rules"][0]["region"].get<std::string>(), "france");
}

// An example that violates its rule would teach the wrong thing.
TEST(ExampleOf, IsWhatTheRuleLetsIn) {
  api::SovereignRegion region = AnyRegion();
  region.meta.key.name = "france";
  region.rules.images->registries = {"registry.example"};
  region.rules.images->released = {"sha256:" + std::string(64, '0')};
  region.rules.storage->classes = {"local-fr"};
  region.rules.network->ingress_classes = region.rules.network->gateway_classes = {{"front-fr"}};
  region.rules.network->load_balancer_classes = {"lb-fr"};
  const auto judge = JudgeBy(region, {.pod_security = true});
  ASSERT_TRUE(judge) << judge.error().message;
  const std::pair<const char*, Json> kCases[] = {
      {"RP-103", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-104", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-301", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-302", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-303", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-407", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-706", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-401", {{"apiVersion", "v1"}, {"kind", "PersistentVolumeClaim"}}},
      {"RP-411", {{"apiVersion", "storage.k8s.io/v1"}, {"kind", "StorageClass"}}},
      {"RP-412", {{"apiVersion", "v1"}, {"kind", "PersistentVolume"}}},
      {"RP-414", {{"apiVersion", "v1"}, {"kind", "Pod"}}},
      {"RP-501", {{"apiVersion", "v1"}, {"kind", "Service"}}},
      {"RP-503", {{"apiVersion", "v1"}, {"kind", "Service"}}},
      {"RP-510", {{"apiVersion", "networking.k8s.io/v1"}, {"kind", "Ingress"}}},
      {"RP-515", {{"apiVersion", "networking.k8s.io/v1"}, {"kind", "Ingress"}}},
      {"RP-511", {{"apiVersion", "gateway.networking.k8s.io/v1"}, {"kind", "Gateway"}}},
      {"RP-516", {{"apiVersion", "gateway.networking.k8s.io/v1"}, {"kind", "HTTPRoute"}}},
      {"RP-508", {{"apiVersion", "networking.k8s.io/v1"}, {"kind", "NetworkPolicy"}}}};
  for (auto [rule, object] : kCases) {
    const auto example = manifest::ParseYaml(ExampleOf(rule, region), manifest::YamlScalars::kKubernetes);
    ASSERT_TRUE(example) << rule << ": " << example.error().message << "\n" << ExampleOf(rule, region);
    object.merge_patch(*example);
    const auto violations = (*judge)(object);
    ASSERT_TRUE(violations) << rule;
    for (const Violation& violation : *violations) EXPECT_NE(violation.rule, rule) << violation.message;
  }
}

// Every rule about manifests needs an example.
TEST(ExampleOf, EveryRuleOfManifestsHasOne) {
  for (const char* rule : {"RP-101", "RP-301", "RP-401", "RP-503", "RP-510", "RP-602", "RP-706"})
    EXPECT_NE(ExampleOf(rule, AnyRegion()), "") << rule;
  EXPECT_EQ(ExampleOf("RP-999", AnyRegion()), "");
}

}  // namespace
}  // namespace rempart::cli::explain_rule_test
