#include "operator/airlock/evidence/document.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "operator/airlock/evidence/predicates.h"
#include "src/base/json_values.h"
#include "src/crypto/base64.h"
#include "src/crypto/dsse.h"

namespace rempart::evidence {
namespace {

constexpr std::string_view kInTotoPayload = "application/vnd.in-toto+json";
constexpr std::size_t kMaxEnvelopeSignatures = 16, kMaxStatementSubjects = 1'024;
// Anybody can attach an envelope, but a statement is parsed only after its signature is verified.
constexpr std::size_t kMaxEnvelopeValues = 100'000, kMaxStatementValues = 12'000'000;

struct PredicateType {
  std::string_view name;
  Kind kind;
  Status (*parse)(kube::View, Statement&, Content&);
};
// cosign writes them without a version. They are compared whole: SPDX 3 is another format under the same prefix.
constexpr std::array<PredicateType, 13> kPredicateTypes{{
    {"https://spdx.dev/Document", Kind::kSbom, ParseSpdx},
    {"https://spdx.dev/Document/v2.2", Kind::kSbom, ParseSpdx},
    {"https://spdx.dev/Document/v2.3", Kind::kSbom, ParseSpdx},
    {"https://cyclonedx.org/bom", Kind::kSbom, ParseCycloneDx},
    {"https://cyclonedx.org/bom/v1.4", Kind::kSbom, ParseCycloneDx},
    {"https://cyclonedx.org/bom/v1.5", Kind::kSbom, ParseCycloneDx},
    {"https://cyclonedx.org/bom/v1.6", Kind::kSbom, ParseCycloneDx},
    {"https://cyclonedx.org/bom/v1.7", Kind::kSbom, ParseCycloneDx},
    {"https://slsa.dev/provenance/v0.2", Kind::kProvenance, ParseProvenance},
    {"https://slsa.dev/provenance/v1", Kind::kProvenance, ParseProvenance},
    {"https://cosign.sigstore.dev/attestation/vuln/v1", Kind::kReport, ParseScan},
    {"https://openvex.dev/ns", Kind::kVex, ParseOpenVex},
    {"https://openvex.dev/ns/v0.2.0", Kind::kVex, ParseOpenVex},
}};

// Protobuf's JSON may have either spelling.
kube::View EitherOf(kube::View object, std::string_view name, std::string_view other) {
  return object[name].exists() ? object[name] : object[other];
}

std::string BundleWithoutEnvelope(kube::View bundle) {
  const kube::View type = EitherOf(bundle, "mediaType", "media_type");
  const kube::View material = EitherOf(bundle, "verificationMaterial", "verification_material");
  if (!type.exists() || !material.exists()) return {};
  return fmt::format(R"({{"mediaType":{},"verificationMaterial":{}}})", type.Minified(), material.Minified());
}

}  // namespace

Result<Statement> ParseStatement(std::string_view json, Content& content) {
  if (!HasAtMostValues(json, kMaxStatementValues))
    return Fail(Error::Invalid(fmt::format("it has more than {} values", kMaxStatementValues)));
  kube::Document parser(kMaxDocumentBytes);
  const auto root = parser.Parse(json);
  if (!root) return Fail(root.error());
  const std::string_view type = (*root)["_type"].Str();
  const kube::View subjects = (*root)["subject"];
  if ((type != "https://in-toto.io/Statement/v1" && type != "https://in-toto.io/Statement/v0.1") ||
      subjects.Size() > kMaxStatementSubjects)
    return Fail(Error::Invalid("it is not an in-toto statement"));
  Statement statement;
  subjects.ForEachElement(
      [&](kube::View one) { statement.subjects.push_back("sha256:" + NameAt(one["digest"]["sha256"])); });
  const auto* const known = std::ranges::find(kPredicateTypes, (*root)["predicateType"].Str(), &PredicateType::name);
  if (known == kPredicateTypes.end()) return statement;
  statement.kind = known->kind;
  Status parsed = known->parse((*root)["predicate"], statement, content);
  if (std::max({content.packages.size(), content.findings.size(), content.statements.size()}) > kMaxEntries)
    parsed = Fail(Error::Invalid(fmt::format("it has more than {} entries", kMaxEntries)));
  if (!parsed) {
    statement.error = parsed.error().message;
    content = {};
  }
  statement.packages = content.packages.size();
  return statement;
}

Result<Envelope> ParseEnvelope(std::string json) {
  const auto refuse = [] { return Fail(Error::Invalid("it is not a DSSE envelope of an in-toto statement")); };
  if (!HasAtMostValues(json, kMaxEnvelopeValues)) return refuse();
  Envelope envelope;
  Result<std::string> payload;
  {
    kube::Document parser(kMaxDocumentBytes);
    const auto root = parser.Parse(json);
    std::string().swap(json);  // each step frees the one before: these are copies of a large SBOM
    if (!root) return Fail(root.error());
    const kube::View bundled = EitherOf(*root, "dsseEnvelope", "dsse_envelope");
    if (bundled.exists()) envelope.bundle = BundleWithoutEnvelope(*root);
    const kube::View dsse = bundled.exists() ? bundled : *root;
    if (EitherOf(dsse, "payloadType", "payload_type").Str() != kInTotoPayload ||
        dsse["signatures"].Size() > kMaxEnvelopeSignatures)
      return refuse();
    dsse["signatures"].ForEachElement(
        [&](kube::View one) { envelope.signatures.push_back(crypto::DecodeBase64(one["sig"].Str()).value_or("")); });
    payload = crypto::DecodeBase64(dsse["payload"].Str());
  }
  if (!payload) return refuse();
  envelope.message = crypto::PreAuthEncoding(kInTotoPayload, *payload);
  envelope.payload_at = envelope.message.size() - payload->size();
  return envelope;
}

}  // namespace rempart::evidence
