// Requests to one registry, behind its logins, tokens, redirects and throttling. Private to src/oci; owned by the
// registry client. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "src/base/clock.h"
#include "src/http/origin.h"
#include "src/oci/challenge.h"
#include "src/oci/registry.h"
#include "src/oci/transport.h"

namespace rempart::oci {

struct RegistryRequest {
  std::string repository;  // as the registry names it
  std::string target;      // path and query, or a whole address that the registry gave
  std::uint64_t max_bytes = 0;
  std::string method = "GET";
  http::Headers headers{};
  std::function<Result<ReaderPtr>()> open_body{};  // called for each attempt
  std::uint64_t body_size = 0;
};

class Session {
 public:
  // `options` and `clock` outlive it.
  Session(const RegistryOptions& options, http::Origin origin, Transport transport, Clock& clock)
      : options_(options), origin_(std::move(origin)), transport_(std::move(transport)), clock_(clock) {}

  // A 2xx answer; errors as Registry describes them. Tries once.
  Result<Answer> Open(const RegistryRequest& request, const std::stop_token& stop);
  // The same with the whole body, and with retries.
  Result<http::Response> Fetch(const RegistryRequest& request, const std::stop_token& stop);
  // After the `failures`th error in a row: whether to try again, having waited as long as the registry asked.
  bool AwaitRetry(const Error& error, int failures, const std::stop_token& stop) const;

 private:
  struct Token {
    std::string text;  // the value of an Authorization header
    MonoTime until;
  };

  struct Refusal {
    Error error;
    std::optional<Challenge> challenge;
  };

  Result<Answer> OpenWithEachLogin(const RegistryRequest& request, const Refusal& refusal, const std::stop_token& stop);
  Result<Answer> OpenAs(const std::string& basic, const RegistryRequest& request, Refusal refusal,
                        const std::stop_token& stop);
  Result<Answer> Follow(const RegistryRequest& request, const std::string& authorization, const std::stop_token& stop);
  Status Resolve(const std::string& address, Call& call) const;
  Result<Token> Authorize(const RegistryRequest& request, const Challenge& challenge, const std::string& basic,
                          const std::stop_token& stop);
  Result<Token> ReadToken(const std::string& body) const;
  Error ErrorOf(Answer& answer) const;
  std::string KnownToken(const RegistryRequest& request);
  void KeepToken(const RegistryRequest& request, Token token);

  const RegistryOptions& options_;
  const http::Origin origin_;
  const Transport transport_;
  Clock& clock_;
  std::mutex mutex_;
  std::map<std::string, Token> tokens_;  // by scope: the one that was accepted last; guarded by mutex_
};

}  // namespace rempart::oci
