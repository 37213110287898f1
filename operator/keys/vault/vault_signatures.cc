// The routes sign, hmac and verify. The rules for each algorithm are in model/signatures.h.
#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "operator/keys/vault/vault_batch.h"
#include "operator/keys/vault/vault_hash.h"
#include "operator/keys/vault/vault_items.h"
#include "operator/keys/vault/vault_reply.h"
#include "operator/keys/vault/vault_text.h"
#include "src/base/text.h"

namespace rempart::keys {
namespace {

using vault_batch::CheckVersion;
using vault_batch::ForEach;
using vault_batch::Missing;
using vault_batch::Mixed;

// For all items of a request.
struct SigningRequest {
  SignatureOptions options;
  bool prehashed = false;
  std::int64_t version = 0;

  VaultAlphabet alphabet() const { return options.jws ? VaultAlphabet::kUrl : VaultAlphabet::kStandard; }
  crypto::Hash hash() const { return options.hash.value_or(crypto::Hash::kSha256); }
};

// Whether the member is there and not empty, false or 0, which clients send for what their caller left out.
bool IsGiven(const VaultFields& fields, std::string_view name) {
  if (!fields.Has(name)) return false;
  const auto flag = fields.Flag(name);
  return !flag || *flag;
}

// Whether the member says `other` instead of `usual`, the default.
Result<bool> ReadChoice(const VaultFields& fields, const std::string& name, const char* usual, const char* other) {
  if (!IsGiven(fields, name)) return false;
  const auto text = fields.Text(name);
  if (!text) return Fail(text.error());
  if (*text == usual || *text == other) return *text == other;
  return Fail(Error::Invalid(name + " must be " + usual + " or " + other));
}

Result<std::int64_t> ReadSaltLength(const VaultFields& fields) {
  if (!IsGiven(fields, "salt_length")) return kSaltAuto;
  const std::string word = LowerAscii(fields.Text("salt_length").value_or(""));
  if (word == "auto") return kSaltAuto;
  if (word == "hash") return kSaltOfHash;
  const auto number = fields.Number("salt_length");
  if (number && *number >= kSaltOfHash) return number;
  return Fail(Error::Invalid("salt_length must be auto, hash, or a number of bytes"));
}

// Nothing for "none".
Result<std::optional<crypto::Hash>> ReadSigningHash(const VaultFields& fields, std::string_view of_path) {
  const auto name = ReadVaultHashName(of_path, fields);
  if (!name) return Fail(name.error());
  if (*name == "none") return std::nullopt;
  const auto hash = FindVaultHash(name->empty() ? "sha2-256" : *name);
  if (!hash) return Fail(hash.error());
  return *hash;
}

Result<SigningRequest> ReadSigningRequest(const VaultFields& fields, std::string_view hash_of_path) {
  const auto prehashed = fields.Flag("prehashed");
  const auto jws = ReadChoice(fields, "marshaling_algorithm", "asn1", "jws");
  const auto pkcs1 = ReadChoice(fields, "signature_algorithm", "pss", "pkcs1v15");
  for (const auto* flag : {&prehashed, &jws, &pkcs1}) {
    if (!*flag) return Fail(flag->error());
  }
  const auto hash = ReadSigningHash(fields, hash_of_path);
  if (!hash) return Fail(hash.error());
  if (!*hash && !*prehashed) return Fail(Error::Invalid("hash_algorithm none needs prehashed: true"));
  const auto salt = ReadSaltLength(fields);
  if (!salt) return Fail(salt.error());
  const auto version = ReadVaultVersion(fields);
  if (!version) return Fail(version.error());
  const auto padding = *pkcs1 ? crypto::RsaPadding::kPkcs1v15 : crypto::RsaPadding::kPss;
  return SigningRequest{{*hash, padding, *salt, *jws}, *prehashed, *version};
}

Result<std::string> ReadInput(const VaultFields& fields) {
  if (!fields.Has("input")) return Missing("input");
  return ReadVaultBytes(fields, "input");
}

Result<std::string> ReadDigest(const VaultFields& fields, const SigningRequest& request) {
  auto input = ReadInput(fields);
  if (!input) return input;
  if (!request.prehashed) return crypto::Digest(request.hash(), *input);
  if (input->size() < 20 || input->size() > 64)
    return Fail(Error::Invalid("input is " + std::to_string(input->size()) +
                               " bytes, which is not the size of a digest (prehashed)"));
  return input;
}

// `name` is "signature" or "hmac".
Result<VaultText> ReadToVerify(const VaultFields& fields, const std::string& name, const SigningRequest& request) {
  const auto text = fields.Text(name);
  if (!text) return Fail(text.error());
  if (text->empty()) return Missing(name + " to verify");
  auto read = ReadVaultText(*text, name, request.alphabet());
  if (!read) return read;
  if (const Status same = CheckVersion(fields, request.version, read->version, name); !same) return Fail(same.error());
  return read;
}

void WriteValid(VaultObject& data, bool valid) { data.Flag("valid", valid); }

// The first parameter that is set and only applies to signatures; "" for none.
std::string SignatureParameterOf(const SigningRequest& request) {
  if (request.prehashed) return "prehashed";
  if (request.options.jws) return "marshaling_algorithm";
  if (request.options.padding != crypto::RsaPadding::kPss) return "signature_algorithm";
  return request.options.salt_length == kSaltAuto ? "" : "salt_length";
}

http::ServiceReply VerifyHmacs(const VaultItemsCall& call, const SigningRequest& request) {
  if (const std::string name = SignatureParameterOf(request); !name.empty())
    return VaultFailure(400, name + " is not supported with hmac: it is for signatures; remove it");
  const auto read = [&](const VaultFields& fields) -> Result<HmacInput> {
    auto hmac = ReadToVerify(fields, "hmac", request);
    if (!hmac) return Fail(std::move(hmac).error());
    auto input = ReadInput(fields);
    if (!input) return Fail(std::move(input).error());
    return HmacInput{*std::move(input), request.hash(), hmac->version, std::move(hmac->bytes)};
  };
  return ForEach<HmacInput>(
      call, Mixed::kSucceeds, read,
      [&](const std::vector<HmacInput>& items) { return call.operations.VerifyHmac(call.caller, call.key, items); },
      WriteValid);
}

http::ServiceReply VerifySignatures(const VaultItemsCall& call, const SigningRequest& request) {
  const auto read = [&](const VaultFields& fields) -> Result<ToVerify> {
    auto signature = ReadToVerify(fields, "signature", request);
    if (!signature) return Fail(std::move(signature).error());
    auto digest = ReadDigest(fields, request);
    if (!digest) return Fail(std::move(digest).error());
    return ToVerify{*std::move(digest), {std::move(signature->bytes), signature->version}, request.options};
  };
  return ForEach<ToVerify>(
      call, Mixed::kSucceeds, read,
      [&](const std::vector<ToVerify>& items) { return call.operations.Verify(call.caller, call.key, items); },
      WriteValid);
}

}  // namespace

http::ServiceReply VaultSign(const VaultItemsCall& call, std::string_view hash) {
  const auto request = ReadSigningRequest(call.body.fields, hash);
  if (!request) return VaultFailure(request.error());
  const auto read = [&](const VaultFields& fields) -> Result<ToSign> {
    auto digest = ReadDigest(fields, *request);
    if (!digest) return Fail(std::move(digest).error());
    const auto version = ReadVaultVersion(fields, request->version);
    if (!version) return Fail(version.error());
    return ToSign{*std::move(digest), *version, request->options};
  };
  const auto write = [&](VaultObject& data, const Signature& signature) {
    data.Text("signature", WriteVaultText({signature.bytes, signature.version}, request->alphabet()));
    data.Number("key_version", signature.version);
  };
  return ForEach<ToSign>(
      call, Mixed::kSucceeds, read,
      [&](const std::vector<ToSign>& items) { return call.operations.Sign(call.caller, call.key, items); }, write);
}

http::ServiceReply VaultHmac(const VaultItemsCall& call, std::string_view hash) {
  const auto named = ReadSigningHash(call.body.fields, hash);
  if (!named) return VaultFailure(named.error());
  const std::optional<crypto::Hash>& algorithm = *named;
  if (!algorithm) return VaultFailure(400, "algorithm none is not supported: an HMAC needs a hash algorithm");
  const auto usual_version = ReadVaultVersion(call.body.fields);
  if (!usual_version) return VaultFailure(usual_version.error());
  const auto read = [&, with = *algorithm](const VaultFields& fields) -> Result<HmacInput> {
    const auto version = ReadVaultVersion(fields, *usual_version);
    if (!version) return Fail(version.error());
    auto input = ReadInput(fields);
    if (!input) return Fail(std::move(input).error());
    return HmacInput{*std::move(input), with, *version};
  };
  return ForEach<HmacInput>(
      call, Mixed::kSucceeds, read,
      [&](const std::vector<HmacInput>& items) { return call.operations.Hmac(call.caller, call.key, items); },
      [](VaultObject& data, const Signature& hmac) {
        data.Text("hmac", WriteVaultText({hmac.bytes, hmac.version}));
      });
}

http::ServiceReply VaultVerify(const VaultItemsCall& call, std::string_view hash) {
  const auto request = ReadSigningRequest(call.body.fields, hash);
  if (!request) return VaultFailure(request.error());
  const auto any_has = [&body = call.body](std::string_view name) {
    const std::span<const VaultFields> all = body.batch ? std::span(body.items) : std::span(&body.fields, 1);
    return std::ranges::any_of(all, [&](const VaultFields& fields) { return IsGiven(fields, name); });
  };
  if (!any_has("hmac")) return VerifySignatures(call, *request);
  if (any_has("signature")) return VaultFailure(400, "the request has both signature and hmac: give only one kind");
  return VerifyHmacs(call, *request);
}

}  // namespace rempart::keys
