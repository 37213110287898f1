#include "operator/keys/hsm/refused_pin.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "src/base/hex.h"
#include "src/base/parse_number.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/crypto/tokens.h"

namespace rempart::keys {

namespace {

constexpr std::size_t kSaltBytes = 16;
constexpr std::size_t kMaxBytes = 1024;

}  // namespace

// The first line has salt and digest in hex, with a space between. The second has `retry`; without it, that is 0.
Result<std::optional<int>> RefusedPin::Find(std::string_view pin) const {
  const auto line = ReadFile(path_, kMaxBytes);
  if (!line && line.error().kind == ErrorKind::kNotFound) return std::nullopt;
  if (!line) return Fail(line.error());
  const std::string_view text = *line;
  const std::string_view salt = text.substr(0, text.find(' '));
  const auto digest = crypto::SlowDigest(pin, salt);
  if (!digest) return Fail(digest.error());
  const std::string first = fmt::format("{} {}\n", salt, ToHex(*digest));
  if (!text.starts_with(first)) return std::nullopt;
  std::string_view second = text.substr(first.size());
  return ConsumeNumber<int>(second).value_or(0);
}

Status RefusedPin::Remember(std::string_view pin) const {
  const auto random = crypto::SecretBytes(kSaltBytes);
  if (!random) return Fail(random.error());
  const std::string salt = ToHex(*random);
  const auto digest = crypto::SlowDigest(pin, salt);
  if (!digest) return Fail(digest.error());
  return WriteFile(path_, fmt::format("{} {}\n{}\n", salt, ToHex(*digest), retry_));
}

Status RefusedPin::Forget() const {
  std::error_code error;
  std::filesystem::remove(path_, error);
  return error ? Fail(Error::Transient("remove " + path_ + ": " + error.message())) : Status();
}

}  // namespace rempart::keys
