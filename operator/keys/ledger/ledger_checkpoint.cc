#include "operator/keys/ledger/ledger_checkpoint.h"

#include <fmt/format.h>

#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/keys/ledger/ledger_endorsement.h"
#include "operator/keys/ledger/ledger_line.h"
#include "operator/perimeter/qualification/attestation.h"
#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/base/text.h"
#include "src/crypto/dsse.h"

namespace rempart::keys {
namespace {

constexpr JsonLimits kLimits{.max_bytes = kMaxLedgerLine, .max_depth = 16, .unique_keys = true};

Result<Checkpoint> ReadStatement(std::string_view payload) {
  const auto statement = ParseJson(payload, kLimits);
  if (!statement) return Fail(Error(statement.error()).While("its statement"));
  const auto wrong = [](const char* field, std::string_view want) {
    return Fail(Error::Invalid(fmt::format("its statement's {}: want {}", field, want)));
  };
  if (PointerText(*statement, "/_type") != perimeter::kStatementType) return wrong("_type", perimeter::kStatementType);
  if (PointerText(*statement, "/predicateType") != kCheckpointPredicate)
    return wrong("predicateType", kCheckpointPredicate);
  const Json::json_pointer subjects("/subject");
  if (!statement->contains(subjects) || !statement->at(subjects).is_array() || statement->at(subjects).size() != 1)
    return wrong("subject", "one record");
  auto head = ParseLedgerHead(PointerText(*statement, "/subject/0/name") + ":" +
                              PointerText(*statement, "/subject/0/digest/sha256"));
  if (!head) return wrong("subject", "a record's number as the name, and its SHA-256");
  const auto time = ParseTime(PointerText(*statement, "/predicate/time"));
  if (!time) return wrong("predicate.time", "a time like 2026-11-22T10:23:00.000000Z");
  Checkpoint checkpoint{*std::move(head), *time};
  checkpoint.history = PointerText(*statement, "/predicate/history");
  const Json::json_pointer replicas("/predicate/replicas");
  if (!statement->contains(replicas)) return checkpoint;
  if (!statement->at(replicas).is_array()) return wrong("predicate.replicas", "a list of ordinals");
  for (const Json& replica : statement->at(replicas)) {
    if (!replica.is_number_unsigned() || replica.get<std::uint64_t>() > std::numeric_limits<int>::max())
      return wrong("predicate.replicas", "a list of ordinals");
    checkpoint.replicas.push_back(replica.get<int>());
  }
  return checkpoint;
}

}  // namespace

std::string CheckpointStatement(const Checkpoint& checkpoint) {
  Json json = {{"_type", perimeter::kStatementType},
               {"subject", Json::array({{{"name", std::to_string(checkpoint.head.number)},
                                         {"digest", {{"sha256", checkpoint.head.hash}}}}})},
               {"predicateType", kCheckpointPredicate},
               {"predicate", {{"time", FormatMicroTime(checkpoint.time)}}}};
  if (!checkpoint.replicas.empty()) json["predicate"]["replicas"] = checkpoint.replicas;
  if (!checkpoint.history.empty()) json["predicate"]["history"] = checkpoint.history;
  return json.dump();
}

std::string CheckpointToSign(std::string_view statement) {
  return crypto::PreAuthEncoding(perimeter::kStatementPayloadType, statement);
}

std::string CheckpointMembers(const LedgerHead& head, std::string statement, std::string signature,
                              const std::string& key_id) {
  const crypto::DsseEnvelope envelope{
      std::string(perimeter::kStatementPayloadType), std::move(statement), {{key_id, std::move(signature)}}};
  return fmt::format(R"(,"head":"{}","envelope":{})", ToText(head),
                     crypto::EncodeDsse(envelope).dump(-1, ' ', false, Json::error_handler_t::replace));
}

Result<SignedCheckpoint> VerifyCheckpoint(std::string_view line, std::span<const crypto::PublicKey> keys) {
  const auto record = ParseJson(line, kLimits);
  if (!record) return Fail(Error(record.error()).While("is a checkpoint that cannot be read"));
  if (!record->is_object() || !record->contains("envelope"))
    return Fail(Error::Invalid("is a checkpoint without an envelope"));
  const auto envelope = crypto::DecodeDsse(record->at("envelope").dump(), kMaxLedgerLine);
  if (!envelope) return Fail(Error(envelope.error()).While("is a checkpoint whose envelope cannot be read"));
  // Verify the signature before parsing the payload.
  const std::vector<crypto::PublicKey> trusted = WithEndorsedKeys(keys, ValueAt(*record, {"endorsements"}));
  const auto signers = crypto::SignersOf(*envelope, trusted);
  if (signers.empty()) {
    return Fail(Error::Denied(fmt::format(
        "is a checkpoint that {} did not sign; it says that key {} did", keys.size() == 1 ? "the key" : "these keys",
        envelope->signatures.front().key_id.empty() ? "(none)" : CleanText(envelope->signatures.front().key_id, 64))));
  }
  if (envelope->payload_type != perimeter::kStatementPayloadType)
    return Fail(Error::Invalid("is a checkpoint whose envelope does not hold a statement"));
  auto checkpoint = ReadStatement(envelope->payload);
  if (!checkpoint) return Fail(std::move(checkpoint).error().While("is a checkpoint"));
  if (ToText(checkpoint->head) != PointerText(*record, "/head")) {
    return Fail(
        Error::Invalid(fmt::format("is a checkpoint whose signature is for record {}", ToText(checkpoint->head))));
  }
  return SignedCheckpoint{
      *std::move(checkpoint), trusted[signers.front()].id(), {trusted.begin() + std::ssize(keys), trusted.end()}};
}

}  // namespace rempart::keys
