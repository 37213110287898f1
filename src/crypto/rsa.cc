#include "src/crypto/rsa.h"

#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>

#include "src/crypto/evp_scheme.h"
#include "src/crypto/public_key.h"

namespace rempart::crypto {
namespace {

struct HashFacts {
  Hash hash;
  const EVP_MD* (*algorithm)();
  char arc;  // the last one of its object identifier, under 2.16.840.1.101.3.4.2
};

const HashFacts& FactsOf(Hash hash) {
  static constexpr std::array<HashFacts, 8> kAll{{
      {Hash::kSha256, EVP_sha256, 1},
      {Hash::kSha384, EVP_sha384, 2},
      {Hash::kSha512, EVP_sha512, 3},
      {Hash::kSha224, EVP_sha224, 4},
      {Hash::kSha3_224, EVP_sha3_224, 7},
      {Hash::kSha3_256, EVP_sha3_256, 8},
      {Hash::kSha3_384, EVP_sha3_384, 9},
      {Hash::kSha3_512, EVP_sha3_512, 10},
  }};
  return *std::ranges::find(kAll, hash, &HashFacts::hash);
}

// A DER element of fewer than 128 bytes.
std::string ShortElement(char tag, std::string_view content) {
  return std::string{tag, static_cast<char>(content.size())}.append(content);
}

}  // namespace

bool SetScheme(EVP_PKEY_CTX* context, const RsaScheme& scheme) {
  const bool pss = scheme.padding == RsaPadding::kPss;
  const int salt = scheme.salt_bytes ? static_cast<int>(*scheme.salt_bytes) : RSA_PSS_SALTLEN_AUTO;
  return EVP_PKEY_CTX_set_rsa_padding(context, pss ? RSA_PKCS1_PSS_PADDING : RSA_PKCS1_PADDING) > 0 &&
         EVP_PKEY_CTX_set_signature_md(context, FactsOf(scheme.hash).algorithm()) > 0 &&
         (!pss || EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt) > 0);
}

const EVP_MD* EvpHash(Hash hash) { return FactsOf(hash).algorithm(); }

std::size_t DigestBytes(Hash hash) { return static_cast<std::size_t>(EVP_MD_get_size(FactsOf(hash).algorithm())); }

std::size_t MaxPssSalt(std::size_t modulus_bits, Hash hash) { return (modulus_bits + 6) / 8 - DigestBytes(hash) - 2; }

std::string DigestInfo(Hash hash, std::string_view digest) {
  constexpr char kOctetString = 0x04, kNull = 0x05, kObject = 0x06, kSequence = 0x30;
  const std::string object = std::string("\x60\x86\x48\x01\x65\x03\x04\x02") + FactsOf(hash).arc;
  const std::string algorithm = ShortElement(kSequence, ShortElement(kObject, object) + ShortElement(kNull, ""));
  return ShortElement(kSequence, algorithm + ShortElement(kOctetString, digest));
}

Result<std::string> RsaPublicKeyDer(std::string_view modulus, std::string_view exponent) {
  using Number = std::unique_ptr<BIGNUM, FreedBy<BN_free>>;
  const Number n(BN_bin2bn(Bytes(modulus.data()), static_cast<int>(modulus.size()), nullptr));
  const Number e(BN_bin2bn(Bytes(exponent.data()), static_cast<int>(exponent.size()), nullptr));
  const std::unique_ptr<OSSL_PARAM_BLD, FreedBy<OSSL_PARAM_BLD_free>> builder(OSSL_PARAM_BLD_new());
  const bool built = n && e && builder && OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) == 1 &&
                     OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) == 1;
  const std::unique_ptr<OSSL_PARAM, FreedBy<OSSL_PARAM_free>> numbers(built ? OSSL_PARAM_BLD_to_param(builder.get())
                                                                            : nullptr);
  const KeyContextPtr context(EVP_PKEY_CTX_new_from_name(nullptr, "RSA", nullptr));
  EVP_PKEY* made = nullptr;
  if (numbers && context && EVP_PKEY_fromdata_init(context.get()) == 1)
    EVP_PKEY_fromdata(context.get(), &made, EVP_PKEY_PUBLIC_KEY, numbers.get());
  const KeyPtr key(made);
  const int size = key ? i2d_PUBKEY(key.get(), nullptr) : 0;
  if (size <= 0) return Fail(Error::Invalid("not an RSA public key" + TakeReason()));
  std::string der(static_cast<std::size_t>(size), '\0');
  unsigned char* out = Bytes(der.data());
  i2d_PUBKEY(key.get(), &out);
  return der;
}

bool PublicKey::VerifyRsaDigest(std::string_view digest, std::string_view signature, const RsaScheme& scheme) const {
  // As in Verify: OpenSSL would accept a signature without its leading zeros.
  if (kind_ != KeyKind::kRsaPss || std::ssize(signature) != EVP_PKEY_get_size(key_.get())) return false;
  if (scheme.salt_bytes.value_or(0) > signature.size()) return false;
  const KeyContextPtr context(EVP_PKEY_CTX_new_from_pkey(nullptr, key_.get(), nullptr));
  const bool verified =
      context != nullptr && EVP_PKEY_verify_init(context.get()) == 1 && SetScheme(context.get(), scheme) &&
      EVP_PKEY_verify(context.get(), Bytes(signature.data()), signature.size(), Bytes(digest.data()), digest.size()) ==
          1;
  ERR_clear_error();
  return verified;
}

}  // namespace rempart::crypto
