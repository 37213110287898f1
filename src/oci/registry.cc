#include "src/oci/registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "src/base/json.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/http/header_text.h"
#include "src/http/origin.h"
#include "src/oci/challenge.h"
#include "src/oci/error_response.h"

namespace rempart::oci {
namespace {

using namespace std::chrono_literals;

// All of them: a manifest whose type was not accepted is answered with 404, as if it were not there.
constexpr std::string_view kAccept =
    "application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, "
    "application/vnd.docker.distribution.manifest.v2+json, application/vnd.docker.distribution.manifest.list.v2+json";
constexpr std::string_view kIndex = "application/vnd.oci.image.index.v1+json";
constexpr int kMaxRedirects = 5;
constexpr int kMaxPages = 20;
constexpr std::size_t kMaxTokenAnswer = 1024 * 1024;
constexpr Duration kUsualTokenLife = 60s;  // where the answer does not say
constexpr Duration kTokenMargin = 10s;

Status CheckDigest(std::string_view bytes, std::string_view digest) {
  if (const std::string found = "sha256:" + crypto::Sha256Hex(bytes); found != digest)
    return Fail(Error::Invalid(fmt::format("what came has the digest {}, not {}", found, digest)));
  return {};
}

class HttpRegistry final : public Registry {
 public:
  HttpRegistry(RegistryOptions options, http::Origin origin, std::unique_ptr<http::Client> client, Clock& clock,
               MakeClient make_client)
      : options_(std::move(options)),
        origin_(std::move(origin)),
        client_(std::move(client)),
        clock_(clock),
        make_client_(std::move(make_client)) {}

  Result<Manifest> GetManifest(const std::string& repository, const std::string& reference,
                               std::stop_token stop) override {
    const std::string doing = fmt::format("read the manifest {}/{}:{}", options_.host, repository, reference);
    auto reply = Get(repository, fmt::format("/v2/{}/manifests/{}", repository, reference), kMaxManifest, stop);
    if (!reply) return Fail(std::move(reply).error().While(doing));
    Manifest manifest{"sha256:" + crypto::Sha256Hex(reply->body), "", std::move(reply->body)};
    if (const std::string* type = http::Find(reply->headers, "Content-Type"))
      manifest.media_type = type->substr(0, type->find(';'));
    if (IsDigest(reference) && manifest.digest != reference)
      return Fail(Error::Invalid(fmt::format("{}: what came has the digest {}", doing, manifest.digest)));
    return manifest;
  }

  Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                              std::stop_token stop) override {
    const std::string doing = fmt::format("read the blob {}/{}@{}", options_.host, repository, digest);
    auto reply = Get(repository, fmt::format("/v2/{}/blobs/{}", repository, digest), max_bytes, stop);
    if (!reply) return Fail(std::move(reply).error().While(doing));
    if (auto right = CheckDigest(reply->body, digest); !right) return Fail(std::move(right).error().While(doing));
    return std::move(reply->body);
  }

  Result<std::vector<std::string>> Referrers(const std::string& repository, const std::string& digest,
                                             std::stop_token stop) override {
    const std::string doing = fmt::format("list what refers to {}/{}@{}", options_.host, repository, digest);
    std::vector<std::string> found;
    std::string target = fmt::format("/v2/{}/referrers/{}", repository, digest);
    for (int page = 0; !target.empty(); ++page) {
      if (page == kMaxPages) return Fail(Error::Invalid(doing + ": the list has too many pages"));
      auto reply = Get(repository, target, kMaxManifest, stop);
      // No such API. Some servers say so with another status than 404, or with a page for people.
      const int status = reply ? reply->status : reply.error().http_status;
      const bool unsupported = status == 404 || status == 400 || status == 405 || status == 406 || status == 501;
      if (page == 0 && (unsupported || (reply && !IsIndex(*reply))))
        return FallBack(repository, digest, doing, std::move(stop));
      if (!reply) return Fail(std::move(reply).error().While(doing));
      if (auto read = AddDigests(reply->body, found); !read) return Fail(std::move(read).error().While(doing));
      auto next = NextPage(reply->headers);
      if (!next) return Fail(std::move(next).error().While(doing));
      target = *std::move(next);
    }
    return found;
  }

