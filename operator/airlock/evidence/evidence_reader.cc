#include "operator/airlock/evidence/evidence_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/airlock/release/image_signature.h"
#include "operator/airlock/release/signature_check.h"
#include "operator/airlock/rollout/version.h"
#include "src/base/json.h"
#include "src/oci/copy.h"
#include "src/oci/helm_chart.h"

namespace rempart::evidence {
namespace {

using Role = oci::GraphNode::Role;

constexpr std::string_view kEnvelopeType = "application/vnd.dsse.envelope.v1+json";
constexpr std::string_view kPlainStatementType = "application/vnd.in-toto+json";
constexpr std::size_t kMaxDocuments = 5'000;              // of one image
constexpr std::size_t kMaxAttachmentConfig = 512 * 1024;  // cosign lists each layer there
constexpr std::size_t kLargeDocument = 4 * 1024 * 1024;

bool IsSignedType(const oci::Descriptor& layer) {
  return layer.media_type == airlock::kSimpleSigningType || airlock::IsBundleType(layer.media_type) ||
         layer.media_type == kEnvelopeType;
}

// Parsing takes several times a document's size, so the process parses one large document at a time.
std::unique_lock<std::mutex> TakeTurn(std::size_t bytes) {
  static std::mutex large;
  return bytes > kLargeDocument ? std::unique_lock(large) : std::unique_lock<std::mutex>();
}

void KeepSubjectsOf(const ImageEvidence& image, Statement& statement) {
  std::erase_if(statement.subjects, [&](const std::string& digest) {
    return digest != image.digest && std::ranges::count(image.platforms, digest, &Platform::digest) == 0;
  });
  statement.subjects.shrink_to_fit();
}

std::string KeyOf(const oci::Descriptor& layer) {
  const oci::KeylessAnnotations& keyless = layer.keyless;
  return fmt::format("{} {} {} {} {}", layer.blob.digest, layer.blob.size, layer.media_type, layer.signature,
                     DigestOf(keyless.certificate + '\0' + keyless.log_entry + '\0' + keyless.timestamp));
}

std::string SupplierRegistryOf(const api::Airlock& airlock) {
  if (!airlock.reception || !airlock.reception->source) return {};
  const api::RegistryAddress& source = *airlock.reception->source;
  return source.prefix.empty() ? source.host : source.host + "/" + source.prefix;
}

}  // namespace

EvidenceReader::EvidenceReader(api::AirlockPtr airlock, api::ReleaseImage image, const std::string& version)
    : airlock_(std::move(airlock)),
      image_(std::move(image)),
      tag_(image_.tag.empty() ? airlock::TagOfVersion(version) : image_.tag),
      signatories_(airlock_->SignatoriesFor(image_.repository)) {}

Status EvidenceReader::Read(oci::Registry& registry, const std::stop_token& stop, const SkipAttachment& skip) {
  // The receiver and an import put signatures beside the image. Another tool leaves them in their own repository.
  const bool is_received = airlock_->reception && !airlock_->channels.empty();
  auto graph = oci::ReadImageGraph(
      registry, image_.repository, image_.digest, stop,
      is_received ? std::vector<std::string>() : airlock_->SignatureRepositoriesOf(image_.repository));
  if (!graph) return Fail(std::move(graph).error());
  graph_ = *std::move(graph);
  if (skip)
    std::erase_if(graph_.nodes, [&](const oci::GraphNode& one) { return one.role == Role::kReferrer && skip(one); });
  elsewhere_.clear();
  for (const oci::GraphNode& node : graph_.nodes)
    if (!node.repository.empty())
      for (const oci::Blob& blob : node.parsed.blobs) elsewhere_.emplace(blob.digest, node.repository);
  evidence_ = {.image = image_.name,
               .repository = image_.repository,
               .digest = image_.digest,
               .is_unsigned = airlock_->IsUnsigned(image_.repository),
               .tag = tag_,
               .registry = SupplierRegistryOf(*airlock_),
               .is_chart = image_.is_chart(),
               .has_chart_layer = std::ranges::any_of(graph_.nodes, [](const oci::GraphNode& one) {
                 return one.role == Role::kImage && oci::HasChartLayer(one.parsed);
               })};
  for (const oci::GraphNode& node : graph_.nodes)
    if (node.role == Role::kImage && !node.parsed.is_index)
      evidence_.platforms.push_back({node.platform, node.manifest.digest, node.parsed.blobs.front().digest});
  std::erase_if(contents_, [&](const auto& one) { return !used_.contains(one.first); });
  used_.clear();
  Known known;
  Status read = ReadLayers(registry, false, known, stop);
  if (read) read = ReadLayers(registry, true, known, stop);
  if (!read) known.merge(known_);
  known_ = std::move(known);
  return read;
}

const std::string& EvidenceReader::RepositoryOfBlob(const std::string& digest) const {
  const auto other = elsewhere_.find(digest);
  return other == elsewhere_.end() ? image_.repository : other->second;
}

// BuildKit's statements inside an index have no signature of their own. The index's signature covers them.
Status EvidenceReader::ReadLayers(oci::Registry& registry, bool in_index, Known& known, const std::stop_token& stop) {
  std::vector<std::string> index_signers;
  for (const Document& one : evidence_.documents)
    if (in_index && one.statement.kind == Kind::kSignature) index_signers = one.suppliers;
  if (in_index && evidence_.is_unsigned) index_signers = {signatories_.front().name};
  if (in_index && index_signers.empty()) return {};
  for (const oci::GraphNode& node : graph_.nodes) {
    if (node.role == Role::kImage || node.parsed.is_index || (node.role == Role::kAttestation) != in_index) continue;
    for (const oci::Descriptor& layer : node.parsed.entries) {
      const std::string key = KeyOf(layer);
      const bool is_wanted = in_index ? layer.media_type == kPlainStatementType
                                      : IsSignedType(layer) || airlock::IsSignatureType(layer.media_type);
      if (!is_wanted || known.contains(key)) continue;
      if (known.size() == kMaxDocuments)
        return Fail(Error::Invalid(fmt::format("the image has more than {} attestations: delete some", kMaxDocuments)));
      const auto before = known_.find(key);
      auto read = before == known_.end() ? ReadLayer(registry, layer, stop) : before->second;
      if (!read) return Fail(std::move(read).error());
      if (auto& document = read->document) KeepSubjectsOf(evidence_, document->statement);
      AddLayer(known[key] = *std::move(read), index_signers);
    }
  }
  return {};
}

// `index_signers`: empty unless the layer is a statement inside the index.
void EvidenceReader::AddLayer(const Layer& layer, const std::vector<std::string>& index_signers) {
  evidence_.unusable_signatures.insert(layer.unusable_signatures.begin(), layer.unusable_signatures.end());
  evidence_.unusable_attestations.insert(layer.unusable_attestations.begin(), layer.unusable_attestations.end());
  // The digest of an unsigned index pins its SBOM. Its provenance proves nothing: anybody can name a builder.
  if (!layer.document ||
      (evidence_.is_unsigned && !index_signers.empty() && layer.document->statement.kind != Kind::kSbom)) {
    ++evidence_.ignored;
    return;
  }
  Document& document = evidence_.documents.emplace_back(*layer.document);
  if (!index_signers.empty()) document.suppliers = index_signers;
}

Result<EvidenceReader::Layer> EvidenceReader::ReadLayer(oci::Registry& registry, const oci::Descriptor& layer,
                                                        const std::stop_token& stop) {
  if (layer.blob.size > kMaxDocumentBytes) return Layer();
  // Not bounded by the descriptor: one with a wrong size is ignored, but a damaged blob may be the newest report.
  auto bytes = registry.GetBlob(RepositoryOfBlob(layer.blob.digest), layer.blob.digest, kMaxDocumentBytes, stop);
  if (!bytes) return Fail(std::move(bytes).error());
  if (bytes->size() != layer.blob.size) return Layer();
  Document document{
      .digest = layer.blob.digest, .size = layer.blob.size, .enveloped = layer.media_type != kPlainStatementType};
  std::set<std::string> unusable;
  if (bytes->size() <= airlock::kMaxSignatureBytes && airlock::IsSignatureType(layer.media_type)) {
    const airlock::SignatureLayer signature{layer.media_type, *bytes, layer.signature, layer.keyless};
    document.suppliers = airlock::SignatoriesOf({&signature, 1}, image_.digest, signatories_, &unusable);
    document.statement = {.kind = Kind::kSignature, .subjects = {image_.digest}};
    if (!document.suppliers.empty()) return Layer{std::move(document)};
  }
  const auto turn = TakeTurn(bytes->size());
  if (document.enveloped) {
    Layer read = VerifyEnvelope(*std::move(bytes), layer, std::move(document));
    if (!unusable.empty()) read.unusable_attestations.clear();
    read.unusable_signatures = std::move(unusable);
    return read;
  }
  Content content;
  auto statement = ParseStatement(*bytes, content);
  if (!statement) return Layer();
  document.statement = *std::move(statement);
  return Layer{std::move(document)};
}

// The payload is parsed only after a signer of the airlock has verified it.
EvidenceReader::Layer EvidenceReader::VerifyEnvelope(std::string bytes, const oci::Descriptor& layer,
                                                     Document document) const {
  const auto envelope = ParseEnvelope(std::move(bytes));
  if (!envelope) return {};
  const Json bundle =
      ParseJson(envelope->bundle, {.max_bytes = sigstore::kMaxMaterialBytes, .unique_keys = true}).value_or(Json());
  const api::EvidencePolicy none;
  const api::EvidencePolicy& policy = airlock_->reception ? airlock_->reception->evidence : none;
  Layer read;
  for (const std::string& signature : envelope->signatures) {
    // A certificate belongs to exactly one signature.
    airlock::SignatureCheck check(
        {envelope->message, signature, envelope->payload(), std::string_view(layer.blob.digest).substr(7)},
        envelope->signatures.size() == 1 ? airlock::ReadKeylessMaterial(bundle, layer.keyless) : std::nullopt);
    const auto add = [&](std::vector<std::string>& names, const auto& signers) {
      std::ranges::move(check.SignersAmong(signers), std::back_inserter(names));
    };
    add(document.suppliers, signatories_);
    add(document.builders, policy.provenance_signers);
    if (const auto& scans = policy.vulnerabilities) {
      add(document.scanners, scans->signers);
      add(document.vex_authors, scans->vex_signers);
    }
    if (check.is_keyless()) read.unusable_attestations.insert("an attestation with " + check.Describe());
  }
  if (document.suppliers.empty() && document.builders.empty() && document.scanners.empty() &&
      document.vex_authors.empty())
    return read;
  Content content;
  auto statement = ParseStatement(envelope->payload(), content);
  if (!statement) return {};
  document.statement = *std::move(statement);
  return {std::move(document)};
}

LoadContent EvidenceReader::Loader(oci::Registry& registry, const std::stop_token& stop) {
  return [this, &registry, stop](const Document& document) -> Result<std::shared_ptr<const Content>> {
    used_.insert(document.digest);
    if (const auto kept = contents_.find(document.digest); kept != contents_.end()) return kept->second;
    auto bytes = registry.GetBlob(RepositoryOfBlob(document.digest), document.digest, document.size, stop);
    if (!bytes) return Fail(std::move(bytes).error());
    const auto turn = TakeTurn(bytes->size());
    const auto envelope =
        document.enveloped ? ParseEnvelope(*std::move(bytes)) : Envelope{.message = *std::move(bytes)};
    auto content = std::make_shared<Content>();
    const auto statement = envelope ? ParseStatement(envelope->payload(), *content) : Fail(envelope.error());
    if (!statement) return Fail(statement.error());
    return contents_[document.digest] = std::move(content);
  };
}

oci::ImageGraph SelectTrusted(const oci::ImageGraph& graph, const ImageEvidence& evidence,
                              const std::set<std::string>& cited) {
  std::set<std::pair<std::string, std::uint64_t>> trusted;
  for (const Document& one : evidence.documents)
    if (one.statement.kind != Kind::kReport || cited.contains(one.digest)) trusted.emplace(one.digest, one.size);
  const auto is_trusted = [&](const oci::Descriptor& layer) {
    return IsSignedType(layer) && trusted.contains({layer.blob.digest, layer.blob.size});
  };
  oci::ImageGraph selected{graph.repository, graph.digest, {}};
  for (const oci::GraphNode& node : graph.nodes) {
    if (node.role == Role::kImage || node.role == Role::kAttestation) {
      selected.nodes.push_back(node);
      continue;
    }
    if (node.parsed.is_index || node.parsed.blobs.front().size > kMaxAttachmentConfig) continue;
    auto kept = oci::FilterLayers(node, is_trusted);
    // A referrer is known by its digest, so it is taken whole or not at all.
    if (kept && !kept->parsed.entries.empty() &&
        (node.role == Role::kTagged || kept->manifest.digest == node.manifest.digest))
      selected.nodes.push_back(*std::move(kept));
  }
  return selected;
}

}  // namespace rempart::evidence
