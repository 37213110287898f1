#include "operator/keys/auth/sealed_sessions.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "operator/keys/auth/session_token.h"
#include "src/crypto/tokens.h"
#include "tests/support/keys/fakes.h"
#include "tests/support/temp_dir.h"

namespace rempart::keys::sealed_sessions_test {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

auto Members(const Session& s) {
  return std::tie(s.token, s.accessor, s.ns, s.service_account, s.service_account_uid, s.pod, s.pod_uid, s.node, s.role,
                  s.workload, s.created, s.expires);
}

class SealedSessionsTest : public ::testing::Test {
 protected:
  // Each one stands for another process on the same HSM and state folder.
  SealedSessions& Start(SessionCache::Limits limits = {}, bool load = true) {
    stores_.push_back(MakeFileRevocations(state_.path(), clock_));
    stores_.back()->Run({});
    all_.push_back(
        std::make_unique<SealedSessions>(hsm_, "france", *stores_.back(), clock_, crypto::SecretBytes, limits));
    if (load) {
      EXPECT_TRUE(all_.back()->Load());
    }
    return *all_.back();
  }
  Session Who(const std::string& pod = "web-1", const std::string& ns = "acme", Duration lasts = hours(1)) const {
    Session who = test::SessionOf(test::MakePod(pod, ns));
    who.expires = clock_.Now() + lasts;
    return who;
  }
  // "valid", "denied" or "unavailable".
  static std::string Check(SealedSessions& sessions, const std::string& token) {
    const auto found = sessions.Find(token, "10.0.0.7");
    if (found) return *found ? "valid" : "denied";
    return found.error().kind == ErrorKind::kTransient ? "unavailable" : found.error().ToString();
  }

