// Tests calls against scripted servers, both correct and faulty.
#include "src/rest/caller.h"

#include <gmock/gmock.h>

#include <array>
#include <thread>

#include "tests/support/http/fixture.h"

namespace rempart::rest::caller_test {
namespace {

using http::testing::Authority;
using http::testing::Connection;
using http::testing::Event;
using http::testing::RawServer;
using http::testing::SeenRequest;
using http::testing::WithTls;
using std::chrono::milliseconds;
using ::testing::HasSubstr;

constexpr milliseconds kEnough{3000};  // to connect and send a request on a machine that is busy
constexpr std::size_t kTenMegabytes = 10 * 1024 * 1024;

class CallerTest : public ::testing::Test {
 public:
  Service At(const RawServer& server, const std::string& path = "") const {
    return {server.origin() + path, Authority().certificate_pem};
  }
  Result<Answer> Ask(const RawServer& server, const Call& call = {}) { return caller->Do(At(server), call, {}); }
  // Returns the error message of a call to a server with this behaviour.
  std::string WhyNot(const RawServer::Behaviour& behaviour, RawServer::Options options = WithTls(),
                     const Call& call = {}) {
    const RawServer server(std::move(options), behaviour);
    const auto answer = Ask(server, call);
    return answer ? "answered " + std::to_string(answer->status) : answer.error().message;
  }

  std::unique_ptr<Caller> caller = MakeCaller("rempart-test");
};

TEST_F(CallerTest, AQueryIsEncodedBehindTheAddressOwnPath) {
  std::string line, header;
  const RawServer server(WithTls(), RawServer::Loop([&](Connection& connection, const SeenRequest& request) {
                           line = request.line;
                           header = request.header;
                           connection.Answer("{}", "200 OK", "Content-Type: application/json\r\n");
                         }));
  const Call call{.path = "api/v1/query", .query = {{"query", "a{b=\"c\"} + 1 & d"}}, .token = "t0ken"};
  const auto answer = caller->Do(At(server, "/prometheus"), call, {});
  ASSERT_TRUE(answer) << answer.error().ToString();
  EXPECT_EQ(answer->status, 200);
  EXPECT_EQ(answer->body, "{}");
  EXPECT_THAT(answer->content_type, HasSubstr("application/json"));
  EXPECT_EQ(line, "GET /prometheus/api/v1/query?query=a%7Bb%3D%22c%22%7D%20%2B%201%20%26%20d HTTP/1.1");
  EXPECT_THAT(header, HasSubstr("Authorization:Bearer t0ken\r\n"));
  EXPECT_THAT(header, HasSubstr("User-Agent:rempart-test\r\n"));
}

TEST_F(CallerTest, ADocumentIsPostedAndAConnectionIsKept) {
  std::string body;
  const RawServer server(WithTls(), RawServer::Loop([&](Connection& connection, const SeenRequest& request) {
                           body = request.body;
                           connection.Answer("ok");
                         }));
  const Call call{.method = "POST", .json = R"({"text":"é"})"};
  // cpprestsdk returns a connection to its pool shortly after the response.
  int calls = 0;
  for (; calls < 100 && server.connections() == calls; ++calls)
    ASSERT_TRUE(caller->Do(At(server, "/hook?key=1"), call, {}));
  EXPECT_EQ(body, call.json);
  EXPECT_LT(server.connections(), calls);
}

TEST_F(CallerTest, TheServersCertificateIsVerified) {
  const auto answer = [](Connection& connection) {
    if (connection.Handshake() && connection.Read()) connection.Answer("no");
  };
  const RawServer server(WithTls(), answer);
  const auto stranger = http::testing::MakeAuthority("stranger");
  for (const std::string& ca : {stranger.certificate_pem, std::string()}) {
    const auto refused = caller->Do({server.origin(), ca}, {}, {});
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, HasSubstr("certificate verify failed"));
  }
  const auto other = http::testing::Issue(Authority(), {.common_name = "127.0.0.1", .names = {"elsewhere.example"}});
  EXPECT_THAT(WhyNot(answer, {.certificate = other}), HasSubstr("certificate verify failed"));
  const auto old = http::testing::Issue(Authority(), {.addresses = {"127.0.0.1"}, .valid_until = -60});
  EXPECT_THAT(WhyNot(answer, {.certificate = old}), HasSubstr("certificate verify failed"));
}

TEST_F(CallerTest, NoRedirectIsFollowed) {
  const RawServer server(WithTls(), RawServer::Loop([&](Connection& connection, const SeenRequest& request) {
                           if (request.line.starts_with("GET / "))
                             connection.Answer("", "302 Found", "Location: /elsewhere\r\n");
                           else
                             connection.Answer("followed");
                         }));
  const auto answer = Ask(server);
  ASSERT_TRUE(answer) << answer.error().ToString();
  EXPECT_EQ(answer->status, 302);
}

// The server keeps sending, so no idle timeout fires.
TEST_F(CallerTest, ADeadlineHoldsForTheWholeExchange) {
  Event ended;
  const RawServer server(WithTls(), [&](Connection& connection) {
    (void)connection.Handshake();
    (void)connection.Read();
    (void)connection.Write("HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n");
    while (connection.Write("x")) std::this_thread::sleep_for(milliseconds(5));
    ended.Set();
  });
  const auto late = Ask(server, {.deadline = kEnough});
  ASSERT_FALSE(late);
  EXPECT_THAT(late.error().message, HasSubstr("timed out after 3000 ms"));
  EXPECT_TRUE(ended.Wait()) << "the connection was left open";
}

TEST_F(CallerTest, WhoeverStallsMayHaveTakenTheCall) {
  const RawServer server(WithTls(), [](Connection& connection) {
    (void)connection.Handshake();
    (void)connection.Read();
    (void)connection.AwaitClosed();
  });
  const auto late = Ask(server, {.method = "POST", .json = "{}", .deadline = kEnough});
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().reason, kNoAnswer);
  const RawServer silent(WithTls(), [](Connection& connection) { (void)connection.AwaitClosed(); });
  const auto never = Ask(silent, {.method = "POST", .json = "{}", .deadline = milliseconds(300)});
  ASSERT_FALSE(never);
  EXPECT_EQ(never.error().reason, "") << "without a handshake nothing was sent";
}

