#include "src/oci/session.h"

#include <algorithm>
#include <ctime>
#include <vector>

#include "src/base/json_members.h"
#include "src/base/parse_number.h"
#include "src/crypto/base64.h"
#include "src/http/header_text.h"
#include "src/oci/error_response.h"

namespace rempart::oci {
namespace {

using namespace std::chrono_literals;

// Accept every manifest type: a registry returns 404 for a manifest whose type is not accepted.
constexpr std::string_view kAccept =
    "application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, "
    "application/vnd.docker.distribution.manifest.v2+json, application/vnd.docker.distribution.manifest.list.v2+json";
constexpr int kMaxRedirects = 5;
constexpr std::size_t kMaxTokenAnswer = 1024 * 1024, kMaxRefusal = 64 * 1024, kMaxTokens = 1000;
constexpr Duration kUsualTokenLife = 60s;  // where the answer does not say
constexpr Duration kTokenMargin = 10s;
constexpr Duration kMaxRetryWait = 60s;  // a longer Retry-After is left to the caller
constexpr std::chrono::seconds kMaxRetryAfter = 6h;

bool IsRead(const RegistryRequest& request) { return request.method == "GET" || request.method == "HEAD"; }

std::string ScopeOf(const RegistryRequest& request) {
  return "repository:" + request.repository + (IsRead(request) ? ":pull" : ":pull,push");
}

std::optional<Challenge> ChallengeOf(const Answer& answer) {
  std::string challenges;  // each may have its own header line
  for (const auto& [name, value] : answer.headers)
    if (http::SameIgnoringCase(name, "WWW-Authenticate")) challenges += value + ",";
  return answer.status == 401 ? ReadChallenge(challenges) : std::nullopt;
}

// Seconds, or a date (RFC 9110, section 10.2.3).
std::optional<std::chrono::seconds> ReadRetryAfter(const std::string& text, WallTime now) {
  std::string_view rest = text;
  auto seconds = ConsumeNumber<std::int64_t>(rest);
  std::tm date{};
  if (!seconds) {
    if (strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &date) == nullptr) return std::nullopt;
    seconds = timegm(&date) - std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  }
  return std::clamp(std::chrono::seconds(*seconds), 0s, kMaxRetryAfter);
}

bool IsLinkLocal(const http::Origin& origin) {
  return origin.is_address && (origin.host.starts_with("169.254.") || origin.host.starts_with("fe80:"));
}

// An answer that is read to its end leaves its connection for the next request.
void Discard(Answer& answer) { (void)ReadAll(*answer.body, kMaxRefusal); }

}  // namespace

Result<Answer> Session::Open(const RegistryRequest& request, const std::stop_token& stop) {
  auto answer = Follow(request, KnownToken(request), stop);
  if (!answer || answer->status / 100 == 2) return answer;
  if (answer->status == 401 || answer->status == 403) KeepToken(request, {});  // the Secret may have a new login
  const Refusal refusal{ErrorOf(*answer), ChallengeOf(*answer)};
  answer->body.reset();
  return refusal.challenge ? OpenWithEachLogin(request, refusal, stop) : Fail(refusal.error);
}

Result<http::Response> Session::Fetch(const RegistryRequest& request, const std::stop_token& stop) {
  for (int failures = 1;; ++failures) {
    auto answer = Open(request, stop);
    auto body = answer ? ReadAll(*answer->body, request.max_bytes) : Fail(answer.error());
    if (body) return http::Response{answer->status, std::move(answer->headers), *std::move(body)};
    if (!AwaitRetry(body.error(), failures, stop)) return Fail(std::move(body).error());
  }
}

bool Session::AwaitRetry(const Error& error, int failures, const std::stop_token& stop) const {
  const int status = error.http_status;
  const bool may_pass = status == 0 || status == 408 || status == 429 || (status >= 500 && status != 501);
  // Each timeout has cost the whole time limit already.
  const int retries = error.reason == http::kTimedOut ? std::min(options_.retries, 1) : options_.retries;
  if (error.kind != ErrorKind::kTransient || !may_pass || failures > retries) return false;
  const Duration wait = error.retry_after.value_or(250ms * (1 << (failures - 1)));
  return wait <= kMaxRetryWait && clock_.SleepFor(wait, stop);
}

