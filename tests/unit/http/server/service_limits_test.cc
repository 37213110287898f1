// Tests that a misbehaving client of the HTTPS service affects only itself.
#include <gmock/gmock.h>

#include <atomic>
#include <latch>
#include <thread>
#include <vector>

#include "tests/unit/http/server/service_fixture.h"

namespace rempart::http::testing::service_limits_test {
namespace {

using std::chrono::milliseconds;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST_F(ServiceTest, RefusesLargeHeaders) {
  const int port = Start(Echo);
  EXPECT_THAT(TlsPeer(port).Ask("GET", "/", "", "X: " + std::string(15'000, 'x') + "\r\n"),
              StartsWith("HTTP/1.1 200 "));
  for (const std::size_t size : {17'000, 500'000}) {
    TlsPeer peer(port);
    peer.Send("GET / HTTP/1.1\r\nX: " + std::string(size, 'x') + "\r\n\r\n");
    const std::string answer = peer.ReadAll();
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 431 ")) << size;
    EXPECT_THAT(answer, EndsWith("larger than 16384 bytes\n"));
  }
  TlsPeer chunk(port);
  chunk.Send("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5;" + std::string(100'000, 'x'));
  EXPECT_THAT(chunk.ReadAll(), StartsWith("HTTP/1.1 431 "));
}

TEST_F(ServiceTest, RefusesLargeBodies) {
  error_body = [](int status, std::string_view why) { return std::to_string(status) + "!" + std::string(why); };
  const int port = Start(Echo, {.body_bytes = 100'000});
  EXPECT_THAT(TlsPeer(port).Ask("PUT", "/", std::string(100'000, 'x')), StartsWith("HTTP/1.1 200 "));
  TlsPeer announced(port);
  announced.Send("PUT / HTTP/1.1\r\nContent-Length: 100001\r\nExpect: 100-continue\r\n\r\n");
  const std::string answer = announced.ReadAll();
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(answer, HasSubstr("Content-Type: application/json\r\n"));
  EXPECT_THAT(answer, EndsWith("413!the body is larger than 100000 bytes"));
  TlsPeer sent(port);
  sent.Send("PUT / HTTP/1.1\r\nContent-Length: 5000000\r\n\r\n" + std::string(5'000'000, 'x'));
  EXPECT_THAT(sent.ReadAll(), EndsWith("413!the body is larger than 100000 bytes")) << "not lost in a reset";
  TlsPeer chunks(port);
  chunks.Send("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
  for (int i = 0; i < 11 && chunks.Send("2710\r\n" + std::string(10'000, 'x') + "\r\n"); ++i) {
  }
  EXPECT_THAT(chunks.ReadAll(), StartsWith("HTTP/1.1 413 "));
}

TEST_F(ServiceTest, HasRoomForSmallBodiesWhenLargeOnesFillIt) {
  std::latch held(1);
  Event release;
  const int port = Start(
      [&](const ServiceRequest& request, std::stop_token) -> ServiceReply {
        if (request.target == "/hold") {
          held.count_down();
          release.Wait();
        }
        return {.body = std::to_string(request.body.size())};
      },
      {.bodies_bytes = 1'500'000});
  std::jthread first(
      [&] { EXPECT_THAT(TlsPeer(port).Ask("PUT", "/hold", std::string(1'000'000, 'x')), EndsWith("1000000")); });
  held.wait();
  EXPECT_THAT(TlsPeer(port).Ask("PUT", "/", std::string(60'000, 'x')), EndsWith("60000"));
  TlsPeer second(port);
  second.Send("PUT / HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n" + std::string(1'000'000, 'x'));
  EXPECT_THAT(second.ReadAll(), StartsWith("HTTP/1.1 503 "));
  TlsPeer liar(port);
  liar.Send("PUT / HTTP/1.1\r\nContent-Length: 30000000\r\n\r\nx");
  EXPECT_THAT(TlsPeer(port).Ask("PUT", "/", std::string(400'000, 'x')), EndsWith("400000"))
      << "what is announced costs nothing";
  release.Set();
  first.join();
  EXPECT_THAT(TlsPeer(port).Ask("PUT", "/", std::string(1'000'000, 'x')), EndsWith("1000000"))
      << "the room is free again";
}

TEST_F(ServiceTest, RefusesWhatIsNotHttp) {
  const int port = Start(Echo);
  for (const std::string text :
       {"hello\r\n\r\n", "GET /\r\n\r\n", "GET / HTTP/1.1\r\nA B: c\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        "PUT / HTTP/1.1\r\nContent-Length: x\r\n\r\n", "PUT / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n",
        "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n0\r\n\r\n",
        "PUT / HTTP/1.1\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nabcd"}) {
    TlsPeer peer(port);
    peer.Send(text);
    EXPECT_THAT(peer.ReadAll(), StartsWith("HTTP/1.1 400 ")) << text;
  }
}

TEST_F(ServiceTest, CutsSlowRequests) {
  const int port = Start(Echo, {.request_time = milliseconds(300), .idle_time = milliseconds(900)});
  TlsPeer slow(port);
  std::jthread drip([&](std::stop_token stop) {
    slow.Send("PUT / HTTP/1.1\r\nContent-Length: 1000\r\n\r\n");
    while (!stop.stop_requested() && slow.Readable(20) == false && slow.Send("x")) {
    }
  });
  drip.join();
  EXPECT_THAT(slow.ReadAll(), StartsWith("HTTP/1.1 408 "));
  TlsPeer half(port);
  half.Send("GET /half");
  EXPECT_THAT(half.ReadAll(), StartsWith("HTTP/1.1 408 "));
  TlsPeer silent(port);
  const auto start = std::chrono::steady_clock::now();
  EXPECT_EQ(silent.ReadAll(), "") << "a connection without a request is closed without a word";
  EXPECT_GE(std::chrono::steady_clock::now() - start, milliseconds(800));
  TlsPeer kept(port);
  EXPECT_THAT(kept.Ask("GET", "/"), EndsWith("GET /: "));
  EXPECT_EQ(kept.ReadAll(), "") << "and so is one that has had its answer";
  TlsPeer mute(port, {.handshake = false});
  EXPECT_THAT(mute.ReadAllPlain(), ::testing::AnyOf("", "<reset>")) << "nor does a handshake take for ever";
}

// A load balancer's TCP health check does this.
TEST_F(ServiceTest, OutlivesConnectionsThatCloseWithoutAWord) {
  const int port = Start(Echo);
  for (int i = 0; i < 20; ++i) TlsPeer(port, {.handshake = false});
  TlsPeer peer(port);
  EXPECT_THAT(peer.Ask("GET", "/"), EndsWith("GET /: "));
}

TEST_F(ServiceTest, CutsClientsThatDoNotReadTheAnswer) {
  const int port = Start(
      [&](const ServiceRequest& request, std::stop_token) -> ServiceReply {
        ServiceReply reply{.body = "small"};
        if (request.target == "/large") reply.body.resize(30'000'000, 'x');
        return reply;
      },
      {.request_time = milliseconds(300)});
  TlsPeer lazy(port, {.receive_buffer = 4096});
  lazy.Send("GET /large HTTP/1.1\r\n\r\n");
  ASSERT_TRUE(lazy.Readable(20'000));
  TlsPeer other(port);
  const Gauge open = metrics.GetGauge("rempart_service_connections", "");
  const auto start = std::chrono::steady_clock::now();
  while (open.Value() > 1 && std::chrono::steady_clock::now() - start < std::chrono::seconds(20))
    EXPECT_THAT(other.Ask("GET", "/"), EndsWith("small")) << "others do not notice";
  EXPECT_EQ(open.Value(), 1) << "given up while it did not read";
  EXPECT_THAT(lazy.ReadAll(), EndsWith("<reset>"));
}

TEST_F(ServiceTest, TheConnectionThatWaitsLongestGivesWay) {
  const int port = Start(Echo, {.connections = 20});
  std::vector<std::unique_ptr<TlsPeer>> peers;
  for (int i = 0; i < 25; ++i) {
    peers.push_back(std::make_unique<TlsPeer>(port));
    ASSERT_THAT(peers.back()->Ask("GET", "/"), EndsWith("GET /: ")) << i;
    if (i == 10) {
      EXPECT_THAT(peers[0]->Ask("GET", "/"), EndsWith("GET /: "));  // the first is the youngest again
    }
  }
  for (std::size_t i = 0; i < peers.size(); ++i) {
    const bool over = i >= 1 && i <= 5;
    if (over) {
      EXPECT_THAT(peers[i]->ReadAll(), ::testing::AnyOf("", "<reset>")) << i;
    } else {
      EXPECT_THAT(peers[i]->Ask("GET", "/"), EndsWith("GET /: ")) << i;
    }
  }
}

TEST_F(ServiceTest, ANewConnectionWaitsWhereAllAreAtWork) {
  std::latch busy(3);
  Event release;
  const int port = Start(
      [&](const ServiceRequest& request, std::stop_token) -> ServiceReply {
        if (request.target == "/hold") {
          busy.count_down();
          release.Wait();
        }
        return {.body = "done"};
      },
      {.connections = 3});
  std::atomic<int> done = 0;
  std::vector<std::jthread> clients;
  for (int i = 0; i < 3; ++i)
    clients.emplace_back([&] { done += TlsPeer(port).Ask("GET", "/hold").ends_with("done") ? 1 : 0; });
  busy.wait();
  std::jthread late([&] { done += TlsPeer(port).Ask("GET", "/").ends_with("done") ? 1 : 0; });
  release.Set();
  clients.clear();
  late.join();
  EXPECT_EQ(done, 4) << "no answer was cut for the new one";
}

TEST_F(ServiceTest, SurvivesClientsThatGoAway) {
  const int port = Start(Echo);
  for (int i = 0; i < 100; ++i) {
    TlsPeer peer(port, {.handshake = i % 5 != 0});
    if (i % 5 == 1) peer.Send("GET /so");
    if (i % 5 == 2) peer.Send("PUT / HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n" + std::string(100'000, 'x'));
    if (i % 5 == 3) peer.Send("GET / HTTP/1.1\r\n\r\n");
    if (i % 5 == 4) peer.SendPlain("\x17\x03\x03\x00\x05hello");  // an invalid TLS record
    if (i % 2 == 0) peer.Reset();
  }
  EXPECT_THAT(TlsPeer(port).Ask("GET", "/"), EndsWith("GET /: "));
}

}  // namespace
}  // namespace rempart::http::testing::service_limits_test