TEST_F(CallerTest, AStopEndsACall) {
  Event asked;
  const RawServer server(WithTls(), [&](Connection& connection) {
    (void)connection.Handshake();
    (void)connection.Read();
    asked.Set();
    (void)connection.AwaitClosed();
  });
  std::stop_source stop;
  const std::jthread stopper([&] {
    asked.Wait();
    stop.request_stop();
  });
  const auto answer = caller->Do(At(server), {.deadline = std::chrono::minutes(1)}, stop.get_token());
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().kind, ErrorKind::kCancelled);
}

// Closing the socket while another thread starts its next read would crash the process.
TEST_F(CallerTest, AStopWhileTheAnswerArrivesLeavesTheCallerUsable) {
  constexpr std::size_t kCalls = 100;
  std::array<std::stop_source, kCalls> stops;
  const RawServer server(WithTls(), [&](Connection& connection) {
    (void)connection.Handshake();
    const auto request = connection.Read();
    if (!request) return;
    const std::size_t call = std::stoul(request->body);
    if (call == kCalls) return (void)connection.Answer("ok");
    (void)connection.Write("HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n");
    for (std::size_t sent = 0; sent < 99'999 && connection.Write("x"); ++sent)
      if (sent == call) stops.at(call).request_stop();
    (void)connection.AwaitClosed();
  });
  for (std::size_t call = 0; call < kCalls; ++call) {
    const auto answer =
        caller->Do(At(server), {.method = "POST", .json = std::to_string(call)}, stops.at(call).get_token());
    ASSERT_FALSE(answer);
    ASSERT_EQ(answer.error().kind, ErrorKind::kCancelled) << answer.error().message;
  }
  EXPECT_TRUE(Ask(server, {.method = "POST", .json = std::to_string(kCalls)}));
}

TEST_F(CallerTest, ALongerBodyThanItSaidIsCutAndAShorterOneRefused) {
  const auto says = [](std::string_view head, std::string_view body) {
    return [head, body](Connection& connection) {
      (void)connection.Handshake();
      (void)connection.Read();
      (void)connection.Write("HTTP/1.1 200 OK\r\n" + std::string(head) + "\r\n\r\n" + std::string(body));
    };
  };
  EXPECT_THAT(WhyNot(says("Content-Length: 10", "four")), HasSubstr("Failed to read response body"));
  const RawServer longer(WithTls(), says("Content-Length: 4", "four and more"));
  const auto cut = Ask(longer);
  ASSERT_TRUE(cut) << cut.error().ToString();
  EXPECT_EQ(cut->body, "four");
  // Invalid sizes.
  EXPECT_THAT(WhyNot(says("Transfer-Encoding: chunked", "-2\r\nx\r\n0\r\n\r\n")), HasSubstr("larger than"));
  EXPECT_THAT(WhyNot(says("Transfer-Encoding: chunked", "ffffffffffffffff\r\nx\r\n")), HasSubstr("chunked"));
}

// Each response is rejected while it arrives, so the server cannot finish sending it.
TEST_F(CallerTest, TenMegabytesAreTooMuch) {
  for (const char* head : {"Content-Length: 10485760\r\n\r\n", "Connection: close\r\n\r\n",
                           "Transfer-Encoding: chunked\r\n\r\na00000\r\n", "X-Long: "}) {
    std::size_t taken = 0;
    const auto floods = [&](Connection& connection) {
      connection.ShrinkSendBuffer();
      (void)connection.Handshake();
      (void)connection.Read();
      (void)connection.Write(std::string("HTTP/1.1 200 OK\r\n") + head);
      const std::string piece(16 * 1024, 'x');
      while (taken < kTenMegabytes && connection.Write(piece)) taken += piece.size();
    };
    EXPECT_THAT(WhyNot(floods), HasSubstr("larger than 256 KiB")) << head;
    EXPECT_LT(taken, kTenMegabytes) << head;
  }
}

TEST_F(CallerTest, NothingOfAnAddressButItsOriginIsShown) {
  int port = 0;
  {
    const RawServer gone(WithTls(), [](Connection&) {});
    port = gone.port();
  }
  const auto nobody =
      caller->Do({"https://127.0.0.1:" + std::to_string(port) + "/hooks/s3cret?key=s3cret", ""}, {}, {});
  ASSERT_FALSE(nobody);
  EXPECT_THAT(nobody.error().message, HasSubstr("https://127.0.0.1:" + std::to_string(port)));
  EXPECT_THAT(nobody.error().message, ::testing::Not(HasSubstr("s3cret")));
}

TEST(Address, IsHttpsOrLoopback) {
  for (const char* good : {"https://prometheus.monitoring:9090", "https://chat.sas.example/hooks/a%20b?key=1&x=%C3%A9",
                           "http://127.0.0.1:9090/prometheus", "https://192.0.2.1"})
    EXPECT_TRUE(CheckAddress(good)) << good;
  for (const char* bad : {"", "prometheus:9090", "http://prometheus.monitoring:9090", "https://", "https://a b/",
                          "https://user:word@chat.example/", "https://chat.example/a b", "https://chat.example/#top",
                          "https://[fd00::1]:9090", "ftp://chat.example", "https://chat.example:0/"})
    EXPECT_FALSE(CheckAddress(bad)) << bad;
  EXPECT_EQ(OriginOf("https://chat.sas.example/hooks/s3cret"), "https://chat.sas.example");
  EXPECT_EQ(HostOf("https://Chat.sas.example:8443/hooks/s3cret"), "chat.sas.example");
}

TEST_F(CallerTest, WhatWasTakenIsNotForRepeatingWhateverTheBody) {
  const RawServer server(WithTls(), RawServer::Loop([](Connection& connection, const SeenRequest&) {
                           connection.Answer(std::string(8192, 'x'));
                         }));
  const auto answer = Ask(server, {.method = "POST", .json = "{}", .max_answer_bytes = 1024});
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().reason, kNoAnswer);
}

