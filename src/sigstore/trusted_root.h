// Sigstore's trusted_root.json: the certificate authorities, logs and timestamp authorities that a verifier trusts.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::sigstore {

inline constexpr std::size_t kMaxTrustedRootBytes = 256 * 1024;  // the public instance's has 7 KB

// Immutable and thread-safe. Copies share their content.
class TrustedRoot {
 public:
  struct Content;  // in authorities.h

  // Errors: kInvalid, naming the member. It needs a certificate authority, a transparency log and a CT log.
  static Result<TrustedRoot> FromJson(std::string_view json);

  const std::string& id() const { return id_; }  // SHA-256 of the text, in hex
  const Content& content() const { return *content_; }

 private:
  TrustedRoot() = default;
  std::shared_ptr<const Content> content_;
  std::string id_;
};

}  // namespace rempart::sigstore
