#include "src/crypto/vendor_key.h"

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <utility>

#include "src/base/text.h"
#include "src/crypto/digest.h"
#include "src/crypto/evp.h"
#include "src/crypto/pem.h"
#include "src/crypto/public_key.h"

namespace rempart::crypto {

namespace {

constexpr std::string_view kAcceptedOfVendors =
    "give an ECDSA key on P-256, P-384 or P-521, or an RSA key of 2048 to 8192 bits";

Error NoVendorKey(const std::string& found) { return Error::Invalid(fmt::format("{}: {}", found, kAcceptedOfVendors)); }

bool IsOnVendorCurve(const EVP_PKEY* key) {
  std::array<char, 64> group{};
  std::size_t size = 0;
  if (EVP_PKEY_get_group_name(key, group.data(), group.size(), &size) != 1) return false;
  const std::string_view name(group.data(), size);
  return name == SN_X9_62_prime256v1 || name == SN_secp384r1 || name == SN_secp521r1;
}

std::string Der(const EVP_PKEY* key) {
  unsigned char* der = nullptr;
  const int size = i2d_PUBKEY(key, &der);
  if (size <= 0) return {};
  std::string text(reinterpret_cast<const char*>(der), static_cast<std::size_t>(size));
  OPENSSL_free(der);
  return text;
}

bool VerifyWith(EVP_PKEY* key, const char* digest, bool rsa, std::string_view message, std::string_view signature) {
  const DigestContextPtr context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* settings = nullptr;  // owned by the context
  return context != nullptr &&
         EVP_DigestVerifyInit_ex(context.get(), &settings, digest, nullptr, nullptr, key, nullptr) == 1 &&
         (!rsa || EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PADDING) > 0) &&
         EVP_DigestVerify(context.get(), Bytes(signature.data()), signature.size(), Bytes(message.data()),
                          message.size()) == 1;
}

}  // namespace

Result<VendorKey> VendorKey::FromPem(std::string_view pem) {
  if (pem.size() > kMaxPublicKeyPem)
    return Fail(NoVendorKey(
        fmt::format("the public key's PEM has {} bytes, and the limit is {}", pem.size(), kMaxPublicKeyPem)));
  const PemBlock block = FindPem(pem);
  if (block.label.ends_with("PRIVATE KEY"))
    return Fail(Error::Invalid("this is a private key, which may now be compromised: give only its public key"));
  if (block.label != "PUBLIC KEY") {
    return Fail(NoVendorKey(block.label.empty()
                                ? "not one PEM block"
                                : "a PEM block \"" + CleanText(block.label, 64) + "\" instead of \"PUBLIC KEY\""));
  }
  ERR_clear_error();
  const BioPtr bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  KeyPtr key(PEM_read_bio_PUBKEY(bio.get(), nullptr, nullptr, nullptr));
  if (key == nullptr) return Fail(NoVendorKey("a public key that cannot be read" + TakeReason()));
  VendorKey made;
  if (EVP_PKEY_is_a(key.get(), "EC") == 1) {
    const bool known_curve = IsOnVendorCurve(key.get());
    ERR_clear_error();
    if (!known_curve) return Fail(NoVendorKey("an EC key on another curve"));
  } else if (EVP_PKEY_is_a(key.get(), "RSA") == 1) {
    const int bits = EVP_PKEY_get_bits(key.get());
    if (bits < kMinRsaBits || bits > kMaxRsaBits) return Fail(NoVendorKey(fmt::format("an RSA key of {} bits", bits)));
    made.rsa_ = true;
  } else {
    const char* name = EVP_PKEY_get0_type_name(key.get());
    return Fail(NoVendorKey(fmt::format("a key of another algorithm ({})", name == nullptr ? "unknown" : name)));
  }
  made.id_ = Sha256Hex(Der(key.get()));
  made.key_ = std::shared_ptr<EVP_PKEY>(std::move(key));
  return made;
}

bool VendorKey::Verify(std::string_view message, std::string_view signature) const {
  if (signature.empty() || signature.size() > kMaxSignature) return false;
  if (rsa_ && signature.size() != static_cast<std::size_t>(EVP_PKEY_get_size(key_.get()))) return false;
  // Neither of cosign's formats names the hash, and a KMS chooses it for each key.
  const bool verified = std::ranges::any_of(std::array{"SHA256", "SHA384", "SHA512"}, [&](const char* digest) {
    return VerifyWith(key_.get(), digest, rsa_, message, signature);
  });
  ERR_clear_error();
  return verified;
}

}  // namespace rempart::crypto