 private:
  struct Token {
    std::string text;  // the value of an Authorization header
    MonoTime until;
  };
  struct Resource {
    std::string repository, target;
    std::size_t max_bytes = 0;
  };

  static bool IsIndex(const http::Response& reply) {
    const std::string* type = http::Find(reply.headers, "Content-Type");
    return type != nullptr && type->starts_with(kIndex);
  }

  Result<std::vector<std::string>> FallBack(const std::string& repository, const std::string& digest,
                                            const std::string& doing, std::stop_token stop) {
    const std::string tag = "sha256-" + digest.substr(digest.find(':') + 1);
    const auto index = GetManifest(repository, tag, std::move(stop));
    std::vector<std::string> found;
    if (!index && index.error().kind == ErrorKind::kNotFound) return found;
    if (!index) return Fail(Error(index.error()));
    if (index->digest == digest) return found;  // `cosign copy` puts the image itself under this tag
    if (auto read = AddDigests(index->bytes, found); !read) return Fail(std::move(read).error().While(doing));
    return found;
  }

  static Status AddDigests(const std::string& index, std::vector<std::string>& found) {
    const auto json = ParseJson(index, {.max_bytes = kMaxManifest});
    if (!json) return Fail(Error(json.error()));
    const auto manifests = json->is_object() ? json->find("manifests") : json->end();
    if (!json->is_object() || manifests == json->end() || !(manifests->is_array() || manifests->is_null()))
      return Fail(Error::Invalid("the answer is no image index"));
    for (const Json& one : *manifests) {
      const auto digest = one.is_object() ? one.find("digest") : one.end();
      if (!one.is_object() || digest == one.end() || !digest->is_string() || !IsDigest(digest->get<std::string>()))
        continue;  // of another algorithm: nothing that we could check
      if (found.size() == kMaxReferrers)
        return Fail(Error::Invalid(fmt::format("more than {} manifests refer to it: take some away", kMaxReferrers)));
      found.push_back(digest->get<std::string>());
    }
    return {};
  }

  // Link: </v2/…>; rel="next". Asked of this host, whatever host it names: behind a proxy, a registry does not know by
  // which name it is called.
  static Result<std::string> NextPage(const http::Headers& headers) {
    const std::string* link = http::Find(headers, "Link");
    if (link == nullptr || !link->contains("rel=\"next\"")) return std::string();
    const auto begin = link->find('<'), end = link->find('>', begin == std::string::npos ? 0 : begin);
    std::string target;
    if (begin != std::string::npos && end != std::string::npos) target = link->substr(begin + 1, end - begin - 1);
    if (const auto scheme = target.find("://"); scheme != std::string::npos) {
      const auto path = target.find('/', scheme + 3);
      target = path == std::string::npos ? "" : target.substr(path);
    }
    if (target.starts_with("/") && !target.starts_with("//")) return target;
    return Fail(Error::Invalid("the list goes on at an address that cannot be read"));
  }

  // A 2xx answer, behind logins and redirects.
  Result<http::Response> Get(const std::string& repository, const std::string& target, std::size_t max_bytes,
                             std::stop_token stop) {
    auto reply = Follow(target, Known(repository), max_bytes, stop);
    if (!reply || reply->status / 100 == 2) return reply;
    if (reply->status == 401 || reply->status == 403) Keep(repository, {});  // the Secret may have a new login
    if (!ChallengeOf(*reply)) return Fail(ErrorOfResponse(*reply));
    return GetWithEachLogin({repository, target, max_bytes}, *reply, stop);
  }

  static std::optional<Challenge> ChallengeOf(const http::Response& reply) {
    std::string challenges;  // each may have its own header line
    for (const auto& [name, value] : reply.headers)
      if (http::SameIgnoringCase(name, "WWW-Authenticate")) challenges += value + ",";
    return reply.status == 401 ? ReadChallenge(challenges) : std::nullopt;
  }

