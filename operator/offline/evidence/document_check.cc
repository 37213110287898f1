#include "operator/offline/evidence/document_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "operator/airlock/release/approval.h"
#include "operator/airlock/release/restore.h"
#include "operator/airlock/release/status_json.h"
#include "operator/keys/certificate/destruction_certificate.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/crypto/digest.h"

namespace rempart::cli {
namespace {

// A checkpoint is a ledger record that contains its envelope. The other documents are envelopes.
Result<crypto::DsseEnvelope> DecodeDocumentEnvelope(DocumentKind kind, std::string_view text) {
  if (kind != DocumentKind::kCheckpoint) return crypto::DecodeDsse(text, kMaxDocumentBytes);
  const auto record = ParseJson(text, {.max_bytes = keys::kMaxLedgerLine, .max_depth = 16, .unique_keys = true});
  if (!record) return Fail(record.error());
  return crypto::DecodeDsse(ValueAt(*record, {"envelope"}).dump());
}

bool NamesKey(const crypto::DsseEnvelope& envelope, const crypto::NamedKey& key) {
  return std::ranges::contains(envelope.signatures, key.key.id(), &crypto::DsseSignature::key_id);
}

void ExplainMissingSigner(const crypto::DsseEnvelope& envelope, const AuditorPolicy& policy,
                          CheckedDocument& document) {
  const auto is_named = [&](const crypto::NamedKey& key) { return NamesKey(envelope, key); };
  const auto& own_keys = policy.KeysFor(document.kind);
  if (const auto key = std::ranges::find_if(own_keys, is_named); key != own_keys.end()) {
    document.finding = Finding::kBadSignature;
    document.message = fmt::format("the signature does not match {}: the document was changed or forged", key->name);
    return;
  }
  document.finding = Finding::kUnknownSigner;
  document.message = fmt::format("no {} signed it", KindInfo(document.kind).key_flag);
  for (const DocumentKindInfo& other : kDocumentKinds) {
    const auto& other_keys = policy.KeysFor(other.kind);
    if (const auto key = std::ranges::find_if(other_keys, is_named); key != other_keys.end()) {
      document.message += fmt::format("; it names {}, which you gave as {}", key->name, other.key_flag);
      return;
    }
  }
  if (const std::string& id = envelope.signatures.front().key_id; !id.empty())
    document.message += "; it names the key ID " + TerminalText(id, 64);
}

Status ReadAttestationClaim(std::string_view payload, const AuditorPolicy& policy, CheckedDocument& document) {
  auto statement = perimeter::ReadStatement(payload);
  if (!statement) return Fail(std::move(statement).error());
  const perimeter::HostingClaim& claim = statement->claim;
  if (document.signers.size() < policy.threshold) {
    document.finding = Finding::kTooFewSigners;
    document.message = fmt::format("{} of your authorities signed it, and --threshold is {}", document.signers.size(),
                                   policy.threshold);
  } else if (policy.at >= claim.expires_at) {
    document.finding = Finding::kExpired;
    document.message = fmt::format(
        "the signature is valid, but it expired at {}: if the machine is still in use, attest it again; "
        "if it was removed or replaced, delete its NodeAttestation",
        FormatTime(claim.expires_at));
  } else if (policy.at < claim.issued_at) {
    document.finding = Finding::kNotYetValid;
    document.message = "the signature is valid, but the attestation is not valid before " + FormatTime(claim.issued_at);
  }
  document.claim = *std::move(statement);
  return {};
}

// An expired approval is no problem: it had to be valid only for its rollout.
Status ReadApprovalClaim(std::string_view payload, CheckedDocument& document) {
  auto statement = ParseJson(payload, {.max_depth = 16, .unique_keys = true});
  if (!statement) return Fail(std::move(statement).error().While("statement"));
  const std::string type = MemberText(*statement, "predicateType");
  const bool restores = type == airlock::kRestorePredicate;
  if (MemberText(*statement, "_type") != airlock::kStatementType || (!restores && type != airlock::kApprovalPredicate))
    return Fail(Error::Invalid(fmt::format("statement: expected an in-toto statement with the predicateType {} or {}",
                                           airlock::kApprovalPredicate, airlock::kRestorePredicate)));
  const Json& predicate = ValueAt(*statement, {"predicate"});
  const auto expires_at = MemberTime(predicate, "expiresAt");
  ApprovalClaim claim{.decision = restores ? "restore" : "approve",
                      .cluster = MemberText(predicate, "cluster"),
                      .airlock = MemberText(predicate, "airlock"),
                      .rules = MemberText(predicate, "rules"),
                      .release = MemberText(predicate, "release"),
                      .uid = MemberText(predicate, "uid"),
                      .channel = MemberText(predicate, "channel"),
                      .version = MemberText(predicate, "version"),
                      .attempt = MemberInt(predicate, "attempt"),
                      .urgent = FindMember(predicate, "urgent") != nullptr};
  if (!expires_at || claim.cluster.empty() || claim.airlock.empty() || (!restores && claim.release.empty()))
    return Fail(Error::Invalid("statement.predicate: lacks its cluster, airlock, release or expiresAt"));
  claim.expires_at = *expires_at;
  for (const Json& image : MemberList(*statement, "subject")) {
    const std::string digest = "sha256:" + TextOrEmpty(ValueAt(image, {"digest", "sha256"}));
    if (!IsSha256Digest(digest)) return Fail(Error::Invalid("statement.subject: expected a SHA-256 for each image"));
    claim.images.push_back(MemberText(image, "name") + "@" + digest);
  }
  if (!restores && (claim.images.empty() || claim.uid.empty()))
    return Fail(Error::Invalid("statement: lacks the release's images or uid"));
  for (const Json& finding : MemberList(predicate, "accepted")) claim.accepted.push_back(MemberText(finding, "id"));
  for (const Json& release : MemberList(predicate, "releases"))
    (ValueAt(release, {"proven"}) == true ? claim.restored : claim.excluded).push_back(MemberText(release, "release"));
  // Approvers sign days apart, so these differ between approvals of the same thing.
  for (const char* member : {"expiresAt", "evidence", "accepted", "rules"}) (*statement)["predicate"].erase(member);
  claim.subject = crypto::Sha256(statement->dump());
  document.claim = std::move(claim);
  return {};
}

Status ReadCheckpointClaim(std::string_view line, const crypto::PublicKey& signer, CheckedDocument& document) {
  auto verified = keys::VerifyCheckpoint(line, {&signer, 1});
  if (!verified) return Fail(std::move(verified).error());
  document.claim = CheckpointClaim{std::move(verified->checkpoint), keys::ReplicaOfLine(line)};
  return {};
}

Status ReadCertificateClaim(std::string_view text, const crypto::PublicKey& signer, CheckedDocument& document) {
  const auto certificate = keys::VerifyCertificate(text, {&signer, 1});
  if (!certificate) return Fail(certificate.error());
  const keys::DestroyedKey& key = certificate->key;
  document.claim = CertificateClaim{
      key.region,          key.ns,           key.name,    key.key_uid,        key.requested_by, key.approved_by,
      key.versions.size(), key.destroyed_at, key.replica, certificate->record};
  return {};
}

Status ReadSignedClaim(std::string_view text, const crypto::DsseEnvelope& envelope, const AuditorPolicy& policy,
                       CheckedDocument& document) {
  if (envelope.payload_type != perimeter::kStatementPayloadType)
    return Fail(Error::Invalid(fmt::format("payloadType: expected {}", perimeter::kStatementPayloadType)));
  if (document.kind == DocumentKind::kAttestation) return ReadAttestationClaim(envelope.payload, policy, document);
  if (document.kind == DocumentKind::kApproval) return ReadApprovalClaim(envelope.payload, document);
  const crypto::PublicKey& signer = policy.ledgers[document.signers.front()].key;
  return document.kind == DocumentKind::kCheckpoint ? ReadCheckpointClaim(text, signer, document)
                                                    : ReadCertificateClaim(text, signer, document);
}

}  // namespace

// Tries the keys that the envelope names first. If they account for every signature, the others are skipped, which
// keeps the time independent of the number of keys.
std::vector<std::size_t> FindSigners(const crypto::DsseEnvelope& envelope, const std::vector<crypto::NamedKey>& keys) {
  std::vector<std::size_t> signers;
  for (const bool named : {true, false}) {
    for (std::size_t i = 0; i < keys.size() && signers.size() < envelope.signatures.size(); ++i)
      if (NamesKey(envelope, keys[i]) == named && !crypto::SignersOf(envelope, {&keys[i].key, 1}).empty())
        signers.push_back(i);
  }
  std::ranges::sort(signers);
  return signers;
}

const char* FindingName(Finding finding) {
  static constexpr std::array kNames{"Valid",        "Replaced",    "BadSignature",  "UnknownSigner", "Changed",
                                     "Missing",      "Unlisted",    "Refused",       "Malformed",     "OtherCluster",
                                     "OtherSubject", "Conflict",    "TooFewSigners", "NotYetValid",   "NoIndex",
                                     "NotCollected", "NoDocuments", "NoKey",         "BelowQuorum",   "Expired",
                                     "Rejected",     "Unconfirmed", "Unreadable"};
  static_assert(kNames.size() == static_cast<std::size_t>(Finding::kUnreadable) + 1);
  return kNames[static_cast<std::size_t>(finding)];
}

const std::vector<crypto::NamedKey>& AuditorPolicy::KeysFor(DocumentKind kind) const {
  if (kind == DocumentKind::kAttestation) return authorities;
  return kind == DocumentKind::kApproval ? approvers : ledgers;
}

CheckedDocument CheckDocument(DocumentKind kind, std::string file, std::string_view text, const AuditorPolicy& policy) {
  CheckedDocument document{.kind = kind, .file = std::move(file)};
  const auto envelope = DecodeDocumentEnvelope(kind, text);
  if (!envelope) {
    document.message = "not a DSSE envelope: " + envelope.error().message;
    return document;
  }
  if (policy.KeysFor(kind).empty()) {
    document.finding = Finding::kNoKey;
    return document;
  }
  document.signers = FindSigners(*envelope, policy.KeysFor(kind));
  if (document.signers.empty()) {
    ExplainMissingSigner(*envelope, policy, document);
    return document;
  }
  document.finding = Finding::kValid;
  if (const Status read = ReadSignedClaim(text, *envelope, policy, document); !read) {
    document.finding = Finding::kMalformed;
    document.message = fmt::format("signed, but not a valid {}: {}", KindInfo(kind).name, read.error().message);
  }
  return document;
}

}  // namespace rempart::cli
