#include "operator/keys/wrapped/root_key.h"

#include <fmt/format.h>
#include <re2/re2.h>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/http/origin.h"

namespace rempart::keys {
namespace {

constexpr std::chrono::seconds kRootTimeout{30};  // as in both SDKs
constexpr std::size_t kMaxOvhContext = 64;
constexpr std::size_t kMaxRootAnswer = 64 * 1024, kMaxCredential = 1024 * 1024;

std::unexpected<Error> RootDisabled(const std::string& state) {
  return Fail({ErrorKind::kTransient, "the root key is " + Printable(state, 64), kRootDisabled});
}
std::unexpected<Error> RootUnavailable(const std::string& why) {
  return Fail(Error::Transient("the root key is unavailable: " + why));
}

Result<crypto::Secret> IntoSecret(Result<std::string> bytes) {
  if (!bytes) return Fail(std::move(bytes).error());
  crypto::Secret secret(*bytes);
  crypto::WipeBytes(*bytes);
  return secret;
}

// The wire formats are those of ovh/okms-sdk-go 0.5.1 and scaleway/scaleway-sdk-go 1.44.0.
class CloudRootKey final : public RootKey {
 public:
  struct Endpoint {
    bool ovh = false;
    std::string origin, path, credentials;
  };
  CloudRootKey(Endpoint endpoint, kube::MakeHttpClient make_client)
      : at_(std::move(endpoint)), make_client_(std::move(make_client)) {}

  Result<std::string> Wrap(std::string_view plaintext, const std::string& associated) override {
    const auto answer =
        Use("/encrypt", {{"plaintext", crypto::EncodeBase64(plaintext)}}, Fitted(associated), "ciphertext");
    if (!answer) return Fail(answer.error());
    return MemberText(*answer, "ciphertext");
  }

  Result<RootPlaintext> Unwrap(const std::string& ciphertext, const std::string& associated) override {
    auto answer = Use("/decrypt", {{"ciphertext", ciphertext}}, Fitted(associated), "plaintext");
    // Earlier releases sent a long context whole.
    if (!answer && answer.error().kind == ErrorKind::kInvalid && Fitted(associated) != associated)
      answer = Use("/decrypt", {{"ciphertext", ciphertext}}, associated, "plaintext");
    if (!answer) return Fail(answer.error());
    const auto text = IntoSecret(std::move((*answer)["plaintext"].get_ref<std::string&>()));
    auto bytes = IntoSecret(crypto::DecodeBase64(text->view()));
    if (!bytes) return Fail(bytes.error());
    // Scaleway adds a ciphertext under the newest version, unless this is one.
    return RootPlaintext{*std::move(bytes), !at_.ovh && !MemberText(*answer, "ciphertext").empty()};
  }

  void Cancel() override { cancelled_.request_stop(); }

  Status CheckEnabled() override {
    const auto key = Send("", nullptr);
    if (!key && key.error().kind == ErrorKind::kNotFound) return RootDisabled("deleted, or its URL is wrong");
    if (!key) return RootUnavailable(key.error().message);
    const std::string state = MemberText(at_.ovh ? ValueAt(*key, {"attributes"}) : *key, "state");
    if (state.empty() || state == "unknown_state") return RootUnavailable("the provider does not report its state");
    return state == "active" || state == "enabled" ? Status() : RootDisabled(state);
  }

 private:
  std::string Fitted(const std::string& associated) const {
    return at_.ovh && associated.size() > kMaxOvhContext ? crypto::Sha256Hex(associated) : associated;
  }

  // Returns an answer that has the text `wanted`.
  Result<Json> Use(const char* verb, Json body, const std::string& associated, const char* wanted) {
    body[at_.ovh ? "context" : "associated_data"] = at_.ovh ? associated : crypto::EncodeBase64(associated);
    auto answer = Send(verb, body);
    if (answer && !TextView(ValueAt(*answer, {wanted})).empty()) return answer;
    if (answer) return RootUnavailable(fmt::format("the provider's answer has no {}", wanted));
    // Neither provider documents its answer for a disabled key, so the key's state decides.
    const int status = answer.error().http_status;
    if (status / 100 == 4 && status != 401 && status != 429) {
      if (Status enabled = CheckEnabled(); !enabled) return Fail(std::move(enabled).error());
      if (status == 400)
        return Fail(Error::Invalid("the root key's provider rejected the request: " + answer.error().message));
    }
    return RootUnavailable(answer.error().message);
  }

