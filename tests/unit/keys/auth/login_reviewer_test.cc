#include "operator/keys/auth/login_reviewer.h"

#include <gtest/gtest.h>

#include <condition_variable>
#include <future>
#include <mutex>
#include <nlohmann/json.hpp>
#include <vector>

#include "operator/keys/auth/login.h"
#include "src/base/json.h"
#include "src/crypto/base64.h"
#include "tests/support/keys/fakes.h"
#include "tests/unit/keys/key_replica.h"

namespace rempart::keys::login_reviewer_test {
namespace {

std::string JwtOf(const std::string& ns, const std::string& pod, const std::string& signature = "fast") {
  Json claims = {{"exp", 1'800'000'000}};
  claims["kubernetes.io"]["namespace"] = ns;
  claims["kubernetes.io"]["pod"]["name"] = pod;
  std::string payload = crypto::EncodeBase64(claims.dump());
  std::erase(payload, '=');
  return "e30." + payload + "." + signature;
}

// Confirms what a token claims. It answers for the signature "slow" only after Release.
class Reviews final : public kube::Api {
 public:
  Result<kube::Reply> Do(const Call& call, std::stop_token) override {
    if (call.method == "GET") return Fail(Error::Transient("only the cache has pods"));
    const auto token = Json::parse(call.body)["spec"]["token"].get<std::string>();
    if (token.ends_with(".slow")) {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] { return released_; });
    }
    const kube::ObjectKey pod = ClaimedPod(token).value();
    Json status = {{"authenticated", true}, {"audiences", {"rempart-keys"}}};
    status["user"]["username"] = "system:serviceaccount:" + pod.ns + ":default";
    status["user"]["extra"]["authentication.kubernetes.io/pod-name"][0] = pod.name;
    status["user"]["extra"]["authentication.kubernetes.io/pod-uid"][0] = "uid-of-" + pod.name;
    return kube::Reply{201, Json{{"status", status}}.dump(), {}};
  }
  Status Stream(const std::string&, std::chrono::milliseconds, const http::Client::Sink&, std::stop_token) override {
    return {};
  }
  void Release() {
    const std::scoped_lock lock(mutex_);
    released_ = true;
    changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool released_ = false;
};

class LoginReviewerTest : public ::testing::Test {
 protected:
  LoginReviewerTest() {
    facts_.pods.Put(test::MakePod("app", "other"));
    young_.addresses.clear();
    facts_.pods.Put(young_);
  }
  std::vector<std::future<Result<ReviewedLogin>>> Begin(std::size_t count, const std::string& jwt,
                                                        const std::string& peer) {
    std::vector<std::future<Result<ReviewedLogin>>> logins(count);
    for (auto& login : logins)
      login = std::async(std::launch::async, [this, jwt, peer] { return reviewer_.Review(jwt, peer, {}); });
    return logins;
  }
  SimClock clock_;
  Reviews api_;
  test::KnownFacts facts_{"france", clock_};
  DirectReads reads_{api_, facts_, clock_};
  LoginReviewer reviewer_{api_, facts_, reads_, clock_, {}};
  Pod young_ = test::MakePod("young");
};

TEST_F(LoginReviewerTest, LoginsThatWaitForTheirPodBlockNobody) {
  auto logins = Begin(40, JwtOf("acme", "young"), "10.0.0.9");
  clock_.AwaitWaiters(40);
  EXPECT_EQ(reviewer_.Review(JwtOf("other", "app"), "10.0.0.7", {}).value().session.node, "fr-par-1");

  facts_.workloads.Put({test::MetaOf("acme", "web", "w"), {}});
  young_.owner = {OwnerKind::kWorkload, "web", "w"};
  young_.addresses = {"10.0.0.9"};
  facts_.pods.Put(young_);
  for (auto& login : logins) EXPECT_EQ(login.get().value().session.workload, "web");
}

TEST_F(LoginReviewerTest, NamingAnotherTenantsPodDoesNotFillItsQueue) {
  auto logins = Begin(40, JwtOf("other", "app", "slow"), "10.0.0.9");
  clock_.AwaitWaiters(36);  // four are at the API server
  EXPECT_TRUE(reviewer_.Review(JwtOf("other", "app"), "10.0.0.7", {}));
  clock_.Advance(std::chrono::seconds(2));
  api_.Release();
  Pod moved = test::MakePod("app", "other");
  moved.addresses = {"10.0.0.9"};
  facts_.pods.Put(moved);  // ends the wait of those that were reviewed
  for (auto& login : logins) {
    const auto session = login.get();
    EXPECT_TRUE(session || session.error().http_status == 429);
  }
}

TEST_F(LoginReviewerTest, WaitsWhileThePodHasItsOldAddress) {
  auto logins = Begin(1, JwtOf("other", "app"), "10.0.0.9");
  clock_.AwaitWaiters(1);
  Pod restarted = test::MakePod("app", "other");
  restarted.addresses = {"10.0.0.9"};
  facts_.pods.Put(restarted);
  EXPECT_TRUE(HasAddress(*logins[0].get().value().pod, "10.0.0.9"));
}

TEST_F(LoginReviewerTest, DoesNotWaitForAnAddressThatIsNotChecked) {
  LoginReviewer reviewer(api_, facts_, reads_, clock_, {.check_addresses = false});
  EXPECT_EQ(reviewer.Review(JwtOf("acme", "young"), "10.0.0.9", {}).value().session.pod, "young");
}

}  // namespace
}  // namespace rempart::keys::login_reviewer_test
