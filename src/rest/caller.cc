#include "src/rest/caller.h"

#define _TURN_OFF_PLATFORM_STRING  // its macro U clashes with a name in fmt
#include <cpprest/containerstream.h>
#include <cpprest/http_client.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pplx/threadpool.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>

#include "src/http/header_text.h"
#include "src/http/origin.h"
#include "src/http/tls.h"
#include "src/rest/plain_http.h"

namespace rempart::rest {
namespace {

using std::chrono::steady_clock;
using web::http::client::http_client;
using web::http::client::http_client_config;

using Body = concurrency::streams::container_buffer<std::vector<std::uint8_t>>;

// cpprestsdk closes a socket without waiting for a read that another thread is starting on it, and then crashes. So it
// gets one thread, which nothing blocks, and requests are cancelled on that thread too.
constexpr std::size_t kThreads = 1;
constexpr std::size_t kMaxClients = 32;                      // the least recently used is dropped
constexpr std::chrono::milliseconds kStopPollInterval{100};  // try_lock_until takes no stop_token, so poll
// Allowance for headers, TLS overhead, and bytes in flight when the limit is reached.
constexpr std::size_t kAroundBody = 128 * 1024;

struct TooLarge : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Counts the bytes that one connection receives. cpprestsdk buffers whole header lines and body chunks before we see
// them, so the count is taken from OpenSSL's records.
struct Meter {
  std::atomic<std::uint64_t> received = 0, limit = UINT64_MAX;
  bool Full() const { return received > limit; }
};

// Stops reading above the limit. The reader then sees a closed connection.
void CountRecord(int write, int /*version*/, int type, const void* bytes, std::size_t size, SSL* ssl, void* meter) {
  if (write != 0 || type != SSL3_RT_HEADER || size != SSL3_RT_HEADER_LENGTH) return;
  const auto* header = static_cast<const unsigned char*>(bytes);
  auto& count = *static_cast<Meter*>(meter);
  count.received += size + (header[3] << 8U | header[4]);
  if (count.Full()) SSL_set_shutdown(ssl, SSL_get_shutdown(ssl) | SSL_RECEIVED_SHUTDOWN);
}

// State shared by the calling thread and cpprestsdk's threads, which may hold it longer.
struct Exchange {
  std::mutex mutex;
  std::condition_variable_any ended;
  std::optional<Result<Answer>> result;  // guarded by mutex
  std::atomic<bool> sent = false;        // the whole request was sent
  std::atomic<bool> taken = false;       // the answer began with a status of 2xx

  void End(Result<Answer> with) {
    const std::scoped_lock lock(mutex);
    if (!with && taken) with.error().reason = kNoAnswer;
    result = std::move(with);
    ended.notify_all();
  }
};

std::string Why(const web::http::http_exception& error) {
  // cpprestsdk reports OpenSSL's error code as an errno.
  const auto code = error.error_code().value();
  const char* reason = ERR_reason_error_string(static_cast<unsigned long>(static_cast<unsigned>(code)));
  const std::string what = error.what();
  if (what.find("SSL") != what.npos && reason != nullptr) return fmt::format("{}: {}", what, reason);
  return code > 0 && code < 200 ? fmt::format("{}: {}", what, std::generic_category().message(code)) : what;
}

class SdkCaller final : public Caller {
 public:
  explicit SdkCaller(std::string user_agent) : user_agent_(std::move(user_agent)) {}

  Result<Answer> Do(const Service& service, const Call& call, std::stop_token stop) override {
    if (const auto usable = CheckAddress(service.address, service.allow_plain_http); !usable)
      return Fail(Error(usable.error()));
    for (const auto& [name, value] : HeadersOf(call))
      if (const auto valid = http::CheckHeader(name, value); !valid) return Fail(valid.error());
    const std::string origin = OriginOf(service.address);
    try {
      auto answer = origin.starts_with("https://") ? Send(origin, service, call, std::move(stop))
                                                   : SendPlain(service, call, std::move(stop));
      if (answer) return answer;
      return Fail(std::move(answer).error().While(origin));
    } catch (const std::exception& error) {  // an invalid URI, or out of memory
      return Fail(Error::Invalid(fmt::format("{}: {}", origin, error.what())));
    }
  }

 private:
  struct Client {
    std::shared_ptr<http_client> http;
    std::shared_ptr<Meter> meter;  // of its latest connection
    std::shared_ptr<std::timed_mutex> busy = std::make_shared<std::timed_mutex>();
    steady_clock::time_point used;
  };

  Result<Answer> Send(const std::string& origin, const Service& service, const Call& call, std::stop_token stop) {
    const auto end = steady_clock::now() + call.deadline;
    const Client client = ClientOf(origin, service.ca_pem);
    // One call at a time per service: a slow service delays only its own calls, and the meter counts one connection.
    std::unique_lock turn(*client.busy, std::defer_lock);
    while (!turn.try_lock_until(std::min(end, steady_clock::now() + kStopPollInterval))) {
      if (stop.stop_requested()) return Fail(Error::Cancelled("cancelled before the request was sent"));
      if (steady_clock::now() >= end)
        return Fail(Error::Transient("timed out behind an earlier request to the same service"));
    }
    const auto exchange = std::make_shared<Exchange>();
    const Body body;
    pplx::cancellation_token_source cancel;
    client.meter->received = 0;
    client.meter->limit = call.max_answer_bytes + kAroundBody;
    client.http->request(RequestOf(service, call, exchange, body), cancel.get_token())
        .then([exchange](const web::http::http_response& response) {
          exchange->taken = response.status_code() / 100 == 2;
          return response.content_ready();
        })
        .then([exchange, body, meter = client.meter, limit = call.max_answer_bytes](
                  const pplx::task<web::http::http_response>& done) {  // always runs: no exception is left unseen
          exchange->End(Take(done, body, *meter, limit));
        });

    std::unique_lock lock(exchange->mutex);
    exchange->ended.wait_until(lock, stop, end, [&] { return exchange->result.has_value(); });
    if (exchange->result) return *std::move(exchange->result);
    lock.unlock();
    (void)pplx::create_task([cancel] { cancel.cancel(); });  // closes the connection; see kThreads
    if (stop.stop_requested()) return Fail(Error::Cancelled("cancelled during the request"));
    Error late = Error::Transient(fmt::format("timed out after {} ms", call.deadline.count()));
    if (exchange->sent) late.reason = kNoAnswer;
    return Fail(std::move(late));
  }