  Result<http::Response> GetWithEachLogin(const Resource& resource, const http::Response& refusal,
                                          const std::stop_token& stop) {
    const auto logins = options_.logins ? options_.logins(resource.repository) : std::vector<Login>();
    if (!logins || logins->empty()) {
      auto reply = GetAs("", resource, refusal, stop);
      if (!reply && reply.error().kind == ErrorKind::kDenied)
        reply.error().message += "; no login is configured for it" + (logins ? "" : ": " + logins.error().message);
      return reply;
    }
    std::optional<Error> error;
    for (const Login& login : *logins) {
      auto reply = GetAs("Basic " + crypto::EncodeBase64(login.user + ":" + login.password), resource, refusal, stop);
      // Some registries answer 404 for what a login may not read.
      const bool absent = !reply && reply.error().kind == ErrorKind::kNotFound;
      if (reply || (!absent && reply.error().kind != ErrorKind::kDenied)) return reply;
      if (!error || absent) error = std::move(reply).error();
    }
    return Fail(*std::move(error));
  }

  // Repeats a refused request with one login; `basic` is "" for anonymous access.
  Result<http::Response> GetAs(const std::string& basic, const Resource& resource, http::Response refusal,
                               const std::stop_token& stop) {
    std::string tried;
    // A second 401 names the scope that the first token lacked.
    for (int attempt = 0; attempt < 2; ++attempt) {
      const auto challenge = ChallengeOf(refusal);
      if (!challenge) break;
      const auto token = Authorize(resource.repository, *challenge, basic, stop);
      if (!token) return Fail(token.error());
      if (token->text == tried) break;
      tried = token->text;
      auto reply = Follow(resource.target, tried, resource.max_bytes, stop);
      if (!reply) return reply;
      if (reply->status / 100 == 2) {
        Keep(resource.repository, *token);
        return reply;
      }
      refusal = *std::move(reply);
    }
    return Fail(ErrorOfResponse(refusal));
  }

  Result<http::Response> Follow(const std::string& target, const std::string& authorization, std::size_t max_bytes,
                                const std::stop_token& stop) {
    http::Request request{.target = target, .timeout = options_.timeout, .max_response_bytes = max_bytes};
    request.headers = {{"Accept", std::string(kAccept)}, {"User-Agent", options_.user_agent}};
    if (!authorization.empty()) request.headers.emplace_back("Authorization", authorization);
    auto reply = client_->Send(request, stop);
    for (int hop = 0; reply && reply->status / 100 == 3; ++hop) {
      const std::string* location = http::Find(reply->headers, "Location");
      if (location == nullptr || hop == kMaxRedirects)
        return Fail(Error::Transient("the registry redirects to nowhere"));
      const std::string to = *location;
      if (to.starts_with("/") && !to.starts_with("//")) {
        request.target = to;
        reply = client_->Send(request, stop);
        continue;
      }
      reply = SendElsewhere(to, request, stop);
    }
    return reply;
  }

  // Blobs are often on another host, which is not to see who asks.
  Result<http::Response> SendElsewhere(const std::string& url, http::Request& request, const std::stop_token& stop) {
    const auto path = url.find('/', url.find("://") + 3);
    const std::string origin = url.substr(0, path);
    if (origin != origin_.ToString())
      std::erase_if(request.headers, [](const auto& header) { return header.first == "Authorization"; });
    if (origin_.tls && !origin.starts_with("https://"))
      return Fail(Error::Denied("the registry redirects from https to something else"));
    request.target = path == std::string::npos ? "/" : url.substr(path, url.find('#') - path);
    auto client = make_client_(origin, {.ca_pem = options_.ca_pem, .identity = {}});
    if (!client) return Fail(std::move(client).error().While("follow a redirect of the registry"));
    return (*client)->Send(request, stop);
  }

