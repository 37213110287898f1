// A key in this process's memory, for a store that has no HSM.
#pragma once

#include <memory>
#include <memory_resource>
#include <mutex>
#include <string>
#include <vector>
#include "src/base/result.h"
#include "src/crypto/rsa.h"
#include "src/crypto/secret.h"

struct evp_pkey_st;  // OpenSSL's EVP_PKEY

namespace rempart::crypto {

// Thread-safe. Its bytes are in locked memory as far as RLIMIT_MEMLOCK allows, and are wiped with it. OpenSSL's working
// copies are not locked. The owner knows which kind of key it is. Errors: kInternal, unless noted.
class MemoryKey {
 public:
  // Returns the bytes of an RSA key, or of a P-256 key for 0 bits. Those of AES-256 and HMAC keys are random.
  static Result<Secret> NewPrivateKey(std::size_t rsa_bits);

  explicit MemoryKey(std::string_view bytes);
  ~MemoryKey() { WipeBytes(bytes_); }
  MemoryKey(const MemoryKey&) = delete;
  MemoryKey& operator=(const MemoryKey&) = delete;

  std::string_view bytes() const { return {bytes_.data(), bytes_.size()}; }

  // AES-256-GCM: 12 random bytes of IV, the ciphertext, 16 bytes of tag. kInvalid if the tag does not match.
  Result<std::string> Encrypt(std::string_view plaintext, std::string_view associated) const;
  Result<std::string> Decrypt(std::string_view sealed, std::string_view associated) const;
  Result<std::string> Hmac(Hash hash, std::string_view message) const;
  // `rsa` is null for ECDSA, whose signature is DER. kInvalid if the digest or salt does not fit.
  Result<std::string> SignDigest(std::string_view digest, const RsaScheme* rsa) const;
  Result<std::string> PublicKeyDer() const;

 private:
  evp_pkey_st* Parsed() const;  // at the first use, since parsing takes longer than a signature

  std::pmr::vector<char> bytes_;
  mutable std::once_flag parse_;
  mutable std::shared_ptr<evp_pkey_st> parsed_;
};

}  // namespace rempart::crypto