  // Calls are rare, so each has its own connection, with the credentials of that moment.
  Result<Json> Send(const char* verb, const Json& body) {
    const auto read = [this](const char* name) {
      return ReadFile(at_.credentials + name, kMaxCredential).value_or("");
    };
    std::string token = read("/token");
    token.erase(token.find_last_not_of(" \r\n") + 1);
    const http::Identity identity{read("/tls.crt"), read("/tls.key")};
    if (token.empty() && identity.key_pem.empty())
      return Fail(Error::Transient(at_.credentials + " has neither token nor tls.key"));
    http::Request request{.target = at_.path + verb, .timeout = kRootTimeout, .max_response_bytes = kMaxRootAnswer};
    if (!token.empty())
      request.headers.emplace_back(at_.ovh ? "Authorization" : "X-Auth-Token", at_.ovh ? "Bearer " + token : token);
    if (!body.is_null()) {
      request.method = "POST";
      request.headers.emplace_back("Content-Type", "application/json");
      request.body = CompactJson(body);
    }
    const auto client =
        make_client_(at_.origin, {read("/ca.crt"), [&]() -> Result<http::Identity> { return identity; }});
    auto response = client ? (*client)->Send(request, cancelled_.get_token()) : Fail(client.error());
    crypto::WipeBytes(request.body);
    if (!response) return Fail(Error::Transient(response.error().message));
    Json answer = ParseJson(response->body, {.max_depth = 16}).value_or(Json());
    if (response->status == 200) {
      crypto::WipeBytes(response->body);
      return answer;
    }
    // A load balancer's 404 says nothing about the key.
    const bool gone =
        response->status == 404 && (at_.ovh ? answer.contains("errors") : MemberText(answer, "type") == "not_found");
    return Fail({gone ? ErrorKind::kNotFound : ErrorKind::kTransient,
                 fmt::format("{} answered {} {}", at_.origin, response->status, Printable(response->body, 200)), "",
                 response->status});
  }

  const Endpoint at_;
  const kube::MakeHttpClient make_client_;
  std::stop_source cancelled_;
};

// `region` is that of Scaleway's path. A host that is not the provider's may be anywhere.
std::string CountryOfRoot(const http::Origin& origin, const std::string& region) {
  static const std::map<std::string, std::string> kSites{
      {"rbx", "FR"}, {"sbg", "FR"}, {"gra", "FR"}, {"par", "FR"}, {"lim", "DE"}, {"eri", "GB"}, {"waw", "PL"},
      {"mil", "IT"}, {"ams", "NL"}, {"bhs", "CA"}, {"tor", "CA"}, {"sgp", "SG"}, {"syd", "AU"}, {"mum", "IN"}};
  std::string site;
  if (!RE2::FullMatch(origin.host, R"([a-z]+-[a-z]+-([a-z]+)\.okms\.ovh\.net)", &site) &&
      (origin.host == "api.scaleway.com" || origin.is_loopback))
    site = region.substr(region.find('-') + 1);
  return kSites.contains(site) ? kSites.at(site) : "unknown";
}

class TokenRootKey final : public RootKey {
 public:
  using Open = std::function<Result<std::shared_ptr<pkcs11::Token>>()>;
  TokenRootKey(std::string label, Open open) : label_(std::move(label)), open_(std::move(open)) {}

  Result<std::string> Wrap(std::string_view plaintext, const std::string& associated) override {
    auto sealed = Use([&](pkcs11::Token& token) { return token.Encrypt(label_, plaintext, associated); });
    return sealed ? crypto::EncodeBase64(*sealed) : sealed;
  }
  Result<RootPlaintext> Unwrap(const std::string& ciphertext, const std::string& associated) override {
    const std::string sealed = crypto::DecodeBase64(ciphertext).value_or("");
    auto bytes = IntoSecret(Use([&](pkcs11::Token& token) { return token.Decrypt(label_, sealed, associated); }));
    if (!bytes) return Fail(bytes.error());
    return RootPlaintext{*std::move(bytes)};
  }
  Status CheckEnabled() override {
    const auto sealed = Wrap("probe", "probe");
    return sealed ? Status() : Fail(sealed.error());
  }

 private:
  Result<std::string> Use(const std::function<Result<std::string>(pkcs11::Token&)>& use) {
    const std::scoped_lock lock(mutex_);
    auto token = token_ ? token_ : open_();
    if (!token) return RootUnavailable(token.error().message);
    token_ = *std::move(token);
    auto result = use(*token_);
    if (result || result.error().kind == ErrorKind::kInvalid) return result;
    token_ = nullptr;
    return result.error().kind == ErrorKind::kNotFound ? RootDisabled("not in the HSM")
                                                       : RootUnavailable(result.error().message);
  }

  const std::string label_;
  const Open open_;
  std::mutex mutex_;
  std::shared_ptr<pkcs11::Token> token_;  // guarded by mutex_
};

}  // namespace

Result<Root> CloudRoot(const std::string& uri, kube::MakeHttpClient make_client) {
  CloudRootKey::Endpoint at;
  std::string region;
  if (!RE2::FullMatch(
          uri,
          R"((https://[^/]+)(/api/[-\w]+/v1/servicekey/[-\w]+|/key-manager/v[0-9]\w*/regions/([-\w]+)/keys/[-\w]+)\?credentials-dir=(.+))",
          &at.origin, &at.path, &region, &at.credentials)) {
    return Fail(
        Error::Invalid("give https://REGION.okms.ovh.net/api/DOMAIN/v1/servicekey/ID or "
                       "https://api.scaleway.com/key-manager/v1alpha1/regions/REGION/keys/ID, then "
                       "?credentials-dir=FOLDER; or a PKCS#11 URI"));
  }
  const auto origin = http::ParseOrigin(at.origin);
  if (!origin) return Fail(origin.error());
  at.ovh = region.empty();
  return Root{at.origin + at.path, CountryOfRoot(*origin, region),
              std::make_shared<CloudRootKey>(at, std::move(make_client)), at.credentials};
}

std::shared_ptr<RootKey> HsmRootKey(std::string label, TokenRootKey::Open open) {
  return std::make_shared<TokenRootKey>(std::move(label), std::move(open));
}

}  // namespace rempart::keys
