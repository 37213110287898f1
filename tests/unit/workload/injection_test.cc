#include "operator/workload/injection.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "src/base/json.h"

namespace rempart::workload::injection_test {
namespace {

using ::testing::HasSubstr;

class InjectionTest : public ::testing::Test {
 protected:
  InjectionTest() {
    workload_.meta.key = {"acme", "web"};
    workload_.template_json =
        R"({"spec":{"containers":[{"name":"app"},{"name":"log","image":"registry.example/log"}]}})";
    release_->meta.key.name = "web-2";
    release_->airlock = "vendor";
    release_->channel = "web";
    release_->released_into = "france";
    release_->images = {{"web", "acme/web", "sha256:bb"}};
    airlock_->registry = "registry.example";
    airlock_->region = "france";
    airlock_->waves.push_back({.name = "all"});
    key_->allow = {{.workload = "web", .service_account = ""}};
    key_->ready = true;
    injection_.given = [this](const kube::ObjectKey&) { return given_; };
    injection_.release = [this](const std::string& name) { return name == "web-2" ? release_ : nullptr; };
    injection_.airlock = [this](const std::string&) { return airlock_; };
    injection_.tenant_key = [this](const kube::ObjectKey& key) { return key.name == "payments" ? key_ : nullptr; };
    injection_.key_service = [this] { return service_; };
  }
  void Update() { workload_.update = {"vendor", "web", {{"app", "web"}}}; }
  Injected Inject() {
    return injection_.For(std::make_shared<const api::TenantWorkload>(workload_), "france",
                          child_ ? &*child_ : nullptr);
  }
  Json Template(const Injected& injected) { return Json::parse(injected.workload->template_json.Text()); }
  std::string WaitsFor() {
    const auto injected = Inject();
    return injected.waits ? injected.waits->reason + ": " + injected.waits->message : "";
  }

