#include "src/pkcs11/key_trial.h"

#include <array>
#include <utility>

#include "src/crypto/public_key.h"
#include "src/pkcs11/operations.h"

namespace rempart::pkcs11 {
namespace {

constexpr std::array kTrialHashes{crypto::Hash::kSha224, crypto::Hash::kSha256, crypto::Hash::kSha384,
                                  crypto::Hash::kSha512};
constexpr char kTrialText[] = "rempart checks the HSM";

Status Demand(bool holds, const char* otherwise) { return holds ? Status() : Fail(Error::Invalid(otherwise)); }

Status DemandSameKey(std::string& proof, const std::string& now) {
  if (proof.empty()) proof = now;
  return Demand(proof == now, "the label now refers to a different key");
}

Status DemandRejected(const Result<std::string>& opened, const char* otherwise) {
  if (!opened && opened.error().kind != ErrorKind::kInvalid) return Fail(opened.error());
  return Demand(!opened, otherwise);
}

Status TryOutAes(Token& token, const std::string& label, std::string& proof) {
  const std::string associated(600, 'a');  // the service's has the key's label
  const auto sealed = token.Encrypt(label, kTrialText, associated);
  const auto again = sealed ? token.Encrypt(label, kTrialText, associated) : sealed;
  if (!again) return Fail(again.error());
  if (sealed->compare(0, kIvBytes, *again, 0, kIvBytes) == 0) return Fail(Error::Invalid("the HSM repeats GCM's IV"));
  if (proof.empty()) proof = *sealed;
  const auto opened = token.Decrypt(label, proof, associated);
  if (!opened) return Fail(opened.error());
  if (*opened != kTrialText) return Fail(Error::Invalid("the HSM does not decrypt to the original plaintext"));
  std::string changed = proof, other = associated;
  changed[kIvBytes] = static_cast<char>(changed[kIvBytes] ^ 1);
  other.back() = 'b';
  Status tried = DemandRejected(token.Decrypt(label, changed, associated), "the HSM accepts a tampered ciphertext");
  if (tried) tried = DemandRejected(token.Decrypt(label, proof, other), "the HSM ignores GCM's associated data");
  return tried;
}

Status TryOutHmac(Token& token, const std::string& label, std::string& proof) {
  std::string all;
  for (const crypto::Hash hash : kTrialHashes) {
    const auto hmac = token.Hmac(label, hash, kTrialText);
    const auto other = hmac ? token.Hmac(label, hash, "another text") : hmac;
    if (!other) return Fail(other.error());
    if (*hmac == *other) return Fail(Error::Invalid("two different inputs have the same HMAC"));
    all += *hmac;
  }
  return DemandSameKey(proof, all);
}

Status TryOutRsa(Token& token, const std::string& label, KeyType type, const crypto::PublicKey& key) {
  for (const crypto::Hash hash : kTrialHashes) {
    const std::string digest = crypto::Digest(hash, kTrialText);
    for (const crypto::RsaScheme& scheme :
         {crypto::RsaScheme{crypto::RsaPadding::kPkcs1v15, hash},
          crypto::RsaScheme{crypto::RsaPadding::kPss, hash, digest.size()},
          crypto::RsaScheme{crypto::RsaPadding::kPss, hash, crypto::MaxPssSalt(RsaBits(type), hash)}}) {
      const auto signature = token.SignRsa(label, digest, scheme);
      if (!signature) return Fail(signature.error());
      if (!key.VerifyRsaDigest(digest, *signature, scheme)) return Fail(Error::Invalid("a signature does not verify"));
    }
  }
  return {};
}

}  // namespace

Status TryOutKey(Token& token, const std::string& label, KeyType type, std::string& proof) {
  if (type == KeyType::kAes256) return TryOutAes(token, label, proof);
  if (type == KeyType::kHmac) return TryOutHmac(token, label, proof);
  const auto der = token.PublicKey(label);
  const auto key = der ? crypto::PublicKey::FromDer(*der) : Fail(der.error());
  if (!key) return Fail(key.error());
  if (Status same = DemandSameKey(proof, *der); !same) return same;
  if (RsaBits(type) != 0) return TryOutRsa(token, label, type, *key);
  const auto signature = token.Sign(label, crypto::Sha256(kTrialText));
  if (!signature) return Fail(signature.error());
  return Demand(key->Verify(kTrialText, *signature), "a signature does not verify");
}

}  // namespace rempart::pkcs11
