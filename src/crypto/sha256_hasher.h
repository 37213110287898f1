// SHA-256 of many short texts one after the other, without an allocation a text; or of one text in pieces.
#pragma once

#include <array>
#include <string_view>

struct evp_md_ctx_st;  // OpenSSL's EVP_MD_CTX

namespace rempart::crypto {

// One thread at a time.
class Sha256Hasher {
 public:
  Sha256Hasher();
  ~Sha256Hasher();
  Sha256Hasher(const Sha256Hasher&) = delete;
  Sha256Hasher& operator=(const Sha256Hasher&) = delete;

  std::array<char, 64> Hex(std::string_view bytes);  // lower-case digits

  // For one text, and a hasher that was not used before.
  void Add(std::string_view bytes);
  std::array<char, 64> Finish();

 private:
  evp_md_ctx_st* context_;
};

}  // namespace rempart::crypto