  api::TenantWorkload workload_;
  std::optional<api::Child> child_;
  std::optional<std::string> given_;
  std::shared_ptr<const KeyService> service_ =
      std::make_shared<KeyService>(KeyService{"https://keys:8200", "rempart-keys", "PEM"});
  std::shared_ptr<api::Release> release_ = std::make_shared<api::Release>();
  std::shared_ptr<api::Airlock> airlock_ = std::make_shared<api::Airlock>();
  std::shared_ptr<api::TenantKey> key_ = std::make_shared<api::TenantKey>();
  InjectionDeps injection_;
};

TEST_F(InjectionTest, WhoAsksForNothingGetsTheTemplateAsItIs) {
  const auto injected = Inject();
  EXPECT_EQ(injected.workload->template_json.Text(), workload_.template_json.Text());
  EXPECT_TRUE(injected.version.empty() && !injected.waits);
}

TEST_F(InjectionTest, ImagesComeFromTheRelease) {
  Update();
  given_ = "web-2";
  const auto injected = Inject();
  ASSERT_FALSE(injected.waits) << injected.waits->message;
  EXPECT_EQ(injected.release, "web-2");
  EXPECT_EQ(Template(injected)["spec"]["containers"][0]["image"], "registry.example/acme/web@sha256:bb");
  EXPECT_EQ(Template(injected)["spec"]["containers"][1]["image"], "registry.example/log");
}

// After a restart the airlock has no plan yet, so the child keeps its images.
TEST_F(InjectionTest, WhatRunsStaysUntilThereIsAPlan) {
  Update();
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease: waiting for a release of channel web to pass through airlock"));
  child_.emplace().release = "web-2";
  child_->image_digests = {"sha256:bb"};
  EXPECT_EQ(Inject().release, "web-2");
  child_->release = "gone";
  EXPECT_THAT(WaitsFor(), HasSubstr("ReleaseMissing: there is no Release gone: the running pods are left unchanged"));
}

TEST_F(InjectionTest, ATenantsAnnotationChangesNoImage) {
  Update();
  child_.emplace().release = "web-2";
  child_->image_digests = {"sha256:aa"};
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease"));
  child_->release = "unsigned";
  workload_.release = "web-2";
  EXPECT_EQ(Inject().release, "web-2") << "the status decides";
}

TEST_F(InjectionTest, AReleaseThatWasNeverAdmittedIsNotWritten) {
  Update();
  release_->released_into.clear();
  child_.emplace().release = "web-2";
  child_->image_digests = {"sha256:bb"};
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease"));
  given_ = "web-2";
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease"));
}

// Another channel's images may be another program's.
TEST_F(InjectionTest, AWorkloadThatChangedItsChannelKeepsWhatItRuns) {
  Update();
  child_.emplace().release = "web-2";
  workload_.update->channel = "api";
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease: waiting for a release of channel api to pass"));
  workload_.update->channel = "web";
  workload_.update->airlock = "other";
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease: waiting for a release of channel web to pass through airlock"));
}

TEST_F(InjectionTest, ReportsWhyNoReleaseWillCome) {
  Update();
  airlock_->region = "germany";
  EXPECT_THAT(WaitsFor(), HasSubstr("Airlock vendor is for region germany, and this workload is in france"));
  child_.emplace().release = "web-2";
  EXPECT_THAT(WaitsFor(), HasSubstr("Airlock vendor is for region germany")) << "its images were let in elsewhere";
  airlock_->region = "france";
  child_.reset();
  airlock_->waves.clear();
  EXPECT_THAT(WaitsFor(), HasSubstr("no wave of airlock vendor selects the labels of this workload"));
}

TEST_F(InjectionTest, AnOwnImageServesUntilTheFirstRelease) {
  Update();
  workload_.template_json = R"({"spec":{"containers":[{"name":"app","image":"registry.example/own"}]}})";
  EXPECT_THAT(WaitsFor(), HasSubstr("WaitsForRelease")) << "the channel may have a newer image";
  given_ = "";
  const auto injected = Inject();
  EXPECT_FALSE(injected.waits);
  EXPECT_EQ(Template(injected)["spec"]["containers"][0]["image"], "registry.example/own");
}

TEST_F(InjectionTest, AnImageThatTheReleaseLacksIsNamed) {
  Update();
  workload_.update->images = {{"app", "db"}};
  given_ = "web-2";
  EXPECT_THAT(WaitsFor(), HasSubstr("spec.update.images.app: Release web-2 has no image db"));
  workload_.update->images = {{"none", "web"}};
  EXPECT_THAT(WaitsFor(), HasSubstr("spec.update.images.none: the template has no container of that name"));
}

TEST_F(InjectionTest, KeysBringTokenAuthorityAndEnvironment) {
  workload_.keys = {"payments"};
  const auto injected = Inject();
  ASSERT_FALSE(injected.waits) << injected.waits->message;
  const Json made = Template(injected);
  EXPECT_EQ(made["metadata"]["annotations"]["rempart.dev/keys-ca"], "PEM");
  const Json& sources = made["spec"]["volumes"][0]["projected"]["sources"];
  EXPECT_EQ(sources[0]["serviceAccountToken"]["audience"], "rempart-keys");
  for (const Json& container : made["spec"]["containers"]) {
    EXPECT_EQ(container["env"][0], Json::parse(R"({"name":"VAULT_ADDR","value":"https://keys:8200"})"));
    EXPECT_EQ(container["volumeMounts"].size(), 1u);
  }
}

TEST_F(InjectionTest, ARenewedAuthorityIsAnotherVersion) {
  workload_.keys = {"payments"};
  const auto before = Inject();
  EXPECT_EQ(Inject().version, before.version);
  service_ = std::make_shared<KeyService>(KeyService{"https://keys:8200", "rempart-keys", "NEW"});
  const auto after = Inject();
  EXPECT_NE(after.version, before.version);
  EXPECT_EQ(Template(after)["metadata"]["annotations"]["rempart.dev/keys-ca"], "NEW");
}

TEST_F(InjectionTest, WhatTheTenantSetStays) {
  workload_.keys = {"payments"};
  workload_.template_json =
      R"({"spec":{"containers":[{"name":"app","env":[{"name":"VAULT_ADDR","value":"http://127.0.0.1:8100"}]}]}})";
  const Json made = Template(Inject());
  EXPECT_EQ(made["spec"]["containers"][0]["env"][0]["value"], "http://127.0.0.1:8100");
  EXPECT_EQ(made["spec"]["containers"][0]["env"].size(), 3u);
}

TEST_F(InjectionTest, WaitsForItsKeysAndSaysSo) {
  workload_.keys = {"payments", "other"};
  EXPECT_EQ(WaitsFor(), "KeyMissing: spec.keys: there is no TenantKey other in this namespace");
  workload_.keys = {"payments"};
  key_->ready = false;
  EXPECT_EQ(WaitsFor(), "KeyNotReady: spec.keys: TenantKey payments is not ready yet");
  key_->allow = {{.workload = "", .service_account = "billing"}};
  EXPECT_THAT(WaitsFor(), HasSubstr("does not allow this workload: add {workload: web} to its spec.allow"));
  key_->ready = true;
  workload_.template_json = R"({"spec":{"serviceAccountName":"billing","containers":[]}})";
  EXPECT_EQ(WaitsFor(), "");
  injection_.key_service = nullptr;
  EXPECT_THAT(WaitsFor(), HasSubstr("install the chart with keys.enabled=true"));
}

}  // namespace
}  // namespace rempart::workload::injection_test
