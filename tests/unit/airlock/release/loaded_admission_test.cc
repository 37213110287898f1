#include "operator/airlock/release/loaded_admission.h"

#include <gtest/gtest.h>

namespace rempart::airlock::loaded_admission_test {
namespace {

using Enforcement = api::RegionRules::Enforcement;

struct LoadedAdmissionTest : ::testing::Test {
  LoadedAdmissionTest() {
    SetMode(Enforcement::kEnforce);
    for (const std::string name : {"canary", "production", "platform"}) {
      api::Namespace ns;
      ns.meta.key.name = name;
      ns.region = name == "platform" ? "" : "france";
      caches.namespaces.Put(ns);
    }
    release.state = "RollingOut";
    release.images.emplace_back().digest = "sha256:1";
  }
  void SetMode(Enforcement mode) {
    api::SovereignRegion region;
    region.meta.key.name = "france";
    region.rules.enforcement = mode;
    region.rules.images.emplace(api::RegionRules::Images()).require_release = true;
    caches.regions.Put(region);
  }
  LoadedAdmission View() const { return {caches, "france", loaded}; }
  // The namespaces that wait.
  std::string Waiting() const {
    std::string names;
    for (const std::string ns : {"canary", "production", "platform"})
      if (View().IsAwaitedIn(release, ns)) names += ns + " ";
    return names;
  }

  cache::Caches caches;
  api::Release release;
  std::shared_ptr<api::ReleaseAdmission> loaded = std::make_shared<api::ReleaseAdmission>();
};

TEST_F(LoadedAdmissionTest, ANamespaceWaitsUntilItsWaveIsLoaded) {
  EXPECT_EQ(Waiting(), "canary production platform ");
  EXPECT_TRUE(View().DeniesEverywhere(release));
  loaded->released = {"sha256:1"};
  loaded->restricted = {{"sha256:1", {"web-1"}}};
  EXPECT_EQ(Waiting(), "canary production ") << "no policy applies outside the region";
  EXPECT_FALSE(View().DeniesEverywhere(release));
  loaded->restricted["sha256:1"].insert("vendor/first");
  loaded->waves = {{"canary", {"vendor/first"}}, {"production", {"vendor/last"}}};
  EXPECT_EQ(Waiting(), "production ");
  EXPECT_TRUE(View().DeniesSomewhere(release));
  loaded->restricted.clear();
  EXPECT_EQ(Waiting(), "");
  EXPECT_FALSE(View().DeniesSomewhere(release));
}

TEST_F(LoadedAdmissionTest, ARollbackDoesNotWaitForAFirstConfirmation) {
  loaded = nullptr;
  EXPECT_NE(Waiting(), "");
  for (const char* state : {"RolledOut", "GoingBack"}) {
    release.state = state;
    EXPECT_EQ(Waiting(), "") << state;
  }
}

TEST_F(LoadedAdmissionTest, ANamespaceThatGoesForwardWaitsForItsException) {
  release.state = "WentBack";
  release.forward = {"canary"};
  loaded->released = {"sha256:1"};
  loaded->restricted = {{"sha256:1", {"web-1"}}};
  EXPECT_EQ(Waiting(), "canary ");
  loaded->restricted["sha256:1"].insert("web-1/forward");
  loaded->waves["canary"] = {"web-1/forward"};
  EXPECT_EQ(Waiting(), "");
}

TEST_F(LoadedAdmissionTest, NothingWaitsWhereNoImageIsDenied) {
  SetMode(Enforcement::kAudit);
  EXPECT_EQ(Waiting(), "");
  EXPECT_FALSE(View().DeniesSomewhere(release));
}

}  // namespace
}  // namespace rempart::airlock::loaded_admission_test