  Result<Token> Authorize(const std::string& repository, const Challenge& challenge, const std::string& basic,
                          const std::stop_token& stop) {
    if (challenge.scheme == Challenge::Scheme::kBasic) return Token{basic, MonoTime::max()};
    const auto path = challenge.realm.find('/', challenge.realm.find("://") + 3);
    const std::string origin = challenge.realm.substr(0, path);
    // A password goes over TLS, or where the registry itself is: a loopback address.
    if (!origin.starts_with("https://") && origin != origin_.ToString())
      return Fail(Error::Denied("the registry wants a login at an address without TLS"));
    std::string target = path == std::string::npos ? "/" : challenge.realm.substr(path);
    target += target.contains('?') ? "&" : "?";
    const std::string scope = challenge.scope.empty() ? "repository:" + repository + ":pull" : challenge.scope;
    target += "service=" + http::Escape(challenge.service) + "&scope=" + http::Escape(scope);
    http::Request request{.target = target, .timeout = options_.timeout, .max_response_bytes = kMaxTokenAnswer};
    request.headers = {{"User-Agent", options_.user_agent}};
    if (!basic.empty()) request.headers.emplace_back("Authorization", basic);
    auto client = make_client_(origin, {.ca_pem = options_.ca_pem, .identity = {}});
    if (!client) return Fail(std::move(client).error().While("log in to the registry"));
    const auto reply = (*client)->Send(request, stop);
    if (!reply) return Fail(Error(reply.error()).While("log in to the registry"));
    if (reply->status == 200) return TakeToken(reply->body);
    Error error = ErrorOfResponse(*reply).While("log in to the registry");
    // The token service's status says nothing about the resource.
    if (error.kind == ErrorKind::kNotFound || error.http_status == 400) error.kind = ErrorKind::kDenied;
    error.http_status = 0;
    return Fail(std::move(error));
  }

  Result<Token> TakeToken(const std::string& body) {
    const auto json = ParseJson(body, {.max_bytes = kMaxTokenAnswer});
    std::string token;
    Duration life = kUsualTokenLife;
    if (json && json->is_object()) {
      for (const char* member : {"token", "access_token"}) {
        const auto it = json->find(member);
        if (token.empty() && it != json->end() && it->is_string()) token = it->get<std::string>();
      }
      if (const auto it = json->find("expires_in"); it != json->end() && it->is_number_integer())
        life = std::chrono::seconds(std::clamp<std::int64_t>(it->get<std::int64_t>(), 0, 86'400));
    }
    if (token.empty()) return Fail(Error::Transient("log in to the registry: the answer has no token"));
    return Token{"Bearer " + token, clock_.Mono() + std::max<Duration>(life - kTokenMargin, 0s)};
  }

  std::string Known(const std::string& repository) {
    std::scoped_lock lock(mutex_);
    const auto it = tokens_.find(repository);
    return it != tokens_.end() && clock_.Mono() < it->second.until ? it->second.text : "";
  }
  void Keep(const std::string& repository, Token token) {
    constexpr std::size_t kMaxTokens = 1000;
    std::scoped_lock lock(mutex_);
    if (tokens_.size() >= kMaxTokens) tokens_.clear();
    tokens_[repository] = std::move(token);
  }

  const RegistryOptions options_;
  const http::Origin origin_;
  const std::unique_ptr<http::Client> client_;
  Clock& clock_;
  const MakeClient make_client_;
  std::mutex mutex_;
  std::map<std::string, Token> tokens_;  // by repository: the Authorization that was taken last
};

}  // namespace

Result<std::unique_ptr<Registry>> MakeRegistry(RegistryOptions options, Clock& clock, MakeClient make_client) {
  auto origin = http::ParseOrigin("https://" + options.host);
  if (!origin) return Fail(std::move(origin).error());
  // As container tools have it, a registry on the machine itself may do without TLS.
  if (origin->is_loopback && options.ca_pem.empty()) origin = http::ParseOrigin("http://" + options.host);
  if (!origin) return Fail(std::move(origin).error());
  auto client = make_client(origin->ToString(), {.ca_pem = options.ca_pem, .identity = {}});
  if (!client) return Fail(std::move(client).error());
  return std::make_unique<HttpRegistry>(std::move(options), *std::move(origin), *std::move(client), clock,
                                        std::move(make_client));
}

bool IsDigest(std::string_view text) {
  return text.starts_with("sha256:") && text.size() == 71 && text.find_first_not_of("0123456789abcdef", 7) == text.npos;
}

}  // namespace rempart::oci