Result<Answer> Session::OpenWithEachLogin(const RegistryRequest& request, const Refusal& refusal,
                                          const std::stop_token& stop) {
  const auto logins = options_.logins ? options_.logins(request.repository) : std::vector<Login>();
  if (!logins || logins->empty()) {
    auto answer = OpenAs("", request, refusal, stop);
    if (!answer && answer.error().kind == ErrorKind::kDenied)
      answer.error().message += "; no login is configured for it" + (logins ? "" : ": " + logins.error().message);
    return answer;
  }
  std::optional<Error> error;
  for (const Login& login : *logins) {
    auto answer = OpenAs("Basic " + crypto::EncodeBase64(login.user + ":" + login.password), request, refusal, stop);
    // Some registries answer 404 for what a login may not read.
    const bool absent = !answer && answer.error().kind == ErrorKind::kNotFound;
    if (answer || (!absent && answer.error().kind != ErrorKind::kDenied)) return answer;
    if (!error || absent) error = std::move(answer).error();
  }
  return Fail(std::move(error).value_or(Error::Denied("no login is accepted")));
}

// Repeats a refused request with one login; `basic` is "" for anonymous access.
Result<Answer> Session::OpenAs(const std::string& basic, const RegistryRequest& request, Refusal refusal,
                               const std::stop_token& stop) {
  std::string tried;
  // A second 401 names the scope that the first token lacked.
  for (int attempt = 0; attempt < 2 && refusal.challenge; ++attempt) {
    const auto token = Authorize(request, *refusal.challenge, basic, stop);
    if (!token) return Fail(token.error());
    if (token->text == tried) break;
    tried = token->text;
    auto answer = Follow(request, tried, stop);
    if (!answer) return answer;
    // A copy asks for many things that are not there. With several logins, another may still see them.
    if (answer->status / 100 == 2 || (answer->status == 404 && request.method == "HEAD")) KeepToken(request, *token);
    if (answer->status / 100 == 2) return answer;
    refusal = {ErrorOf(*answer), ChallengeOf(*answer)};
  }
  return Fail(std::move(refusal.error));
}

Result<Answer> Session::Follow(const RegistryRequest& request, const std::string& authorization,
                               const std::stop_token& stop) {
  Call call{.method = request.method,
            .origin = origin_.ToString(),
            .body_size = request.body_size,
            .max_bytes = request.max_bytes,
            .timeout = options_.timeout};
  std::string address = request.target;
  bool is_own = true;  // no other host has redirected this request
  for (int hop = 0; hop <= kMaxRedirects; ++hop) {
    if (auto resolved = Resolve(address, call); !resolved) return Fail(std::move(resolved).error());
    is_own = is_own && call.origin == origin_.ToString();
    call.headers = request.headers;
    call.headers.emplace_back("Accept", kAccept);
    call.headers.emplace_back("User-Agent", options_.user_agent);
    if (is_own && !authorization.empty()) call.headers.emplace_back("Authorization", authorization);
    const auto body = request.open_body ? request.open_body() : Result<ReaderPtr>();
    if (!body) return Fail(body.error());
    call.body = body->get();
    auto answer = transport_(call, stop);
    if (!answer) return answer;
    // Its challenge would have the registry's password sent to a realm of its choice.
    if (!is_own)
      std::erase_if(answer->headers,
                    [](const auto& one) { return http::SameIgnoringCase(one.first, "WWW-Authenticate"); });
    if (answer->status / 100 != 3) return answer;
    const std::string* location = http::Find(answer->headers, "Location");
    if (location == nullptr) break;
    address = *location;
    Discard(*answer);
  }
  return Fail(Error::Transient("the registry redirects too often, or without a location"));
}