  Client ClientOf(const std::string& origin, const std::string& ca_pem) {
    static std::once_flag threads;
    std::call_once(threads, [] { crossplat::threadpool::initialize_with_threads(kThreads); });
    const std::scoped_lock lock(mutex_);
    Client& client = clients_[{origin, ca_pem}];
    client.used = steady_clock::now();
    if (client.http == nullptr) {
      client.meter = std::make_shared<Meter>();
      client.http = std::make_shared<http_client>(web::uri(origin), ConfigOf(origin, ca_pem, client.meter));
    }
    Client found = client;
    if (clients_.size() > kMaxClients)
      clients_.erase(std::ranges::min_element(clients_, {}, [](const auto& one) { return one.second.used; }));
    return found;
  }

  static http_client_config ConfigOf(const std::string& origin, const std::string& ca_pem,
                                     const std::shared_ptr<Meter>& meter) {
    const auto parsed = http::ParseOrigin(origin);
    http_client_config config;
    config.set_max_redirects(0);
    config.set_timeout(std::chrono::seconds(30));  // idle timeout; Send enforces the deadline
    config.set_tlsext_sni_enabled(!parsed->is_address);
    config.set_ssl_context_callback([parsed = *parsed, ca_pem, meter](boost::asio::ssl::context& context) {
      SSL_CTX* tls = context.native_handle();
      if (const auto set = http::VerifyServer(tls, parsed, ca_pem); !set)
        throw std::invalid_argument(set.error().message);
      // The client, whose configuration has the meter, outlives its connections.
      SSL_CTX_set_msg_callback(tls, CountRecord);
      SSL_CTX_set_msg_callback_arg(tls, meter.get());
    });
    return config;
  }

  static web::uri TargetOf(const Service& service, const Call& call) {
    web::uri_builder address{web::uri(service.address)};
    if (!call.path.empty()) address.append_path(call.path, true);
    for (const auto& [name, value] : call.query) address.append_query(name, value, true);
    return address.to_uri().resource();
  }

  http::Headers HeadersOf(const Call& call) const {
    http::Headers headers = call.headers;
    headers.emplace_back("User-Agent", user_agent_);
    headers.emplace_back("Accept", "application/json");
    if (!call.token.empty())
      headers.emplace_back("Authorization", call.token.starts_with("Basic ") ? call.token : "Bearer " + call.token);
    return headers;
  }

  Result<Answer> SendPlain(const Service& service, const Call& call, std::stop_token stop) const {
    http::Request request{.method = call.method,
                          .target = TargetOf(service, call).to_string(),
                          .headers = HeadersOf(call),
                          .body = call.json,
                          .timeout = call.deadline,
                          .max_response_bytes = call.max_answer_bytes};
    if (!call.json.empty()) request.headers.emplace_back("Content-Type", "application/json");
    return SendPlainHttp(*ParseAddress(service.address), request, std::move(stop));
  }

  web::http::http_request RequestOf(const Service& service, const Call& call, const std::shared_ptr<Exchange>& exchange,
                                    const Body& body) const {
    web::http::http_request request(call.method);
    request.set_request_uri(TargetOf(service, call));
    for (const auto& [name, value] : HeadersOf(call)) request.headers().add(name, value);
    if (!call.json.empty()) {
      // As bytes: for a string, the library casts one stream type to another, which is undefined.
      request.set_body(std::vector<unsigned char>(call.json.begin(), call.json.end()));
      request.headers().set_content_type("application/json");
    }
    request.set_response_stream(body.create_ostream());
    request.set_progress_handler([exchange, limit = call.max_answer_bytes, whole = call.json.size()](
                                     web::http::message_direction::direction way, utility::size64_t bytes) {
      if (way == web::http::message_direction::upload) {
        if (bytes >= whole) exchange->sent = true;
      } else if (bytes > limit) {
        throw TooLarge("");  // which ends the exchange
      }
    });
    return request;
  }

  static Result<Answer> Take(const pplx::task<web::http::http_response>& done, const Body& body, const Meter& meter,
                             std::size_t limit) {
    const auto too_large = [&] {
      return Fail(Error::Invalid(fmt::format("the response is larger than {} KiB", limit / 1024)));
    };
    try {
      const web::http::http_response response = done.get();
      if (meter.Full() || body.collection().size() > limit) return too_large();
      const auto& bytes = body.collection();
      return Answer{response.status_code(), response.headers().content_type(), {bytes.begin(), bytes.end()}};
    } catch (const TooLarge&) {
      return too_large();
    } catch (const web::http::http_exception& error) {
      if (meter.Full()) return too_large();
      return Fail(Error::Transient(Why(error)));
    } catch (const std::exception& error) {
      return Fail(Error::Invalid(error.what()));
    }
  }

  const std::string user_agent_;
  std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, Client> clients_;  // by origin and CAs; guarded by mutex_
};

}  // namespace

std::unique_ptr<Caller> MakeCaller(std::string user_agent) {
  return std::make_unique<SdkCaller>(std::move(user_agent));
}

}  // namespace rempart::rest
