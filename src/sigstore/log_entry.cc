// Entries of Rekor v1 and v2: that the log has the entry, and that the entry is this signature's.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

std::string Decoded(const Json& base64) { return crypto::DecodeBase64(TextView(base64)).value_or(""); }

const Json& OnlyElement(const Json& list) {
  static const Json kNoElement;
  return list.is_array() && list.size() == 1 ? list.front() : kNoElement;
}

struct LoggedSignature {
  std::string signature, certificate;
  std::string hash;         // in hex
  bool of_payload = false;  // the hash is of a DSSE envelope's payload, not of the signed bytes
};

std::optional<LoggedSignature> ReadLoggedSignature(const Json& body) {
  const std::string kind = MemberText(body, "kind") + " " + MemberText(body, "apiVersion");
  const Json& spec = ValueAt(body, {"spec"});
  if (kind == "hashedrekord 0.0.1")
    return LoggedSignature{Decoded(ValueAt(spec, {"signature", "content"})),
                           DerOfPem(Decoded(ValueAt(spec, {"signature", "publicKey", "content"}))),
                           TextOrEmpty(ValueAt(spec, {"data", "hash", "value"}))};
  if (kind == "hashedrekord 0.0.2") {
    const Json& record = ValueAt(spec, {"hashedRekordV002"});
    return LoggedSignature{Decoded(ValueAt(record, {"signature", "content"})),
                           Decoded(ValueAt(record, {"signature", "verifier", "x509Certificate", "rawBytes"})),
                           ToHex(Decoded(ValueAt(record, {"data", "digest"})))};
  }
  if (kind == "dsse 0.0.1") {
    const Json& one = OnlyElement(ValueAt(spec, {"signatures"}));
    return LoggedSignature{Decoded(ValueAt(one, {"signature"})), DerOfPem(Decoded(ValueAt(one, {"verifier"}))),
                           TextOrEmpty(ValueAt(spec, {"payloadHash", "value"})), true};
  }
  if (kind == "dsse 0.0.2") {  // Rekor v2 took this kind until mid-2026
    const Json &record = ValueAt(spec, {"dsseV002"}), &one = OnlyElement(ValueAt(record, {"signatures"}));
    return LoggedSignature{Decoded(ValueAt(one, {"content"})),
                           Decoded(ValueAt(one, {"verifier", "x509Certificate", "rawBytes"})),
                           ToHex(Decoded(ValueAt(record, {"payloadHash", "digest"}))), true};
  }
  if (kind != "intoto 0.0.2") return std::nullopt;
  const Json& one = OnlyElement(ValueAt(spec, {"content", "envelope", "signatures"}));
  return LoggedSignature{crypto::DecodeBase64(Decoded(ValueAt(one, {"sig"}))).value_or(""),
                         DerOfPem(Decoded(ValueAt(one, {"publicKey"}))),
                         TextOrEmpty(ValueAt(spec, {"content", "payloadHash", "value"})), true};
}

bool HasHash(std::string_view bytes, const std::string& hex) {
  using enum crypto::Hash;
  constexpr std::size_t kSha384Digits = 96;
  const crypto::Hash hash = hex.size() < kSha384Digits ? kSha256 : hex.size() == kSha384Digits ? kSha384 : kSha512;
  return ToHex(crypto::Digest(hash, bytes)) == hex;
}

// cosign 1 and 2 log attestations as intoto 0.0.1. It has no signature, but the hash of the envelope that has it.
bool IsOlderAttestationOf(const Json& body, const std::string& certificate, const SignedContent& content) {
  const Json& spec = ValueAt(body, {"spec"});
  return MemberText(body, "kind") == "intoto" && MemberText(body, "apiVersion") == "0.0.1" &&
         !content.envelope_hash.empty() && DerOfPem(Decoded(ValueAt(spec, {"publicKey"}))) == certificate &&
         TextView(ValueAt(spec, {"content", "hash", "value"})) == content.envelope_hash;
}

