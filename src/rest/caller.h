// An HTTP client for the region's own services, such as Prometheus and chat webhooks. HTTPS uses cpprestsdk, which
// stays inside caller.cc. It connects only to the given address: it follows no redirect and uses no proxy.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "src/base/result.h"
#include "src/http/origin.h"

namespace rempart::rest {

// A service, as an administrator names it.
struct Service {
  // "https://host:port/path?query" with a name or an IPv4 address, or "http://…".
  std::string address;
  std::string ca_pem;             // the only trusted CAs; "" for the system's
  bool allow_plain_http = false;  // without it, http:// is for loopback addresses only
};
// Scheme, host and port of an http:// or https:// address. Errors: kInvalid.
Result<http::Origin> ParseAddress(const std::string& address);
// Returns scheme, host and port for display, since the rest may be secret. Returns "" for an invalid address.
std::string OriginOf(const std::string& address);
// Returns the host, or "" for an invalid address.
std::string HostOf(const std::string& address);
// Errors: kInvalid, with what is wrong and what is wanted.
Status CheckAddress(const std::string& address, bool allow_plain_http = false);
// Whether a token may be sent there: over TLS, or to a loopback address.
bool IsConfidential(const std::string& address);
// Call::token from the text of a file: "TOKEN", "Bearer TOKEN" or "Basic BASE64".
std::string ParseToken(const std::string& text);

struct Call {
  std::string method = "GET";
  std::string path;                                        // appended to the address's path
  std::vector<std::pair<std::string, std::string>> query;  // added, too; encoded here
  std::string json;                                        // the body; "" for none
  std::string token;                                       // a bearer token, or "Basic …"; "" for none
  std::chrono::milliseconds deadline{10'000};              // for the whole exchange
  std::size_t max_answer_bytes = 256 * 1024;               // more is refused while it arrives
  std::vector<std::pair<std::string, std::string>> headers{};
};

struct Answer {
  int status = 0;
  std::string content_type;
  std::string body;
};

// Error::reason when the whole request was sent but its outcome is unknown. A retry may deliver it twice.
inline constexpr char kNoAnswer[] = "NoAnswer";

// Thread-safe. A TLS connection to each service is kept for the next call. Calls block the calling thread; a requested
// stop ends them soon with kCancelled. Errors: kTransient (resolve, connect, TLS, time-out, truncated answer), kInvalid
// (address, authorities, an answer that is too large), none of which shows more of an address than OriginOf.
class Caller {
 public:
  virtual ~Caller() = default;
  virtual Result<Answer> Do(const Service& service, const Call& call, std::stop_token stop) = 0;
};
// cpprestsdk's one thread per process starts with the first call.
std::unique_ptr<Caller> MakeCaller(std::string user_agent);

}  // namespace rempart::rest
