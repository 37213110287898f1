#include "operator/keys/ledger/ledger_endorsement.h"

#include <algorithm>
#include <mutex>
#include <nlohmann/json.hpp>
#include <ranges>

#include "operator/keys/ledger/ledger_checkpoint.h"
#include "operator/perimeter/qualification/attestation.h"
#include "src/base/json_members.h"
#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/crypto/dsse.h"

namespace rempart::keys {
namespace {

constexpr std::string_view kEndorsementPredicate = "https://rempart.dev/ledger-key-endorsement/v1";
constexpr char kEndorsementsFile[] = "/ledger-endorsements.json";
constexpr std::size_t kMaxEndorsements = 48, kMaxEndorsementBytes = 1024;  // they must fit into one record

Result<crypto::DsseEnvelope> DecodeEndorsement(const Json& json) {
  return crypto::DecodeDsse(CompactJson(json), kMaxEndorsementBytes);
}

}  // namespace

Result<Json> EndorseLedgerKey(const crypto::PublicKey& key, const crypto::PublicKey& signer,
                              const std::function<Result<std::string>(std::string_view)>& sign) {
  const std::string statement =
      CompactJson({{"_type", perimeter::kStatementType},
                   {"subject", Json::array({{{"name", "ledger.pub"}, {"digest", {{"sha256", key.id()}}}}})},
                   {"predicateType", kEndorsementPredicate},
                   {"predicate", {{"publicKey", key.ToPem()}}}});
  auto signature = sign(CheckpointToSign(statement));
  if (!signature) return Fail(std::move(signature).error());
  return crypto::EncodeDsse(
      {std::string(perimeter::kStatementPayloadType), statement, {{signer.id(), *std::move(signature)}}});
}

std::vector<crypto::PublicKey> WithEndorsedKeys(std::span<const crypto::PublicKey> trusted, const Json& endorsements) {
  std::vector<crypto::DsseEnvelope> envelopes;
  for (const Json& one : endorsements) {
    auto envelope = DecodeEndorsement(one);
    if (envelope && envelope->payload_type == perimeter::kStatementPayloadType && envelopes.size() < kMaxEndorsements)
      envelopes.push_back(*std::move(envelope));
  }
  std::vector keys(trusted.begin(), trusted.end());
  for (std::size_t next = 0; next < keys.size(); ++next) {
    for (const crypto::DsseEnvelope& envelope : envelopes) {
      if (envelope.signatures.front().key_id != keys[next].id() ||
          crypto::SignersOf(envelope, {&keys[next], 1}).empty())
        continue;
      const Json statement = ParseJson(envelope.payload, {.unique_keys = true}).value_or(Json());
      if (MemberText(statement, "predicateType") != kEndorsementPredicate) continue;
      auto key = crypto::PublicKey::FromPem(TextView(ValueAt(statement, {"predicate", "publicKey"})));
      if (key && !std::ranges::contains(keys, key->id(), &crypto::PublicKey::id)) keys.push_back(*std::move(key));
    }
  }
  return keys;
}

Json ReadEndorsements(const std::string& state_dir) {
  const auto text = ReadFile(state_dir + kEndorsementsFile, (kMaxEndorsements + 1) * kMaxEndorsementBytes);
  Json list = ParseJson(text.value_or(""), {.max_depth = 6}).value_or(Json());
  return list.is_array() ? list : Json::array();
}

Status AddEndorsements(const std::string& state_dir, const Json& endorsements) {
  static std::mutex writing;  // a restore can run while the ledger is being opened
  const std::scoped_lock lock(writing);
  const auto identity = [](const Json& one) {
    return PointerText(one, "/signatures/0/keyid") + MemberText(one, "payload");
  };
  Json all = ReadEndorsements(state_dir);
  const std::size_t before = all.size();
  for (const Json& one : endorsements) {
    const auto envelope = DecodeEndorsement(one);
    if (!envelope || std::ranges::contains(all, identity(one), identity)) continue;
    if (all.size() >= kMaxEndorsements) {
      log::Warn("the ledger's key has changed too often to be endorsed; give auditors the current ledger.pub.pem");
      break;
    }
    all.push_back(crypto::EncodeDsse(*envelope));
  }
  return all.size() == before ? Status() : WriteFile(state_dir + kEndorsementsFile, CompactJson(all));
}

}  // namespace rempart::keys
