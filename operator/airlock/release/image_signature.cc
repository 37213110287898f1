#include "operator/airlock/release/image_signature.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <utility>

#include "operator/airlock/release/signature_check.h"
#include "src/base/hex.h"
#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/crypto/base64.h"
#include "src/crypto/dsse.h"
#include "src/oci/image_graph.h"

namespace rempart::airlock {
namespace {

constexpr const char* kSignatureAnnotation = "dev.cosignproject.cosign/signature";
constexpr std::string_view kSimpleType = "cosign container image signature";
constexpr std::string_view kSignPredicate = "https://sigstore.dev/cosign/sign/v1";
constexpr std::string_view kStatementPayload = "application/vnd.in-toto+json";
constexpr std::array<std::string_view, 2> kStatementTypes = {"https://in-toto.io/Statement/v1",
                                                             "https://in-toto.io/Statement/v0.1"};
constexpr std::size_t kMaxLayers = 1'000;  // in all, as many as cosign takes of one manifest
constexpr std::size_t kMaxSubjects = 1'024;
constexpr int kMaxUnanswered = 3;  // requests for one image; each may have cost a whole timeout

// A member under either of its names: protobuf's JSON may have dsseEnvelope and dsse_envelope.
const Json* FindEitherMember(const Json* object, const char* name, const char* other) {
  const Json* member = FindMember(object, name);
  return member != nullptr ? member : FindMember(object, other);
}

// Collects the signatures of one image, and continues past what cannot be read.
class SignatureCollector {
 public:
  SignatureCollector(oci::Registry& registry, std::string repository, std::stop_token stop)
      : registry_(registry), repository_(std::move(repository)), stop_(std::move(stop)) {}

  void ReadTag(const std::string& digest) {
    const auto manifest = registry_.GetManifest(repository_, oci::ReferrersTag(digest) + ".sig", stop_);
    if (manifest)
      ReadLayers(manifest->bytes, "");
    else if (manifest.error().kind != ErrorKind::kNotFound)
      RecordFailure(manifest.error());
  }

  void ReadReferrers(const std::string& digest) {
    if (stopped_) return;
    const auto referrers = registry_.Referrers(repository_, digest, stop_);
    if (!referrers) return RecordFailure(referrers.error());
    for (const std::string& referrer : *referrers) {
      if (stopped_) return;
      if (const auto manifest = registry_.GetManifest(repository_, referrer, stop_))
        ReadLayers(manifest->bytes, digest);
      else
        RecordFailure(manifest.error());
    }
  }

  Result<GatheredSignatures> Finish() && {
    if (found_.unreadable && found_.unreadable->kind == ErrorKind::kCancelled) return Fail(*found_.unreadable);
    return std::move(found_);
  }

 private:
  void ReadLayers(const std::string& manifest, const std::string& subject) {
    const auto json = ParseJson(manifest, {.max_bytes = oci::kMaxManifest});
    if (!json || (!subject.empty() && MemberText(FindMember(*json, "subject"), "digest") != subject)) return;
    const Json* layers = FindMember(*json, "layers");
    if (layers == nullptr || !layers->is_array()) return;
    for (const Json& layer : *layers)
      if (!stopped_) ReadLayer(layer);
  }

  void ReadLayer(const Json& layer) {
    const std::string type = MemberText(layer, "mediaType"), digest = MemberText(layer, "digest");
    const Json* size = FindMember(layer, "size");
    const bool small =
        size != nullptr && size->is_number_unsigned() && size->get<std::uint64_t>() <= kMaxSignatureBytes;
    if (!IsSignatureType(type) || !small || !IsSha256Digest(digest)) return;
    if (++layers_read_ > kMaxLayers) {
      stopped_ = true;
      return RecordFailure(Error::Invalid("the image has more than 1000 signatures in the registry: delete some"));
    }
    auto bytes = registry_.GetBlob(repository_, digest, kMaxSignatureBytes, stop_);
    if (!bytes) return RecordFailure(bytes.error());
    found_.layers.push_back({type, *std::move(bytes),
                             MemberText(FindMember(layer, "annotations"), kSignatureAnnotation),
                             oci::ReadKeylessAnnotations(layer)});
  }

  // Keeps the first failure, or the one that ends the search.
  void RecordFailure(const Error& error) {
    if (error.kind == ErrorKind::kTransient && (error.http_status == 0 || error.http_status == 429)) ++unanswered_;
    stopped_ = stopped_ || error.kind == ErrorKind::kCancelled || unanswered_ == kMaxUnanswered;
    if (!found_.unreadable || stopped_) found_.unreadable = error;
  }

