#include "src/crypto/tokens.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include "src/crypto/evp.h"

namespace rempart::crypto {

Result<std::string> SecretBytes(std::size_t count) {
  std::string bytes(count, '\0');
  if (RAND_priv_bytes(Bytes(bytes.data()), static_cast<int>(count)) == 1) return bytes;
  return Fail(Error::Internal("cannot generate random bytes" + TakeReason()));
}

bool SameSecret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

Result<std::string> SlowDigest(std::string_view secret, std::string_view salt) {
  constexpr std::uint64_t kN = 1 << 15, kR = 8, kP = 1, kMaxMemory = 64 * 1024 * 1024;
  std::string digest(32, '\0');
  if (EVP_PBE_scrypt(secret.data(), secret.size(), Bytes(salt.data()), salt.size(), kN, kR, kP, kMaxMemory,
                     Bytes(digest.data()), digest.size()) == 1)
    return digest;
  return Fail(Error::Internal("cannot compute the scrypt digest" + TakeReason()));
}

}  // namespace rempart::crypto