// Points `call` to an address that a server gave. A path alone stays on the call's host.
Status Session::Resolve(const std::string& address, Call& call) const {
  const std::string url = address.substr(0, address.find('#'));
  if (url.starts_with("/") && !url.starts_with("//")) {
    call.target = url;
    return {};
  }
  if (origin_.tls && !url.starts_with("https://"))
    return Fail(Error::Denied("the registry redirects from https to another scheme"));
  const auto path = url.find_first_of("/?", url.find("://") + 3);
  const auto origin = http::ParseOrigin(url.substr(0, path));
  if (!origin) return Fail(Error(origin.error()).While("follow a redirect of the registry"));
  if (origin->host != origin_.host && (IsLinkLocal(*origin) || (origin->is_loopback && !origin_.is_loopback)))
    return Fail(Error::Denied("the registry refers to a loopback or link-local address"));
  call.origin = origin->ToString();
  call.target = path == std::string::npos ? "" : url.substr(path);
  if (!call.target.starts_with("/")) call.target.insert(0, "/");
  return {};
}

Result<Session::Token> Session::Authorize(const RegistryRequest& request, const Challenge& challenge,
                                          const std::string& basic, const std::stop_token& stop) {
  if (challenge.scheme == Challenge::Scheme::kBasic) return Token{basic, MonoTime::max()};
  const std::string doing = "log in to the registry";
  // Send a password only over TLS, or to a loopback address if the registry has one too.
  if (!challenge.realm.starts_with("https://") && !(challenge.realm + "/").starts_with(origin_.ToString() + "/"))
    return Fail(Error::Denied("the registry requires a login at an address without TLS"));
  Call call{
      .headers = {{"User-Agent", options_.user_agent}}, .max_bytes = kMaxTokenAnswer, .timeout = options_.timeout};
  if (auto resolved = Resolve(challenge.realm, call); !resolved) return Fail(std::move(resolved).error().While(doing));
  call.target += call.target.contains('?') ? "&" : "?";
  call.target += "service=" + http::Escape(challenge.service) +
                 "&scope=" + http::Escape(challenge.scope.empty() ? ScopeOf(request) : challenge.scope);
  if (!basic.empty()) call.headers.emplace_back("Authorization", basic);
  auto answer = transport_(call, stop);
  if (!answer) return Fail(std::move(answer).error().While(doing));
  if (answer->status == 200) {
    auto body = ReadAll(*answer->body, kMaxTokenAnswer);
    return body ? ReadToken(*body) : Fail(std::move(body).error().While(doing));
  }
  Error error = ErrorOf(*answer).While(doing);
  // The token service's status says nothing about the resource.
  if (error.kind == ErrorKind::kNotFound || error.http_status == 400) error.kind = ErrorKind::kDenied;
  error.http_status = 0;
  return Fail(std::move(error));
}

Result<Session::Token> Session::ReadToken(const std::string& body) const {
  const Json json = ParseJson(body, {.max_bytes = kMaxTokenAnswer}).value_or(Json());
  std::string token = MemberText(json, "token");
  if (token.empty()) token = MemberText(json, "access_token");
  if (token.empty()) return Fail(Error::Transient("log in to the registry: the response has no token"));
  Duration life = kUsualTokenLife;
  if (const Json& given = ValueAt(json, {"expires_in"}); given.is_number_integer())
    life = std::chrono::seconds(std::clamp<std::int64_t>(given.get<std::int64_t>(), 0, 86'400));
  return Token{"Bearer " + token, clock_.Mono() + std::max<Duration>(life - kTokenMargin, 0s)};
}

Error Session::ErrorOf(Answer& answer) const {
  Error error = ErrorOfResponse({answer.status, {}, ReadAll(*answer.body, kMaxRefusal).value_or("")});
  if (const std::string* wait = http::Find(answer.headers, "Retry-After"))
    error.retry_after = ReadRetryAfter(*wait, clock_.Now());
  return error;
}

std::string Session::KnownToken(const RegistryRequest& request) {
  const std::scoped_lock lock(mutex_);
  const auto it = tokens_.find(ScopeOf(request));
  return it != tokens_.end() && clock_.Mono() < it->second.until ? it->second.text : "";
}

void Session::KeepToken(const RegistryRequest& request, Token token) {
  const std::scoped_lock lock(mutex_);
  if (tokens_.size() >= kMaxTokens) tokens_.clear();
  tokens_[ScopeOf(request)] = std::move(token);
}

}  // namespace rempart::oci
