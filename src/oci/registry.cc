#include "src/oci/registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/base/json_values.h"
#include "src/crypto/digest.h"
#include "src/http/origin.h"
#include "src/oci/blob_transfer.h"
#include "src/oci/image_graph.h"
#include "src/oci/session.h"
#include "src/oci/store.h"

namespace rempart::oci {
namespace {

constexpr int kMaxPages = 20;
constexpr std::size_t kMaxListValues = 200'000;
constexpr int kMaxTagPages = 2'000;
constexpr std::size_t kTagsInPage = 1'000;
constexpr std::size_t kMaxTagPage = 16 * 1024 * 1024;  // distribution 2.8 sends all tags in one

Status CheckDigest(std::string_view bytes, std::string_view digest) {
  if (const std::string found = "sha256:" + crypto::Sha256Hex(bytes); found != digest)
    return Fail(Error::Invalid(fmt::format("the response has the digest {}, not {}", found, digest)));
  return {};
}

Result<http::Origin> OriginOf(const RegistryOptions& options) {
  auto origin = http::ParseOrigin("https://" + options.host);
  // As in other container tools, a loopback registry may use plain HTTP.
  if (origin && origin->is_loopback && options.ca_pem.empty()) return http::ParseOrigin("http://" + options.host);
  return origin;
}

// Manifests by repository and tag. Thread-safe.
class TagCache {
 public:
  using Key = std::pair<std::string, std::string>;

  std::optional<Manifest> Get(const Key& key) {
    const std::scoped_lock lock(mutex_);
    const auto it = manifests_.find(key);
    return it == manifests_.end() ? std::nullopt : std::optional(it->second);
  }

  void Put(const Key& key, const Manifest& manifest) {
    const std::scoped_lock lock(mutex_);
    // Replaced manifests still count, so that the cache also drops tags which are no longer read.
    added_ += manifest.bytes.size() + kEntryBytes;
    if (added_ > kMaxBytes) {
      manifests_.clear();
      added_ = manifest.bytes.size();
    }
    manifests_[key] = manifest;
  }

 private:
  static constexpr std::size_t kMaxBytes = 8 * 1024 * 1024, kEntryBytes = 512;
  std::mutex mutex_;
  std::map<Key, Manifest> manifests_;  // guarded by mutex_
  std::size_t added_ = 0;              // guarded by mutex_
};

class HttpRegistry final : public Store {
 public:
  HttpRegistry(RegistryOptions options, http::Origin origin, Transport transport, Clock& clock)
      : options_(std::move(options)), session_(options_, std::move(origin), std::move(transport), clock) {}

  Result<Manifest> GetManifest(const std::string& repository, const std::string& reference,
                               std::stop_token stop) override {
    const std::string doing = fmt::format("read the manifest {}/{}:{}", options_.host, NameOf(repository), reference);
    if (auto cached = tags_.Get({repository, reference})) {
      auto digest = HeadDigest(repository, reference, stop);
      if (!digest) return Fail(std::move(digest).error().While(doing));
      if (*digest == cached->digest) return *std::move(cached);
    }
    auto reply = session_.Fetch(Request(repository, "manifests/" + reference, kMaxManifest), stop);
    if (!reply) return Fail(std::move(reply).error().While(doing));
    Manifest manifest{"sha256:" + crypto::Sha256Hex(reply->body), "", std::move(reply->body)};
    if (const std::string* type = http::Find(reply->headers, "Content-Type"))
      manifest.media_type = type->substr(0, type->find(';'));
    if (IsSha256Digest(reference) && manifest.digest != reference)
      return Fail(Error::Invalid(fmt::format("{}: the response has the digest {}", doing, manifest.digest)));
    if (options_.cache_tags && !IsSha256Digest(reference)) tags_.Put({repository, reference}, manifest);
    return manifest;
  }

  Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                              std::stop_token stop) override {
    const std::string doing = fmt::format("read the blob {}/{}@{}", options_.host, NameOf(repository), digest);
    auto reply = session_.Fetch(Request(repository, "blobs/" + digest, max_bytes), stop);
    if (!reply) return Fail(std::move(reply).error().While(doing));
    if (auto right = CheckDigest(reply->body, digest); !right) return Fail(std::move(right).error().While(doing));
    return std::move(reply->body);
  }