  SimClock clock_;
  test::FakeToken hsm_;
  kube::test::TempDir state_;
  std::vector<std::unique_ptr<Revocations>> stores_;
  std::vector<std::unique_ptr<SealedSessions>> all_;
};

TEST_F(SealedSessionsTest, ATokenWorksAfterARestart) {
  Session who = Who();
  who.pod_uid = "0b9c1a52-7f0e-4d0c-9d55-3a1f6c2e8b47";
  who.service_account_uid = "5e7d2c10-aa31-4b6e-8f02-91c4d7e3b6a8";
  who.role = "any";
  who.workload = "web";
  SealedSessions& first = Start();
  const SessionPtr one = first.Open(who).value(), two = first.Open(who).value();
  EXPECT_NE(one->token, two->token);
  EXPECT_NE(one->accessor, two->accessor);
  EXPECT_EQ(one->created, clock_.Now());
  EXPECT_LT(one->token.size(), 200u);

  const SessionPtr found = Start().Find(one->token, "10.0.0.7").value();
  ASSERT_NE(found, nullptr);
  EXPECT_TRUE(Members(*found) == Members(*one));
  ASSERT_EQ(hsm_.labels().size(), 1u);
  EXPECT_EQ(hsm_.labels()[0], "rempart-login/france/" + one->token.substr(4, 12));
}

TEST_F(SealedSessionsTest, OnlyTheExactTokenIsAccepted) {
  SealedSessions& sessions = Start();
  const SessionPtr session = sessions.Open(Who()).value();
  const std::string& token = session->token;
  for (const std::string& wrong :
       {std::string(), session->accessor, token + "=", token + "==", token + "A", token + "\n", token.substr(1),
        token.substr(0, 17), "rks." + std::string(96, 'a'), token + std::string(5000, 'A')})
    EXPECT_EQ(Check(sessions, wrong), "denied") << wrong;
  for (std::size_t i = 17 + 16; i < token.size(); ++i) {  // the fake HSM ignores the IV
    std::string changed = token;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_EQ(Check(sessions, changed), "denied") << i;
  }
}

TEST(SessionToken, HasOneEncoding) {
  std::string token = FormatSessionToken({"0123456789ab", std::string(30, '\xff')});
  EXPECT_EQ(ParseSessionToken(token).value().sealed, std::string(30, '\xff'));
  std::ranges::replace(token, '_', '/');
  EXPECT_FALSE(ParseSessionToken(token));
  EXPECT_FALSE(ParseSessionToken(FormatSessionToken({"0123456789AB", std::string(30, 'x')})));
}

TEST(SessionToken, PacksEveryNameThatKubernetesAllows) {
  Session session;
  session.pod = session.node = session.service_account = std::string(253, 'x');
  session.role = std::string(32, 'a');
  session.workload = "-" + std::string(32, 'a') + "---";  // no UUID
  const std::string packed = PackSession(session).value();
  const Session read = UnpackSession(packed).value();
  EXPECT_TRUE(Members(read) == Members(session));
  for (std::size_t size = 0; size < packed.size(); ++size) EXPECT_FALSE(UnpackSession(packed.substr(0, size))) << size;
  EXPECT_FALSE(UnpackSession(packed + "x"));
  session.pod += "x";
  EXPECT_EQ(PackSession(session).error().kind, ErrorKind::kDenied);
}

TEST_F(SealedSessionsTest, ExpiresWithTheLoginTokenAndWithinADay) {
  SealedSessions& sessions = Start();
  EXPECT_EQ(sessions.Open(Who("web-1", "acme", hours(10'000))).value()->expires, clock_.Now() + hours(24));
  const std::string lasting = sessions.Open(Who("web-1", "acme", hours(1)), true).value()->token;
  clock_.Advance(std::chrono::years(3));
  EXPECT_TRUE(sessions.Find(lasting, "10.0.0.1").value()) << "only its pod's end ends it";
  EXPECT_EQ(sessions.Open(Who("web-1", "acme", seconds(0))).error().kind, ErrorKind::kDenied);
  const std::string token = sessions.Open(Who("web-1", "acme", seconds(10))).value()->token;
  clock_.Advance(seconds(9));
  EXPECT_EQ(Check(sessions, token), "valid");
  clock_.Advance(seconds(1));
  EXPECT_EQ(Check(sessions, token), "denied");
  EXPECT_EQ(Check(Start(), token), "denied");
  EXPECT_TRUE(sessions.Load());
  EXPECT_EQ(sessions.size(), 1u);
}

TEST_F(SealedSessionsTest, ARevocationSurvivesARestart) {
  SealedSessions& sessions = Start();
  const SessionPtr one = sessions.Open(Who()).value(), two = sessions.Open(Who()).value();
  ASSERT_TRUE(sessions.Revoke(*one));
  for (SealedSessions* process : {&sessions, &Start()}) {
    EXPECT_EQ(Check(*process, one->token), "denied");
    EXPECT_EQ(Check(*process, one->token), "denied") << "from the cache";
    EXPECT_EQ(Check(*process, two->token), "valid");
  }
}

TEST_F(SealedSessionsTest, AGoodTokenIsNeverDeniedWhileTheHsmIsUnavailable) {
  const std::string token = Start().Open(Who()).value()->token;
  SealedSessions& sessions = Start({}, false);
  EXPECT_FALSE(sessions.CheckReady());
  EXPECT_EQ(Check(sessions, token), "unavailable");
  ASSERT_TRUE(sessions.Load());
  EXPECT_TRUE(sessions.CheckReady());
  for (const Error& error : {Error::Transient("timeout"), Error::Denied("wrong PIN"), Error::NotFound("no key")}) {
    hsm_.Fail_(error);
    EXPECT_EQ(Check(sessions, token), "unavailable");
    EXPECT_EQ(sessions.Open(Who()).error().kind, ErrorKind::kTransient);
    EXPECT_EQ(sessions.Load().error().kind, ErrorKind::kTransient);
  }
  hsm_.Fail_(std::nullopt);
  EXPECT_EQ(Check(sessions, token), "valid");
}

TEST_F(SealedSessionsTest, FindsAnotherReplicasKeyAndSearchesOnceASecond) {
  SealedSessions& sessions = Start();
  const std::string unknown = FormatSessionToken({"ffffffffffff", std::string(40, 'x')});
  EXPECT_EQ(Check(sessions, unknown), "denied");
  EXPECT_EQ(Check(sessions, unknown), "denied") << "remembered, so it does not wait for another search";

  ASSERT_TRUE(hsm_.Make("rempart-login/france/000000000000", pkcs11::KeyType::kAes256));
  const std::string token = Start().Open(Who()).value()->token;
  ASSERT_TRUE(token.starts_with("rks.000000000000."));
  auto answer = std::async(std::launch::async, [&] { return Check(sessions, token); });
  clock_.AwaitWaiters(1);
  clock_.Advance(seconds(1));
  EXPECT_EQ(answer.get(), "valid");
}

TEST_F(SealedSessionsTest, DestroyingTheLoginKeyEndsAllSessions) {
  SealedSessions& sessions = Start();
  const std::string old = sessions.Open(Who()).value()->token;
  ASSERT_TRUE(hsm_.Destroy(hsm_.labels().at(0)));
  const std::string fresh = sessions.Open(Who()).value()->token;
  EXPECT_EQ(Check(sessions, old), "denied");
  EXPECT_EQ(Check(sessions, fresh), "valid");
}

// With a failing HSM, only cached tokens are valid.
TEST_F(SealedSessionsTest, ATenantEvictsOnlyItsOwnEntries) {
  SealedSessions& sessions = Start({.per_pod = 2, .all = 5});
  const std::string quiet = sessions.Open(Who("api-1", "quiet")).value()->token;
  const std::string first = sessions.Open(Who()).value()->token;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(sessions.Open(Who("pod-" + std::to_string(i))));
  EXPECT_EQ(sessions.size(), 5u);
  hsm_.Fail_(Error::Transient("timeout"));
  EXPECT_EQ(Check(sessions, quiet), "valid");
  EXPECT_EQ(Check(sessions, first), "unavailable");
  hsm_.Fail_(std::nullopt);
  EXPECT_EQ(Check(sessions, first), "valid") << "eviction ends no session";
}

TEST_F(SealedSessionsTest, APodsEntriesAreBoundedAndGoWithIt) {
  SealedSessions& sessions = Start({.per_pod = 2});
  ASSERT_TRUE(sessions.Open(Who("api-1")));
  const std::string one = sessions.Open(Who()).value()->token, two = sessions.Open(Who()).value()->token;
  EXPECT_EQ(Check(sessions, one), "valid");
  ASSERT_TRUE(sessions.Open(Who()));
  hsm_.Fail_(Error::Transient("timeout"));
  EXPECT_EQ(Check(sessions, one), "valid");
  EXPECT_EQ(Check(sessions, two), "unavailable");
  sessions.EndPod(Who().pod_uid);
  sessions.EndPod("unknown");
  EXPECT_EQ(sessions.size(), 1u);
}

TEST_F(SealedSessionsTest, NoSessionWithoutRandomness) {
  Start();
  SealedSessions sessions(hsm_, "france", *stores_.back(), clock_,
                          [](std::size_t) -> Result<std::string> { return Fail(Error::Internal("none")); });
  ASSERT_TRUE(sessions.Load());
  EXPECT_EQ(sessions.Open(Who()).error().kind, ErrorKind::kInternal);
}

}  // namespace
}  // namespace rempart::keys::sealed_sessions_test
