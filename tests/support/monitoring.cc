#include "tests/support/monitoring.h"

#include <fmt/format.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <stdexcept>
#include <utility>

namespace rempart::test {
namespace {

namespace fs = std::filesystem;

template <class T>
std::unique_ptr<T> Started(Result<std::unique_ptr<T>> started) {
  if (!started) throw std::runtime_error(started.error().ToString());
  return *std::move(started);
}

}  // namespace

Monitoring::Monitoring() : own_(MakeSelfSigned()), folder_(LogPath(UniqueName("monitoring"))) {
  fs::create_directories(folder_);
  const std::string certificate = folder_ + "/tls.crt", key = folder_ + "/tls.key";
  std::ofstream(certificate) << own_.certificate;
  std::ofstream(key) << own_.key;
  program_ = Started(http::Server::Listen("127.0.0.1:0", [this](const std::string&) {
    const std::scoped_lock lock(mutex_);
    return http::ServerReply{.content_type = "text/plain; version=0.0.4", .body = metrics_};
  }));
  hook_ = Started(http::HttpsServer::Listen(
      {.address = "127.0.0.1:0", .certificate_file = certificate, .key_file = key},
      [this](const http::ServiceRequest& request, const std::stop_token&) {
        const std::scoped_lock lock(mutex_);
        notices_.push_back(Json::parse(request.body, nullptr, false));
        came_.notify_all();
        return http::ServiceReply{.content_type = "text/plain", .body = "ok"};
      },
      own_metrics_));
  std::ofstream(folder_ + "/prometheus.yml") << fmt::format(
      "global: {{scrape_interval: 1s}}\nscrape_configs:\n- job_name: test\n  static_configs: "
      "[{{targets: [\"127.0.0.1:{}\"]}}]\n",
      program_->port());
  std::ofstream(folder_ + "/web.yml") << fmt::format("tls_server_config: {{cert_file: \"{}\", key_file: \"{}\"}}\n",
                                                     certificate, key);
  prometheus_ = std::make_unique<Process>(
      std::vector<std::string>{"prometheus", "--config.file=" + folder_ + "/prometheus.yml",
                               "--storage.tsdb.path=" + folder_ + "/data", "--web.config.file=" + folder_ + "/web.yml",
                               "--web.listen-address=127.0.0.1:0"},
      std::vector<std::pair<std::string, std::string>>{}, folder_ + "/log");
  const std::regex listens("\"Listening on\" address=(127[.0-9]+:[0-9]+)");
  const bool serves = AwaitServer([&] {
    const std::string output = prometheus_->Output();
    std::smatch found;
    if (!std::regex_search(output, found, listens)) return false;
    address_ = "https://" + found[1].str();
    return true;
  });
  if (!serves) throw std::runtime_error("no Prometheus (hack/bootstrap prometheus): " + prometheus_->Output());
}

Monitoring::~Monitoring() {
  End();
  std::error_code ignored;
  fs::remove_all(folder_, ignored);
}

void Monitoring::End() {
  prometheus_->Signal(SIGTERM);
  prometheus_->Wait(60s);
}

void Monitoring::Expose(const std::string& metrics) {
  const std::scoped_lock lock(mutex_);
  metrics_ = metrics;
}

std::string Monitoring::hook() const { return fmt::format("https://127.0.0.1:{}/hook", hook_->port()); }

std::vector<Json> Monitoring::AwaitNotifications(const std::function<bool(const std::vector<Json>&)>& is) {
  std::unique_lock lock(mutex_);
  came_.wait_for(lock, 30s, [&] { return is(notices_); });
  return notices_;
}

}  // namespace rempart::test
