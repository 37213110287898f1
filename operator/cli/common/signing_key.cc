#include "operator/cli/common/signing_key.h"

#include <string_view>
#include <utility>

#include "src/crypto/key_file.h"
#include "src/crypto/pem_text.h"

namespace rempart::cli {

namespace {
constexpr std::size_t kMaxPassphraseFile = 1024;
}

Result<crypto::Secret> PassphraseIn(const std::string& path) {
  auto content = crypto::ReadKeyFile(path, kMaxPassphraseFile);
  if (!content) return content;
  const crypto::Secret plain = crypto::PlainText(*std::move(content));
  const std::string_view text = plain.view();
  crypto::Secret line(text.substr(0, text.find_first_of("\r\n")));
  if (line.empty()) return Fail(Error::Invalid("read " + path + ": its first line, the passphrase, is empty"));
  return line;
}

Result<crypto::PrivateKey> SigningKey(const std::string& path, const std::string& passphrase_file,
                                      const std::function<Result<crypto::Secret>()>& ask) {
  auto content = crypto::ReadKeyFile(path);
  if (!content) return Fail(std::move(content.error()));
  auto key = crypto::PrivateKeyIn(*std::move(content), [&]() -> Result<crypto::Secret> {
    return passphrase_file.empty() ? ask() : PassphraseIn(passphrase_file);
  });
  if (!key) return Fail(std::move(key).error().While("--key " + path));
  return key;
}

}  // namespace rempart::cli
