#include "operator/cli/common/field_managers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace rempart::cli::field_managers_test {
namespace {

using ::testing::HasSubstr;

Json Entry(const char* manager, const char* operation, const char* spec_fields) {
  return {{"manager", manager}, {"operation", operation}, {"fieldsV1", {{"f:spec", Json::parse(spec_fields)}}}};
}

Json KeyWith(const Json& entry) {
  return {{"kind", "TenantKey"},
          {"metadata", {{"name", "a"}, {"managedFields", Json::array({entry})}}},
          {"spec", {{"minVersion", 1}, {"disabledVersions", {2}}}}};
}

CommandResult Outcome(const Json& object, const char* spec) {
  CommandResult result;
  ReportGitConflict(FindGitConflict(object, {{"spec", Json::parse(spec)}}), result);
  return result;
}

TEST(GitConflict, FailsTheCommandOnlyIfAControllerRevertsTheField) {
  const auto retire = [](const char* manager, const char* operation, const char* spec = R"({"minVersion": 3})") {
    return Outcome(KeyWith(Entry(manager, operation, R"({"f:minVersion": {}})")), spec);
  };
  EXPECT_EQ(retire("kustomize-controller", "Apply").exit_code, 1);
  EXPECT_THAT(retire("argocd-controller", "Apply").error, HasSubstr("error: Argo CD sets another value"));
  EXPECT_EQ(retire("helm", "Apply").exit_code, 0);
  EXPECT_THAT(retire("helm", "Apply").error, HasSubstr("spec.minVersion: 3"));
  EXPECT_EQ(retire("kubectl-patch", "Update").error, "");
  EXPECT_EQ(retire("kustomize-controller", "Apply", R"({"minVersion": 1})").error, "");
}

TEST(GitConflict, InASetConcernsOnlyTheValuesThatGitHas) {
  const Json key = KeyWith(Entry("kustomize-controller", "Apply", R"({"f:disabledVersions": {"v:2": {}}})"));
  EXPECT_EQ(Outcome(key, R"({"disabledVersions": [2, 3]})").error, "");
  EXPECT_THAT(Outcome(key, R"({"disabledVersions": null})").error, HasSubstr("remove spec.disabledVersions"));
}

TEST(GitConflict, OfClientSideApplyIsReadFromItsAnnotation) {
  Json key = KeyWith(Entry("argocd-controller", "Update", R"({"f:minVersion": {}})"));
  EXPECT_EQ(Outcome(key, R"({"minVersion": 3})").error, "");
  key["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] = R"({"spec":{"minVersion":1}})";
  EXPECT_EQ(Outcome(key, R"({"minVersion": 3})").exit_code, 1);
}

TEST(RenamePluginManager, MergesTheFieldsOfBothNames) {
  Json key = KeyWith(Entry("rempart-plugin", "Update", R"({"f:minVersion": {}})"));
  EXPECT_TRUE(RenamePluginManager(key).is_null());
  key["metadata"]["managedFields"].push_back(Entry("kubectl-rempart", "Update", R"({"f:disabledVersions": {}})"));
  EXPECT_EQ(RenamePluginManager(key),
            Json::array({Entry("rempart-plugin", "Update", R"({"f:minVersion": {}, "f:disabledVersions": {}})")}));
}

}  // namespace
}  // namespace rempart::cli::field_managers_test
