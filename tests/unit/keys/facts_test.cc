#include "operator/keys/model/facts.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "src/base/json.h"

namespace rempart::keys::facts_test {
namespace {

template <class F>
auto Decoded(const Json& object, F decode) {
  kube::Document document;
  const auto view = document.Parse(object.dump());
  EXPECT_TRUE(view) << view.error().message;
  return decode(*view);
}

Json Object(const Json& rest) {
  Json object = {{"metadata", {{"name", "web-1"}, {"namespace", "acme"}, {"uid", "u"}, {"resourceVersion", "7"}}}};
  object.merge_patch(rest);
  return object;
}

Json OwnedBy(const char* api_version, const char* kind, bool controller = true) {
  return {{"metadata",
           {{"ownerReferences", Json::array({{{"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"name", "x"}, {"uid", "x"}},
                                             {{"apiVersion", api_version},
                                              {"kind", kind},
                                              {"name", "web"},
                                              {"uid", "o"},
                                              {"controller", controller}}})}}}};
}

TEST(DecodePod, KeepsWhatDecides) {
  Json object = Object(OwnedBy("apps/v1", "ReplicaSet"));
  object.merge_patch(
      {{"spec", {{"nodeName", "fr-par-1"}, {"serviceAccountName", "billing"}}},
       {"status", {{"phase", "Running"}, {"podIPs", Json::array({{{"ip", "10.0.0.7"}}, {{"ip", "fd00::7"}}})}}}});
  const Pod pod = Decoded(object, DecodePod).value();
  EXPECT_EQ(pod.node, "fr-par-1");
  EXPECT_EQ(pod.service_account, "billing");
  EXPECT_EQ(pod.addresses, (std::vector<std::string>{"10.0.0.7", "fd00::7"}));
  EXPECT_EQ(pod.owner.kind, OwnerKind::kReplicaSet);
  EXPECT_EQ(pod.owner.name, "web");
  EXPECT_EQ(pod.owner.uid, "o");
}

TEST(DecodePod, OneThatHasEndedIsNotKept) {
  for (const char* phase : {"Succeeded", "Failed"}) {
    const auto pod = Decoded(Object({{"status", {{"phase", phase}}}}), DecodePod);
    ASSERT_FALSE(pod) << phase;
    EXPECT_EQ(pod.error().kind, ErrorKind::kNotFound);
  }
}

TEST(DecodeController, OnlyWhatMayLeadToAWorkload) {
  EXPECT_EQ(Decoded(Object(OwnedBy("rempart.dev/v1alpha1", "TenantWorkload")), DecodeController)->owner.kind,
            OwnerKind::kWorkload);
  EXPECT_EQ(Decoded(Object(OwnedBy("apps/v1beta9", "Deployment")), DecodeController)->owner.kind,
            OwnerKind::kDeployment);
  EXPECT_FALSE(Decoded(Object(OwnedBy("other.dev/v1", "Deployment")), DecodeController)) << "another group's kind";
  EXPECT_FALSE(Decoded(Object(OwnedBy("apps/v1", "Deployment", false)), DecodeController)) << "it controls nothing";
  EXPECT_FALSE(Decoded(Object({}), DecodeController));
}

TEST(DecodeRegion, WhatItsAdminsDecide) {
  const auto region_of = [](const Json& returning) {
    return Decoded(Object({{"spec", {{"language", "fr"}, {"tenantKeys", {{"returning", returning}}}}}}), DecodeRegion)
        .value();
  };
  const Json good = {
      {"namespace", "acme"}, {"name", "payments"}, {"createdUntil", "2026-12-18T16:40:00Z"}, {"use", "FormerKey"}};
  const Json all = {{"createdUntil", "2026-12-18T16:40:00Z"}, {"use", "NewKey"}};
  const Region region = region_of({good, all});
  EXPECT_EQ(region.language, api::Language::kFrench);
  ASSERT_EQ(region.returning.size(), 2u);
  EXPECT_EQ(region.returning[0].ns, "acme");
  EXPECT_EQ(region.returning[0].name, "payments");
  EXPECT_TRUE(region.returning[0].former);
  EXPECT_EQ(FormatTime(region.returning[0].created_until), "2026-12-18T16:40:00Z");
  EXPECT_FALSE(region.returning[1].former);
  EXPECT_EQ(region.returning[1].ns, "");

  Json odd = good;
  odd["use"] = "Whatever";
  EXPECT_EQ(region_of({good, odd, all}).returning.size(), 1u) << "what stands behind might not have been meant";
}

TEST(DecodeRegion, RateLimitsAndTheChosenKey) {
  const Json spec = Json::parse(R"({"tenantKeys": {
    "returning": [{"createdUntil": "2026-12-18T16:40:00Z", "use": "FormerKey", "keyUID": "k"}],
    "rateLimits": [{"namespace": "acme", "usesPerSecond": 5, "burst": 9}, {"usesPerSecond": 0}, {"usesPerSecond": 7}]}})");
  const Region region = Decoded(Object({{"spec", spec}}), DecodeRegion).value();
  EXPECT_EQ(region.returning.at(0).key_uid, "k");
  ASSERT_EQ(region.rate_limits.size(), 2u);
  EXPECT_EQ(region.rate_limits[0].ns, "acme");
  EXPECT_EQ(region.rate_limits[0].uses_per_second, 5);
  EXPECT_EQ(region.rate_limits[0].burst, 9);
  EXPECT_EQ(region.rate_limits[1].ns, "");
  EXPECT_EQ(region.rate_limits[1].burst, 0);
}

TEST(DecodePod, KeepsTheEndOfTheGracePeriod) {
  EXPECT_FALSE(Decoded(Object(Json::object()), DecodePod).value().deletion);
  const Json object = Object({{"metadata", {{"deletionTimestamp", "2026-12-18T16:40:00Z"}}}});
  EXPECT_EQ(FormatTime(Decoded(object, DecodePod).value().deletion.value()), "2026-12-18T16:40:00Z");
}

}  // namespace
}  // namespace rempart::keys::facts_test
