#include "src/crypto/memory_key.h"

#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <sys/mman.h>
#include <algorithm>
#include "src/base/log.h"
#include "src/crypto/evp_scheme.h"

namespace rempart::crypto {
namespace {

constexpr int kAesKeyBytes = 32, kGcmIvBytes = 12, kGcmTagBytes = 16;

// Locks what it hands out. Locks do not nest, so pages stay locked; the pool above it reuses them.
class LockedMemory final : public std::pmr::memory_resource {
  void* do_allocate(std::size_t bytes, std::size_t alignment) override {
    void* memory = std::pmr::new_delete_resource()->allocate(bytes, alignment);
    if (::mlock(memory, bytes) != 0)
      std::call_once(warned_,
                     [] { log::Warn("cannot lock keys in memory: raise RLIMIT_MEMLOCK, or run without swap"); });
    return memory;
  }
  void do_deallocate(void* memory, std::size_t bytes, std::size_t alignment) override {
    std::pmr::new_delete_resource()->deallocate(memory, bytes, alignment);
  }
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }

  std::once_flag warned_;
};

std::pmr::memory_resource* LockedPool() {
  static auto* const pool = new std::pmr::synchronized_pool_resource(new LockedMemory);  // outlives all keys
  return pool;
}

std::unexpected<Error> OpenSslFailed(const std::string& doing) {
  return Fail(Error::Internal("cannot " + doing + TakeReason()));
}

// Writes as many bytes to `out` as `in` has. Writes `tag` when it encrypts, and checks it otherwise.
bool RunGcm(bool encrypt, std::string_view key, const char* iv, std::string_view associated, std::string_view in,
            char* out, char* tag) {
  static const EVP_CIPHER* const cipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  const std::unique_ptr<EVP_CIPHER_CTX, FreedBy<EVP_CIPHER_CTX_free>> context(EVP_CIPHER_CTX_new());
  int size = 0;
  const auto update = [&](char* to, std::string_view from) {
    return from.empty() ||
           (std::in_range<int>(from.size()) &&
            EVP_CipherUpdate(context.get(), Bytes(to), &size, Bytes(from.data()), static_cast<int>(from.size())) == 1);
  };
  return context && key.size() == kAesKeyBytes &&
         EVP_CipherInit_ex2(context.get(), cipher, Bytes(key.data()), Bytes(iv), encrypt ? 1 : 0, nullptr) == 1 &&
         update(nullptr, associated) && update(out, in) &&
         (encrypt || EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, kGcmTagBytes, tag) == 1) &&
         EVP_CipherFinal_ex(context.get(), Bytes(out + in.size()), &size) == 1 &&
         (!encrypt || EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, kGcmTagBytes, tag) == 1);
}

Result<Secret> KeyAsDer(const EVP_PKEY* key, int (*encode)(const EVP_PKEY*, unsigned char**)) {
  unsigned char* der = nullptr;
  const int size = key == nullptr ? 0 : encode(key, &der);
  if (size <= 0) return OpenSslFailed("encode a key");
  Secret bytes(std::string_view(reinterpret_cast<char*>(der), static_cast<std::size_t>(size)));
  OPENSSL_clear_free(der, static_cast<std::size_t>(size));
  return bytes;
}

}  // namespace

Result<Secret> MemoryKey::NewPrivateKey(std::size_t rsa_bits) {
  const KeyPtr key(rsa_bits == 0 ? EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")
                                 : EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", rsa_bits));
  return KeyAsDer(key.get(), i2d_PrivateKey);
}

MemoryKey::MemoryKey(std::string_view bytes) : bytes_(bytes.begin(), bytes.end(), LockedPool()) {}

Result<std::string> MemoryKey::Encrypt(std::string_view plaintext, std::string_view associated) const {
  std::string sealed(kGcmIvBytes + plaintext.size() + kGcmTagBytes, '\0');
  char* const body = sealed.data() + kGcmIvBytes;
  if (RAND_bytes(Bytes(sealed.data()), kGcmIvBytes) != 1 ||
      !RunGcm(true, bytes(), sealed.data(), associated, plaintext, body, body + plaintext.size()))
    return OpenSslFailed("encrypt");
  return sealed;
}

Result<std::string> MemoryKey::Decrypt(std::string_view sealed, std::string_view associated) const {
  if (sealed.size() >= kGcmIvBytes + kGcmTagBytes) {
    std::string plaintext(sealed.size() - kGcmIvBytes - kGcmTagBytes, '\0'),
        tag(sealed.substr(sealed.size() - kGcmTagBytes));
    if (RunGcm(false, bytes(), sealed.data(), associated, sealed.substr(kGcmIvBytes, plaintext.size()),
               plaintext.data(), tag.data()))
      return plaintext;
    WipeBytes(plaintext);
    ERR_clear_error();
  }
  return Fail(Error::Invalid("the ciphertext does not match the key and associated data"));
}

Result<std::string> MemoryKey::Hmac(Hash hash, std::string_view message) const {
  std::string mac(DigestBytes(hash), '\0');
  if (HMAC(EvpHash(hash), bytes_.data(), static_cast<int>(bytes_.size()), Bytes(message.data()), message.size(),
           Bytes(mac.data()), nullptr) == nullptr)
    return OpenSslFailed("compute an HMAC");
  return mac;
}

EVP_PKEY* MemoryKey::Parsed() const {
  std::call_once(parse_, [this] {
    const unsigned char* der = Bytes(bytes_.data());
    parsed_ = KeyPtr(d2i_AutoPrivateKey(nullptr, &der, std::ssize(bytes_)));
    ERR_clear_error();
  });
  return parsed_.get();
}

Result<std::string> MemoryKey::SignDigest(std::string_view digest, const RsaScheme* rsa) const {
  const KeyContextPtr context(Parsed() == nullptr ? nullptr : EVP_PKEY_CTX_new_from_pkey(nullptr, Parsed(), nullptr));
  if (!context || EVP_PKEY_sign_init(context.get()) != 1) return OpenSslFailed("use the key");
  std::string signature(static_cast<std::size_t>(EVP_PKEY_get_size(Parsed())), '\0');
  std::size_t size = signature.size();
  if ((rsa != nullptr && !SetScheme(context.get(), *rsa)) ||
      EVP_PKEY_sign(context.get(), Bytes(signature.data()), &size, Bytes(digest.data()), digest.size()) != 1)
    return Fail(Error::Invalid("cannot sign this digest" + TakeReason()));
  signature.resize(size);
  return signature;
}

Result<std::string> MemoryKey::PublicKeyDer() const {
  const auto der = KeyAsDer(Parsed(), i2d_PUBKEY);
  if (!der) return Fail(der.error());
  return std::string(der->view());
}

}  // namespace rempart::crypto