// Otherwise any entry of the log could lend its time to this signature.
Status CheckEntryBody(const LogEntry& entry, const std::string& certificate, const SignedContent& content) {
  const Json body =
      ParseJson(entry.body, {.max_bytes = kMaxMaterialBytes, .max_depth = 20, .unique_keys = true}).value_or(Json());
  if (IsOlderAttestationOf(body, certificate, content)) return {};
  const auto logged = ReadLoggedSignature(body);
  if (logged && logged->signature == content.signature && logged->certificate == certificate &&
      (logged->of_payload ? content.payload && HasHash(*content.payload, logged->hash)
                          : HasHash(content.message, logged->hash)))
    return {};
  return Fail(Error::Invalid("its transparency log entry is for another signature, or of an unknown kind"));
}

// RFC 9162, section 2.1.3.2.
bool ProvesInclusion(const InclusionProof& proof, const std::string& body) {
  if (proof.index >= proof.tree_size) return false;
  std::uint64_t index = proof.index, last = proof.tree_size - 1;
  std::string hash = crypto::Sha256(std::string(1, '\0') + body);
  for (const std::string& sibling : proof.hashes) {
    if (last == 0 || sibling.size() != hash.size()) return false;
    const bool is_right = index % 2 == 1 || index == last;
    hash = crypto::Sha256(std::string(1, '\1').append(is_right ? sibling : hash).append(is_right ? hash : sibling));
    for (; is_right && index % 2 == 0 && index != 0; index /= 2) last /= 2;
    index /= 2;
    last /= 2;
  }
  return last == 0 && hash == proof.root_hash;
}

// A checkpoint is a signed note (c2sp.org/tlog-checkpoint): origin, size and root hash, an empty line, and signatures.
bool IsCheckpointOf(const InclusionProof& proof, const Log& log) {
  constexpr std::size_t kKeyHintBytes = 4;
  constexpr int kMaxNoteSignatures = 100;
  const std::string_view note = proof.checkpoint;
  const std::size_t origin_end = note.find('\n'), gap = note.find("\n\n");
  if (gap == std::string_view::npos || origin_end == 0) return false;
  const std::string_view text = note.substr(0, gap + 1);
  if (!text.substr(origin_end + 1)
           .starts_with(fmt::format("{}\n{}\n", proof.tree_size, crypto::EncodeBase64(proof.root_hash))))
    return false;
  std::string_view rest = note.substr(gap + 2);
  // Witnesses add lines of their own.
  for (int lines = 0; lines < kMaxNoteSignatures && !rest.empty(); ++lines) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    const std::string bytes = crypto::DecodeBase64(line.substr(line.rfind(' ') + 1)).value_or("");
    if (line.starts_with("— ") && bytes.starts_with(log.id.substr(0, kKeyHintBytes)) &&
        IsSignedBy(log.key.get(), text, std::string_view(bytes).substr(kKeyHintBytes)))
      return true;
  }
  return false;
}

}  // namespace

Result<VerifiedEntry> VerifyLogEntry(const LogEntry& entry, const Material& material, const SignedContent& content,
                                     const TrustedRoot::Content& root) {
  const auto log = std::ranges::find(root.transparency_logs, entry.log_id, &Log::id);
  if (log == root.transparency_logs.end()) return Fail(Untrusted("its transparency log is unknown"));
  if (auto body = CheckEntryBody(entry, material.certificates.front(), content); !body)
    return Fail(std::move(body).error());
  if (!entry.proof && (material.needs_proof || entry.promise.empty()))
    return Fail(Error::Invalid("its transparency log entry has no inclusion proof"));
  if (entry.proof && !(ProvesInclusion(*entry.proof, entry.body) && IsCheckpointOf(*entry.proof, *log)))
    return Fail(Error::Invalid("the inclusion proof or checkpoint of its transparency log entry is invalid"));
  // Without a promise, integratedTime is not signed.
  if (entry.promise.empty()) return VerifiedEntry{std::nullopt, &*log};
  constexpr std::uint64_t kYear2200 = 7'258'118'400;  // later ones would overflow a WallTime
  const std::string promised =
      fmt::format(R"({{"body":"{}","integratedTime":{},"logID":"{}","logIndex":{}}})", crypto::EncodeBase64(entry.body),
                  entry.integrated_time, ToHex(entry.log_id), entry.index);
  if (entry.integrated_time > kYear2200 || !IsSignedBy(log->key.get(), promised, entry.promise))
    return Fail(Error::Invalid("the signed timestamp of its transparency log entry is invalid"));
  return VerifiedEntry{WallTime(std::chrono::seconds(entry.integrated_time)), &*log};
}

}  // namespace rempart::sigstore
