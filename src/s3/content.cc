#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "src/base/hex.h"
#include "src/crypto/base64.h"
#include "src/s3/bucket.h"

namespace rempart::s3 {
namespace {

class RunningDigest {
 public:
  explicit RunningDigest(const EVP_MD* kind) : ok_(context_ && EVP_DigestInit_ex(context_.get(), kind, nullptr) == 1) {}
  void Add(const char* bytes, std::size_t size) { ok_ = ok_ && EVP_DigestUpdate(context_.get(), bytes, size) == 1; }
  // Empty if OpenSSL failed.
  std::string Finish() {
    std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
    unsigned size = 0;
    if (!ok_ || EVP_DigestFinal_ex(context_.get(), digest.data(), &size) != 1) return "";
    return {digest.begin(), digest.begin() + size};
  }

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  bool ok_;
};

}  // namespace

Result<Digests> DigestsOf(const Content& content) {
  RunningDigest sha256(EVP_sha256()), md5(EVP_md5());
  std::string piece(128 * 1024, '\0');
  for (std::uint64_t at = 0; at < content.size;) {
    const auto read = content.read(at, piece.data(), std::min<std::uint64_t>(piece.size(), content.size - at));
    if (!read) return Fail(read.error());
    if (*read == 0) return Fail(Error::Transient("the file was truncated while it was read"));
    sha256.Add(piece.data(), *read);
    md5.Add(piece.data(), *read);
    at += *read;
  }
  const std::string sha256_bytes = sha256.Finish(), md5_bytes = md5.Finish();
  if (sha256_bytes.empty()) return Fail(Error::Internal("OpenSSL cannot compute SHA-256"));
  return Digests{ToHex(sha256_bytes), crypto::EncodeBase64(sha256_bytes), ToHex(md5_bytes),
                 crypto::EncodeBase64(md5_bytes)};
}

}  // namespace rempart::s3