  oci::Registry& registry_;
  const std::string repository_;
  const std::stop_token stop_;
  GatheredSignatures found_;
  std::size_t layers_read_ = 0;
  int unanswered_ = 0;
  bool stopped_ = false;
};

// The bytes that were signed and their signature, where they say that this image is signed.
struct Signed {
  std::string message, signature;
  std::optional<std::string> payload{};  // of a bundle's envelope
  std::optional<Result<sigstore::Material>> material{};
};

bool IsNotationType(std::string_view type) { return type == "application/jose+json" || type == "application/cose"; }

std::optional<Signed> ReadSimpleSigning(const SignatureLayer& layer, std::string_view digest) {
  const auto payload = ParseJson(layer.bytes, {.max_bytes = kMaxSignatureBytes, .unique_keys = true});
  const auto signature = crypto::DecodeBase64(layer.signature);
  if (!payload || !signature) return std::nullopt;
  const Json* critical = FindMember(*payload, "critical");
  if (MemberText(critical, "type") != kSimpleType ||
      MemberText(FindMember(critical, "image"), "docker-manifest-digest") != digest)
    return std::nullopt;
  return Signed{layer.bytes, *signature, std::nullopt, ReadKeylessMaterial(Json(), layer.keyless)};
}

bool SpeaksOf(const Json& statement, std::string_view digest) {
  if (!std::ranges::contains(kStatementTypes, MemberText(statement, "_type"))) return false;
  if (MemberText(statement, "predicateType") != kSignPredicate) return false;
  const Json* subjects = FindMember(statement, "subject");
  if (subjects == nullptr || !subjects->is_array() || subjects->size() > kMaxSubjects) return false;
  return std::ranges::any_of(*subjects, [&](const Json& subject) {
    return "sha256:" + MemberText(FindMember(subject, "digest"), "sha256") == digest;
  });
}

std::optional<Signed> ReadBundle(const SignatureLayer& layer, std::string_view digest) {
  const auto bundle = ParseJson(layer.bytes, {.max_bytes = kMaxSignatureBytes, .unique_keys = true});
  const Json* envelope = bundle ? FindEitherMember(&*bundle, "dsseEnvelope", "dsse_envelope") : nullptr;
  const Json* signatures = FindMember(envelope, "signatures");
  if (signatures == nullptr || !signatures->is_array() || signatures->size() != 1) return std::nullopt;
  const Json* payload_type = FindEitherMember(envelope, "payloadType", "payload_type");
  const std::string type = payload_type != nullptr ? TextOrEmpty(*payload_type) : "";
  const auto payload = crypto::DecodeBase64(MemberText(envelope, "payload"));
  const auto signature = crypto::DecodeBase64(MemberText(signatures->front(), "sig"));
  if (type != kStatementPayload || !payload || !signature) return std::nullopt;
  const auto statement = ParseJson(*payload, {.max_bytes = kMaxSignatureBytes, .unique_keys = true});
  if (!statement || !SpeaksOf(*statement, digest)) return std::nullopt;
  return Signed{crypto::PreAuthEncoding(type, *payload), *signature, *payload, ReadKeylessMaterial(*bundle, {})};
}

}  // namespace

bool IsBundleType(std::string_view media_type) { return media_type.starts_with("application/vnd.dev.sigstore.bundle"); }

bool IsSignatureType(std::string_view media_type) {
  return media_type == kSimpleSigningType || IsBundleType(media_type) || IsNotationType(media_type);
}

Result<GatheredSignatures> GatherSignatures(oci::Registry& registry, const std::string& repository,
                                            const std::string& digest, std::stop_token stop) {
  SignatureCollector collector(registry, repository, std::move(stop));
  collector.ReadTag(digest);
  collector.ReadReferrers(digest);
  return std::move(collector).Finish();
}

std::vector<std::string> SignatoriesOf(std::span<const SignatureLayer> layers, std::string_view digest,
                                       std::span<const api::Signatory> signatories, std::set<std::string>* unusable) {
  std::vector<bool> signed_by(signatories.size());
  for (const SignatureLayer& layer : layers) {
    if (IsNotationType(layer.media_type)) {
      if (unusable != nullptr) unusable->insert("a Notation signature, which Rempart cannot verify");
      continue;
    }
    auto read = IsBundleType(layer.media_type) ? ReadBundle(layer, digest) : ReadSimpleSigning(layer, digest);
    if (!read) continue;
    SignatureCheck check({read->message, read->signature, read->payload}, std::move(read->material));
    bool counts = false;
    for (std::size_t i = 0; i < signatories.size(); ++i)
      if (check.IsBy(signatories[i].identity)) signed_by[i] = counts = true;
    if (!counts && unusable != nullptr) unusable->insert(check.Describe());
  }
  std::vector<std::string> names;
  for (std::size_t i = 0; i < signatories.size(); ++i)
    if (signed_by[i]) names.push_back(signatories[i].name);
  return names;
}

std::string ListUnusable(const std::set<std::string>& unusable) {
  constexpr std::size_t kInMessage = 3;
  std::string text;
  for (const std::string& one : unusable | std::views::take(kInMessage)) text += "; it has " + one;
  return text;
}

}  // namespace rempart::airlock