TEST(Address, PlainHttpNeedsTheSetting) {
  EXPECT_TRUE(CheckAddress("http://prometheus.monitoring:9090", true));
  EXPECT_FALSE(CheckAddress("http://user:word@prometheus.monitoring", true));
  EXPECT_EQ(ParseAddress("http://mimir.monitoring/prometheus").value().port, 80);
  EXPECT_EQ(OriginOf("http://chat.example:443/hooks/s3cret"), "http://chat.example:443");
}

TEST(Token, IsBearerOrBasic) {
  for (const char* text : {"t0ken", "t0ken\r\nmore", "Bearer t0ken\n"}) EXPECT_EQ(ParseToken(text), "t0ken");
  EXPECT_EQ(ParseToken("Basic dTpw\n"), "Basic dTpw");
}

TEST_F(CallerTest, SendsTheSameRequestWithAndWithoutTls) {
  for (const RawServer::Options& options : {WithTls(), RawServer::Options{}}) {
    const RawServer server(options, RawServer::Loop([](Connection& connection, const SeenRequest& request) {
                             connection.Answer(request.line + request.header + request.body);
                           }));
    const Call call{.method = "POST",
                    .path = "q",
                    .query = {{"b", "+"}},
                    .json = "{}",
                    .token = "Basic dTpw",
                    .headers = {{"X-Scope-OrgID", "a|b"}}};
    const std::string seen = caller->Do(At(server, "/select/1:2/?a=1"), call, {}).value().body;
    EXPECT_THAT(seen, HasSubstr("POST /select/1:2/q?a=1&b=%2B HTTP/1.1"));
    for (const char* part :
         {"X-Scope-OrgID: ?a[|]b", "Authorization: ?Basic dTpw", "Content-Type: ?application/json", "[{][}]$"})
      EXPECT_THAT(seen, ::testing::ContainsRegex(part));
    EXPECT_THAT(Ask(server).value().body, HasSubstr("GET / HTTP/1.1"));
    EXPECT_FALSE(Ask(server, {.headers = {{"A", "b\r\nC: d"}}}));
  }
}

