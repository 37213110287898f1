#include "src/sigstore/material.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/base/parse_number.h"
#include "src/crypto/base64.h"
#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

constexpr std::size_t kMaxMaterialList = 16, kMaxProofHashes = 64;

// Protobuf's JSON may spell logIndex as log_index.
const Json& ProtoMember(const Json& object, const char* name) {
  if (const Json* member = FindMember(object, name)) return *member;
  std::string snake;
  for (const char c : std::string_view(name)) {
    if (c >= 'A' && c <= 'Z') snake += '_';
    snake += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return ValueAt(object, {snake.c_str()});
}

// Keeps the first problem. An absent member is empty or zero, as in protobuf.
class MaterialReader {
 public:
  std::string Base64(const Json& value, const char* name) {
    if (value.is_null()) return {};
    // Some signers break the lines, which protobuf's decoders accept.
    std::string text = TextOrEmpty(value);
    std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
    auto bytes = crypto::DecodeBase64(text);
    if (!bytes || !value.is_string()) Refuse(name, "is not base64");
    return std::move(bytes).value_or("");
  }
  std::string Bytes(const Json& object, const char* name) { return Base64(ProtoMember(object, name), name); }

  // Protobuf writes 64-bit numbers as strings.
  std::uint64_t Number(const Json& object, const char* name) {
    const Json& value = ProtoMember(object, name);
    if (value.is_null()) return 0;
    const auto number = ParseNumber<std::int64_t>(value.is_number() ? value.dump() : TextOrEmpty(value));
    if (number && *number >= 0) return static_cast<std::uint64_t>(*number);
    Refuse(name, "is not a whole number of 0 or more");
    return 0;
  }

  const Json& List(const Json& object, const char* name, std::size_t most = kMaxMaterialList) {
    static const Json kEmptyList = Json::array();
    const Json& list = ProtoMember(object, name);
    if (list.is_array() && list.size() <= most) return list;
    if (!list.is_null()) Refuse(name, fmt::format("is not a list of at most {} entries", most));
    return kEmptyList;
  }

  LogEntry Entry(const Json& json) {
    LogEntry entry{.log_id = Bytes(ProtoMember(json, "logId"), "keyId"),
                   .body = Bytes(json, "canonicalizedBody"),
                   .index = Number(json, "logIndex"),
                   .integrated_time = Number(json, "integratedTime"),
                   .promise = Bytes(ProtoMember(json, "inclusionPromise"), "signedEntryTimestamp")};
    const Json& given = ProtoMember(json, "inclusionProof");
    if (given.is_null()) return entry;
    InclusionProof proof{.index = Number(given, "logIndex"),
                         .tree_size = Number(given, "treeSize"),
                         .root_hash = Bytes(given, "rootHash"),
                         .checkpoint = TextOrEmpty(ValueAt(given, {"checkpoint", "envelope"}))};
    for (const Json& hash : List(given, "hashes", kMaxProofHashes)) proof.hashes.push_back(Base64(hash, "hashes"));
    entry.proof = std::move(proof);
    return entry;
  }

  void Refuse(const char* name, const std::string& why) {
    if (problem_.empty()) problem_ = fmt::format("its {} {}", name, why);
  }

  Result<Material> Finish(Material material) {
    if (material.certificates.empty() || material.certificates.front().empty()) Refuse("certificate", "is missing");
    if (!problem_.empty()) return Fail(Error::Invalid(problem_));
    return material;
  }

 private:
  std::string problem_;
};

std::string BytesOfHex(std::string_view hex) {
  std::string bytes;
  for (std::size_t at = 0; at + 1 < hex.size(); at += 2)
    bytes += static_cast<char>(ParseNumber<unsigned>(hex.substr(at, 2), 16).value_or(0));
  return bytes;
}

}  // namespace

bool IsKeylessBundle(const Json& bundle) {
  const Json& given = ProtoMember(bundle, "verificationMaterial");
  return !ProtoMember(given, "certificate").is_null() || !ProtoMember(given, "x509CertificateChain").is_null();
}

Result<Material> ReadBundleMaterial(const Json& bundle) {
  constexpr std::array<std::string_view, 4> kTypes{
      "application/vnd.dev.sigstore.bundle+json;version=0.1", "application/vnd.dev.sigstore.bundle+json;version=0.2",
      "application/vnd.dev.sigstore.bundle+json;version=0.3", "application/vnd.dev.sigstore.bundle.v0.3+json"};
  const std::string_view type = TextView(ProtoMember(bundle, "mediaType"));
  if (std::ranges::count(kTypes, type) == 0)
    return Fail(Error::Invalid("its mediaType is not that of a Sigstore bundle of version 0.1 to 0.3"));
  const Json& given = ProtoMember(bundle, "verificationMaterial");
  MaterialReader reader;
  Material material{.needs_proof = type != kTypes.front()};
  if (const Json& leaf = ProtoMember(given, "certificate"); !leaf.is_null())
    material.certificates.push_back(reader.Bytes(leaf, "rawBytes"));
  for (const Json& one : reader.List(ProtoMember(given, "x509CertificateChain"), "certificates"))
    material.certificates.push_back(reader.Bytes(one, "rawBytes"));
  for (const Json& one : reader.List(given, "tlogEntries")) material.entries.push_back(reader.Entry(one));
  for (const Json& one : reader.List(ProtoMember(given, "timestampVerificationData"), "rfc3161Timestamps"))
    material.timestamps.push_back(reader.Bytes(one, "signedTimestamp"));
  return reader.Finish(std::move(material));
}

Result<Material> ReadAnnotationMaterial(std::string_view certificate, std::string_view log_entry,
                                        std::string_view timestamp) {
  MaterialReader reader;
  const auto parse = [&](std::string_view text, const char* name) {
    auto json = ParseJson(text, {.max_bytes = kMaxMaterialBytes, .max_depth = 20, .unique_keys = true});
    if (!json) reader.Refuse(name, "is not JSON");
    return std::move(json).value_or(Json());
  };
  Material material{.certificates = {DerOfPem(certificate)}};
  if (!log_entry.empty()) {
    const Json json = parse(log_entry, "log entry");
    const Json& payload = ValueAt(json, {"Payload"});
    const std::string log_id = MemberText(payload, "logID");
    if (!IsSha256Hex(log_id)) reader.Refuse("logID", "is not 64 hex digits");
    material.entries.push_back({.log_id = BytesOfHex(log_id),
                                .body = reader.Bytes(payload, "body"),
                                .index = reader.Number(payload, "logIndex"),
                                .integrated_time = reader.Number(payload, "integratedTime"),
                                .promise = reader.Bytes(json, "SignedEntryTimestamp")});
  }
  if (!timestamp.empty())
    material.timestamps.push_back(reader.Bytes(parse(timestamp, "timestamp"), "SignedRFC3161Timestamp"));
  return reader.Finish(std::move(material));
}

}  // namespace rempart::sigstore
