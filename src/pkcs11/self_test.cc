#include "src/pkcs11/self_test.h"

#include <optional>
#include <string>
#include <utility>

#include "src/pkcs11/module.h"
#include "src/pkcs11/operations.h"

namespace rempart::pkcs11 {
namespace {

constexpr char kSessionTrialLabel[] = "rempart-trial";
constexpr char kTokenTrialLabel[] = "rempart-self-test";
constexpr std::size_t kMaxTrialCandidates = 100'000;

// Prefers the service's own keys to a tenant's, whose destruction would cause a reconnect. Never returns a key of
// another application, or one that a crash may have left incomplete.
std::optional<TrialKey> FindExistingKey(const Session& s, KeyType type) {
  const bool aes = type == KeyType::kAes256;
  Template wanted;
  wanted.Add(CKA_TOKEN, true).Add(CKA_CLASS, aes ? CKO_SECRET_KEY : CKO_PRIVATE_KEY);
  wanted.Add(CKA_KEY_TYPE, aes ? CKK_AES : CKK_EC);
  const auto objects = FindObjects(s, std::move(wanted), kMaxTrialCandidates);
  if (!objects) return std::nullopt;
  std::optional<TrialKey> found;
  for (const CK_OBJECT_HANDLE object : *objects) {
    const auto read = ReadAttributes(s, object, {CKA_LABEL});
    const std::string label = read ? read->front() : "";
    if (!label.starts_with("rempart") || label.contains("staged") || label.starts_with(kCheckPrefix)) continue;
    found = TrialKey{.pair = {.secret = object}};
    if (label.starts_with("rempart-")) break;
  }
  return found;
}

Answer<TrialKey> WithoutSessionKey(const Session& s, KeyType type, const Failure& why, TokenWarning& warning) {
  const bool full = why.error.reason == kHsmFull;
  if (full) warning.SetFull(true);
  if (const auto existing = FindExistingKey(s, type)) return *existing;
  if (full || why.standing != Standing::kSound) return std::unexpected(why);
  const auto made = MakeKey(s, kTokenTrialLabel, type, true);
  if (!made) return std::unexpected(made.error());
  return TrialKey{*made, true};
}

}  // namespace

Answer<TrialKey> GetTrialKey(const Session& s, KeyType type, TokenWarning& warning) {
  const auto made = MakeKey(s, kSessionTrialLabel, type, false);
  if (!made) return WithoutSessionKey(s, type, made.error(), warning);
  return TrialKey{*made, type != KeyType::kAes256};
}

// Somebody else may have destroyed the key, and an HSM may give its handle to the next new one.
void ReleaseTrialKey(const Session& s, const TrialKey& key) {
  for (const CK_OBJECT_HANDLE object : {key.pair.secret, key.pair.open}) {
    if (!key.temporary || object == CK_INVALID_HANDLE) continue;
    const auto read = ReadAttributes(s, object, {CKA_LABEL});
    if (read && (read->front() == kTokenTrialLabel || read->front() == kSessionTrialLabel))
      s.module->C_DestroyObject(s.handle, object);
  }
}

Answer<void> TestEncryption(const Session& s, const Session& spare, CK_OBJECT_HANDLE key, IvSource source) {
  const std::string text = "rempart tries the HSM out";
  std::string iv(kIvBytes, '\0');
  if (const CK_RV value = s.module->C_GenerateRandom(s.handle, Bytes(iv), iv.size()); value != CKR_OK)
    return Refused("C_GenerateRandom", value);
  auto sealed = Seal(s, key, source, iv, text, text);
  if (!sealed) return std::unexpected(sealed.error());
  const auto opened = Open(s, key, *sealed, text);
  if (!opened) return std::unexpected(opened.error());
  if (*opened != text) return Decline(Error::Invalid("the HSM cannot decrypt its own ciphertext"));
  sealed->back() = static_cast<char>(sealed->back() ^ 1);
  if (Open(spare, key, *sealed, text)) return Decline(Error::Invalid("the HSM accepts a tampered ciphertext"));
  return {};
}

Answer<void> TestSigning(const Session& s, TokenWarning& warning) {
  const auto key = GetTrialKey(s, KeyType::kEcP256, warning);
  if (!key && key.error().error.reason == kHsmFull) return {};  // it has no signing key, and its AES keys must work
  if (!key) return std::unexpected(key.error());
  const auto signature = SignDigest(s, key->pair.secret, std::string(32, 'd'));
  ReleaseTrialKey(s, *key);
  if (!signature) return std::unexpected(signature.error());
  return {};
}

}  // namespace rempart::pkcs11