// 0.0.0.0 is not a loopback address, but Linux connects it to this test's own server.
TEST_F(CallerTest, PlainHttpBeyondLoopbackWorksOnlyIfAllowed) {
  const RawServer server({},
                         RawServer::Loop([](Connection& connection, const SeenRequest&) { connection.Answer("ok"); }));
  EXPECT_FALSE(caller->Do({.address = server.origin("0.0.0.0")}, {}, {}));
  EXPECT_EQ(server.connections(), 0);
  const auto answer = caller->Do({.address = server.origin("0.0.0.0"), .allow_plain_http = true}, {}, {});
  ASSERT_TRUE(answer) << answer.error().message;
  EXPECT_EQ(answer->body, "ok");
}

TEST_F(CallerTest, PlainAnswersAreBounded) {
  for (const char* head : {"\r\n", "Transfer-Encoding: chunked\r\n\r\na00000\r\n", "X-Long: "}) {
    const auto floods = [head](Connection& connection) {
      (void)connection.Read();
      (void)connection.Write(std::string("HTTP/1.1 200 OK\r\n") + head + std::string(kTenMegabytes, 'x'));
    };
    EXPECT_THAT(WhyNot(floods, {}), HasSubstr("larger than")) << head;
  }
}

TEST_F(CallerTest, APlainCallThatTimesOutMayHaveArrived) {
  const RawServer server({}, [](Connection& connection) {
    (void)connection.Read();
    (void)connection.AwaitClosed();
  });
  const auto late = caller->Do(At(server, "/hooks/s3cret"), {.method = "POST", .json = "{}", .deadline = kEnough}, {});
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().reason, kNoAnswer);
  EXPECT_THAT(late.error().message, ::testing::Not(HasSubstr("s3cret")));
}

}  // namespace
}  // namespace rempart::rest::caller_test
