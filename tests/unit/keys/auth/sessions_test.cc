#include "operator/keys/auth/sessions.h"

#include <gtest/gtest.h>

#include <set>

#include "src/crypto/tokens.h"
#include "tests/unit/keys/fakes.h"

namespace rempart::keys::sessions_test {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

class SessionsTest : public ::testing::Test {
 protected:
  SessionPtr Open(Sessions& sessions, const std::string& pod = "web-1", Duration lasts = hours(1)) {
    Session who = test::SessionOf(test::MakePod(pod));
    who.expires = clock_.Now() + lasts;
    const auto session = sessions.Open(who);
    EXPECT_TRUE(session) << session.error().message;
    return session.value_or(nullptr);
  }
  SimClock clock_;
};

TEST_F(SessionsTest, ATokenLeadsToItsSession) {
  Sessions sessions(clock_, crypto::SecretBytes);
  const SessionPtr one = Open(sessions), two = Open(sessions);
  EXPECT_NE(one->token, two->token);
  EXPECT_NE(one->accessor, two->accessor);
  EXPECT_EQ(one->created, clock_.Now());
  EXPECT_EQ(sessions.Find(one->token), one);
  EXPECT_EQ(sessions.Find(two->token), two);

  std::string changed = one->token;
  changed.back() = changed.back() == '0' ? '1' : '0';
  for (const std::string& wrong : {std::string(), changed, one->accessor, one->token + "0", one->token.substr(1)})
    EXPECT_EQ(sessions.Find(wrong), nullptr) << wrong;

  sessions.End(*one);
  EXPECT_EQ(sessions.Find(one->token), nullptr);
  EXPECT_EQ(sessions.Find(two->token), two);
  sessions.End(*one);
}

TEST_F(SessionsTest, EndsWithTheLoginToken) {
  Sessions sessions(clock_, crypto::SecretBytes);
  const SessionPtr session = Open(sessions, "web-1", seconds(10));
  clock_.Advance(seconds(9));
  EXPECT_NE(sessions.Find(session->token), nullptr);
  clock_.Advance(seconds(1));
  EXPECT_EQ(sessions.Find(session->token), nullptr);
  EXPECT_EQ(sessions.size(), 0u);

  Session late = test::SessionOf(test::MakePod());
  late.expires = clock_.Now();
  EXPECT_EQ(sessions.Open(late).error().kind, ErrorKind::kDenied);
}

TEST_F(SessionsTest, NoneIsLongerThanADay) {
  Sessions sessions(clock_, crypto::SecretBytes);
  EXPECT_EQ(Open(sessions, "web-1", hours(10'000))->expires, clock_.Now() + hours(24));
}

TEST_F(SessionsTest, APodThatLogsInAgainAndAgainEndsItsOwnIdleOnes) {
  Sessions sessions(clock_, crypto::SecretBytes, {.per_pod = 2, .all = 100});
  const SessionPtr other = Open(sessions, "api-1"), one = Open(sessions), two = Open(sessions);
  EXPECT_NE(sessions.Find(one->token), nullptr);  // used later than `two`
  const SessionPtr three = Open(sessions);
  EXPECT_EQ(sessions.Find(two->token), nullptr);
  for (const SessionPtr& kept : {other, one, three}) EXPECT_EQ(sessions.Find(kept->token), kept);
}

TEST_F(SessionsTest, ThereIsRoomForSoManyInAll) {
  Sessions sessions(clock_, crypto::SecretBytes, {.per_pod = 10, .all = 3});
  std::vector<SessionPtr> opened;
  for (int i = 0; i < 5; ++i) opened.push_back(Open(sessions, "pod-" + std::to_string(i)));
  EXPECT_EQ(sessions.size(), 3u);
  EXPECT_EQ(sessions.Find(opened[1]->token), nullptr);
  EXPECT_NE(sessions.Find(opened[2]->token), nullptr);
}

TEST_F(SessionsTest, AllOfAPodEndWithIt) {
  Sessions sessions(clock_, crypto::SecretBytes);
  const SessionPtr one = Open(sessions), two = Open(sessions), other = Open(sessions, "api-1");
  sessions.EndPod(one->pod_uid);
  sessions.EndPod("unknown");
  EXPECT_EQ(sessions.Find(one->token), nullptr);
  EXPECT_EQ(sessions.Find(two->token), nullptr);
  EXPECT_EQ(sessions.size(), 1u);
}

TEST_F(SessionsTest, WithoutRandomnessThereIsNone) {
  Sessions sessions(clock_, [](std::size_t) -> Result<std::string> { return Fail(Error::Internal("none")); });
  Session who = test::SessionOf(test::MakePod());
  who.expires = clock_.Now() + hours(1);
  EXPECT_EQ(sessions.Open(who).error().kind, ErrorKind::kInternal);
}

}  // namespace
}  // namespace rempart::keys::sessions_test
