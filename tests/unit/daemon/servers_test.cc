#include "src/daemon/servers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "src/http/client.h"

namespace rempart::servers_test {
namespace {

using ::testing::HasSubstr;

http::Response Get(const http::Server& server, const std::string& path) {
  auto client = http::MakeClient("http://127.0.0.1:" + std::to_string(server.port()), {});
  if (!client) return {};
  http::Request request;
  request.target = path;
  auto response = (*client)->Send(request, {});
  EXPECT_TRUE(response) << response.error().ToString();
  return response ? *response : http::Response();
}

DaemonOptions Loopback() {
  DaemonOptions options;
  options.health_addr = options.metrics_addr = "127.0.0.1:0";
  return options;
}

TEST(Servers, AliveAtOnceAndReadyOnceNothingIsAwaited) {
  std::atomic<bool> ready = false;
  Metrics metrics;
  const auto servers = ServeHealthAndMetrics(
      Loopback(), [&] { return ready ? "" : "the HSM"; }, metrics);
  ASSERT_TRUE(servers) << servers.error().ToString();
  const http::Server& health = *servers->at(0);
  EXPECT_EQ(Get(health, "/healthz").status, 200);
  EXPECT_EQ(Get(health, "/livez").status, 200);
  const auto waiting = Get(health, "/readyz");
  EXPECT_EQ(waiting.status, 503);
  EXPECT_EQ(waiting.body, "waiting for the HSM\n");
  ready = true;
  EXPECT_EQ(Get(health, "/readyz").status, 200);
  EXPECT_EQ(Get(health, "/").status, 404);
}

TEST(Servers, MetricsAreTheProgramsAndItsProcesses) {
  Metrics metrics;
  metrics.GetCounter("keys_used_total", "Uses.").Add(2);
  const auto servers = ServeHealthAndMetrics(
      Loopback(), [] { return ""; }, metrics);
  ASSERT_TRUE(servers) << servers.error().ToString();
  const auto exposed = Get(*servers->at(1), "/metrics");
  EXPECT_EQ(exposed.status, 200);
  EXPECT_THAT(exposed.body, HasSubstr("keys_used_total 2"));
  EXPECT_THAT(exposed.body, HasSubstr("process_resident_memory_bytes"));
  EXPECT_THAT(exposed.body, HasSubstr("rempart_build_info{version="));
}

TEST(Servers, NoneWhereTheAddressIsZero) {
  DaemonOptions options = Loopback();
  options.metrics_addr = "0";
  Metrics metrics;
  const auto servers = ServeHealthAndMetrics(
      options, [] { return ""; }, metrics);
  ASSERT_TRUE(servers) << servers.error().ToString();
  EXPECT_EQ(servers->size(), 1u);
}

TEST(Servers, AnAddressThatCannotBeHadIsNamed) {
  Metrics metrics;
  DaemonOptions options = Loopback();
  options.metrics_addr = "nowhere";
  const auto servers = ServeHealthAndMetrics(
      options, [] { return ""; }, metrics);
  ASSERT_FALSE(servers);
  EXPECT_THAT(servers.error().message, HasSubstr("metrics at nowhere"));
}

}  // namespace
}  // namespace rempart::servers_test
