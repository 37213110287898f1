#include "src/rest/plain_http.h"

#include <chrono>
#include <memory>
#include <utility>

#include "src/http/connection.h"
#include "src/http/exchange.h"
#include "src/http/resolver.h"

namespace rempart::rest {
namespace {

// A headless Service has an address for each pod. Each gets a share of the time, since one may never answer.
Result<std::unique_ptr<http::Connection>> ConnectToAny(const http::Origin& origin, const http::Patience& patience) {
  // Without `tls`, LookupOf returns loopback addresses only. That must still hold for "localhost", which gets tokens.
  http::Origin host = origin;
  host.tls = !origin.is_loopback;
  http::Resolver resolver(http::LookupOf(host));
  const auto addresses = resolver.Get(patience);
  if (!addresses) return Fail(addresses.error());
  Result<std::unique_ptr<http::Connection>> connection = Fail(Error::Transient("the host has no address"));
  auto left = static_cast<int>(addresses->size());
  for (const auto& address : *addresses) {
    http::Patience share = patience;
    const auto now = std::chrono::steady_clock::now();
    share.end = now + (patience.Deadline() - now) / left--;
    connection = http::Connection::Open(address, share);
    if (connection || connection.error().kind == ErrorKind::kCancelled) break;
  }
  return connection;
}

}  // namespace

Result<Answer> SendPlainHttp(const http::Origin& origin, const http::Request& request, std::stop_token stop) {
  const http::Patience patience{
      .stop = std::move(stop), .timeout = request.timeout, .end = std::chrono::steady_clock::now() + request.timeout};
  const auto connection = ConnectToAny(origin, patience);
  if (!connection) return Fail(connection.error());
  http::Outcome outcome = http::Exchange(**connection, origin.Authority(), request, nullptr, patience);
  if (!outcome.response) {
    Error& error = outcome.response.error();
    if (outcome.heard || error.reason == http::kTimedOut) error.reason = kNoAnswer;
    return Fail(std::move(error));
  }
  const std::string* type = http::Find(outcome.response->headers, "Content-Type");
  return Answer{outcome.response->status, type == nullptr ? "" : *type, std::move(outcome.response->body)};
}

}  // namespace rempart::rest