  Result<std::vector<std::string>> Referrers(const std::string& repository, const std::string& digest,
                                             std::stop_token stop) override {
    const std::string doing = fmt::format("list the referrers of {}/{}@{}", options_.host, NameOf(repository), digest);
    std::vector<std::string> found;
    std::string target = fmt::format("/v2/{}/referrers/{}", NameOf(repository), digest);
    for (int page = 0; !target.empty(); ++page) {
      if (page == kMaxPages) return Fail(Error::Invalid(doing + ": the list has too many pages"));
      auto reply = session_.Fetch({NameOf(repository), target, kMaxManifest}, stop);
      // The referrers API is missing. Some servers then return a status other than 404, or an HTML page.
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

  Result<std::vector<std::string>> ListTags(const std::string& repository, const std::stop_token& stop) override {
    const std::string doing = fmt::format("list the tags of {}/{}", options_.host, NameOf(repository));
    std::vector<std::string> tags;
    RegistryRequest request = Request(repository, fmt::format("tags/list?n={}", kTagsInPage), kMaxTagPage);
    const std::string first_page = request.target;
    std::string last;
    for (int page = 0; !request.target.empty(); ++page) {
      auto reply = session_.Fetch(request, stop);
      if (!reply) return Fail(std::move(reply).error().While(doing));
      const bool is_bounded = page < kMaxTagPages && HasAtMostValues(reply->body, kMaxTags);
      const Json json = is_bounded ? ParseJson(reply->body, {.max_bytes = kMaxTagPage}).value_or(Json()) : Json();
      const Json* list = FindMember(json, "tags");
      if (is_bounded && (list == nullptr || !(list->is_array() || list->is_null())))
        return Fail(Error::Invalid(doing + ": the response is not a list of tags"));
      if (list == nullptr || tags.size() + list->size() > kMaxTags)
        return Fail(
            Error::Invalid(fmt::format("{}: there are more than {} tags or {} pages", doing, kMaxTags, kMaxTagPages)));
      const std::string before = std::exchange(last, list->empty() ? "" : TextOrEmpty(list->back()));
      if (!last.empty() && last == before) break;  // it ignores `last`, and has sent the same page again
      for (const Json& tag : *list)
        if (std::string text = TextOrEmpty(tag); IsTag(text)) tags.push_back(std::move(text));
      auto next = NextPage(reply->headers);
      if (!next) return Fail(std::move(next).error().While(doing));
      request.target = *std::move(next);
      // The specification does not require a Link after a full page.
      if (request.target.empty() && list->size() == kTagsInPage && IsTag(last))
        request.target = fmt::format("{}&last={}", first_page, last);
    }
    return tags;
  }

  Result<std::string> ResolveTag(const std::string& repository, const std::string& tag,
                                 const std::stop_token& stop) override {
    auto digest = HeadDigest(repository, tag, stop);
    if (!digest)
      return Fail(
          std::move(digest).error().While(fmt::format("resolve {}/{}:{}", options_.host, NameOf(repository), tag)));
    if (!digest->empty()) return digest;
    auto manifest = GetManifest(repository, tag, stop);
    if (!manifest) return Fail(std::move(manifest).error());
    return std::move(manifest->digest);
  }

  Result<ReaderPtr> OpenBlob(const std::string& repository, const Blob& blob, const std::stop_token& stop) override {
    return VerifyBlob(
        DownloadBlob(session_, Request(repository, "blobs/" + blob.digest, blob.size),
                     fmt::format("read the blob {}/{}@{}", options_.host, NameOf(repository), blob.digest), stop),
        blob);
  }

  Result<bool> HasBlob(const std::string& repository, const Blob& blob, const std::stop_token& stop) override {
    auto reply = session_.Fetch(Request(repository, "blobs/" + blob.digest, kMaxManifest, "HEAD"), stop);
    if (reply || reply.error().kind == ErrorKind::kNotFound) return reply.has_value();
    return Fail(
        std::move(reply).error().While(fmt::format("look for a blob in {}/{}", options_.host, NameOf(repository))));
  }

  Status PutBlob(const std::string& repository, const Blob& blob, const std::function<Result<ReaderPtr>()>& open,
                 const std::stop_token& stop) override {
    return UploadBlob(session_, Request(repository, "blobs/uploads/", kMaxManifest, "POST"), blob, open,
                      fmt::format("push a blob to {}/{}", options_.host, NameOf(repository)), stop);
  }

  Status PutManifest(const std::string& repository, const std::string& reference, const Manifest& manifest,
                     const std::stop_token& stop) override {
    RegistryRequest request = Request(repository, "manifests/" + reference, kMaxManifest, "PUT");
    request.headers = {{"Content-Type", manifest.media_type}};
    request.open_body = [&]() -> Result<ReaderPtr> { return ReaderOf(manifest.bytes); };
    request.body_size = manifest.bytes.size();
    auto reply = session_.Fetch(request, stop);
    if (reply) return {};
    return Fail(std::move(reply).error().While(
        fmt::format("push the manifest {}/{}:{}", options_.host, NameOf(repository), reference)));
  }

 private:
  // Returns "" if the registry does not answer HEAD with a digest.
  Result<std::string> HeadDigest(const std::string& repository, const std::string& tag, const std::stop_token& stop) {
    auto reply = session_.Fetch(Request(repository, "manifests/" + tag, kMaxManifest, "HEAD"), stop);
    if (!reply && reply.error().http_status != 405) return Fail(std::move(reply).error());
    const std::string* digest = reply ? http::Find(reply->headers, "Docker-Content-Digest") : nullptr;
    return digest != nullptr && IsSha256Digest(*digest) ? *digest : "";
  }

  std::string NameOf(const std::string& repository) const {
    return options_.prefix.empty() ? repository : options_.prefix + "/" + repository;
  }

  RegistryRequest Request(const std::string& repository, const std::string& path, std::uint64_t max_bytes,
                          const char* method = "GET") const {
    return {NameOf(repository), fmt::format("/v2/{}/{}", NameOf(repository), path), max_bytes, method};
  }

  static bool IsIndex(const http::Response& reply) {
    const std::string* type = http::Find(reply.headers, "Content-Type");
    return type != nullptr && type->starts_with(kIndexType);
  }

  Result<std::vector<std::string>> FallBack(const std::string& repository, const std::string& digest,
                                            const std::string& doing, std::stop_token stop) {
    const std::string tag = ReferrersTag(digest);
    const auto index = GetManifest(repository, tag, std::move(stop));
    std::vector<std::string> found;
    if (!index && index.error().kind == ErrorKind::kNotFound) return found;
    if (!index) return Fail(Error(index.error()));
    if (index->digest == digest) return found;  // `cosign copy` puts the image itself under this tag
    if (auto read = AddDigests(index->bytes, found); !read) return Fail(std::move(read).error().While(doing));
    return found;
  }

  Status AddDigests(const std::string& index, std::vector<std::string>& found) const {
    if (!HasAtMostValues(index, kMaxListValues)) return Fail(Error::Invalid("the list has too many values"));
    const auto json = ParseJson(index, {.max_bytes = kMaxManifest});
    if (!json) return Fail(Error(json.error()));
    const auto manifests = json->is_object() ? json->find("manifests") : json->end();
    if (!json->is_object() || manifests == json->end() || !(manifests->is_array() || manifests->is_null()))
      return Fail(Error::Invalid("the response is not an image index"));
    for (const Json& one : *manifests) {
      const auto digest = one.is_object() ? one.find("digest") : one.end();
      if (!one.is_object() || digest == one.end() || !digest->is_string() ||
          !IsSha256Digest(digest->get<std::string>()))
        continue;  // a digest of another algorithm cannot be verified
      if (found.size() == options_.max_referrers)
        return Fail(
            Error::Invalid(fmt::format("more than {} manifests refer to it: delete some", options_.max_referrers)));
      found.push_back(digest->get<std::string>());
    }
    return {};
  }

  // Reads Link: </v2/…>; rel="next". Ignores the link's host: behind a proxy, a registry does not know its public name.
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
    return Fail(Error::Invalid("the link to the list's next page is invalid"));
  }

  const RegistryOptions options_;
  Session session_;
  TagCache tags_;
};

}  // namespace

Result<std::unique_ptr<Store>> MakeStore(RegistryOptions options, Clock& clock, Transport transport) {
  auto origin = OriginOf(options);
  if (!origin) return Fail(std::move(origin).error());
  return std::make_unique<HttpRegistry>(std::move(options), *std::move(origin), std::move(transport), clock);
}

Result<std::unique_ptr<Registry>> MakeRegistry(RegistryOptions options, Clock& clock, MakeClient make_client) {
  const auto origin = OriginOf(options);
  if (!origin) return Fail(origin.error());
  auto transport = TransportOfClients(origin->ToString(), options.ca_pem, std::move(make_client));
  if (!transport) return Fail(std::move(transport).error());
  return MakeStore(std::move(options), clock, *std::move(transport));
}

}  // namespace rempart::oci
