#include "operator/keys/auth/session_token.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "src/base/hex.h"
#include "src/crypto/base64.h"

namespace rempart::keys {

namespace {

constexpr std::string_view kSealedTokenPrefix = "rks.";  // lets secret scanners recognize a token
constexpr std::size_t kGcmOverhead = 12 + 16;            // IV and tag

// Version 1: this byte; `created` and `expires` in nanoseconds, 8 bytes each, big-endian; then kPackedTexts. A text is
// its length in one byte and its bytes, or one of two marks and 16 bytes.
constexpr char kPackVersion = 1;
constexpr std::size_t kMaxPackedText = 253, kHexMark = 254, kUuidMark = 255, kMarkedBytes = 16;
constexpr std::array kPackedTexts{&Session::accessor,
                                  &Session::ns,
                                  &Session::service_account,
                                  &Session::service_account_uid,
                                  &Session::pod,
                                  &Session::pod_uid,
                                  &Session::node,
                                  &Session::role,
                                  &Session::workload};
constexpr std::string_view kHexDigits = "0123456789abcdef";

std::string WithUuidDashes(std::string_view hex) {
  return fmt::format("{}-{}-{}-{}-{}", hex.substr(0, 8), hex.substr(8, 4), hex.substr(12, 4), hex.substr(16, 4),
                     hex.substr(20));
}

void PackText(const std::string& text, std::string& out) {
  std::string hex = text;
  std::erase(hex, '-');
  if (hex.size() != 2 * kMarkedBytes || !IsLowerHex(hex) || (text != hex && text != WithUuidDashes(hex))) {
    out += static_cast<char>(text.size());
    out += text;
    return;
  }
  out += static_cast<char>(text == hex ? kHexMark : kUuidMark);
  for (std::size_t i = 0; i < hex.size(); i += 2)
    out += static_cast<char>(kHexDigits.find(hex[i]) << 4 | kHexDigits.find(hex[i + 1]));
}

bool UnpackText(std::string_view& in, std::string& text) {
  if (in.empty()) return false;
  const std::size_t mark = static_cast<unsigned char>(in.front());
  const std::size_t size = mark > kMaxPackedText ? kMarkedBytes : mark;
  if (in.size() <= size) return false;
  text = in.substr(1, size);
  in.remove_prefix(1 + size);
  if (mark > kMaxPackedText) text = ToHex(text);
  if (mark == kUuidMark) text = WithUuidDashes(text);
  return true;
}

void PackTime(WallTime time, std::string& out) {
  const auto count = static_cast<std::uint64_t>(time.time_since_epoch().count());
  for (int shift = 56; shift >= 0; shift -= 8) out += static_cast<char>(count >> shift);
}

bool UnpackTime(std::string_view& in, WallTime& time) {
  if (in.size() < 8) return false;
  std::uint64_t count = 0;
  for (const char byte : in.substr(0, 8)) count = count << 8 | static_cast<unsigned char>(byte);
  in.remove_prefix(8);
  time = WallTime(Duration(static_cast<Duration::rep>(count)));
  return true;
}

}  // namespace

bool IsLoginKeyId(std::string_view text) { return text.size() == 2 * kLoginKeyIdBytes && IsLowerHex(text); }

std::string FormatSessionToken(const TokenParts& parts) {
  std::string text = crypto::EncodeBase64(parts.sealed);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return fmt::format("{}{}.{}", kSealedTokenPrefix, parts.key_id, text);
}

std::optional<TokenParts> ParseSessionToken(std::string_view token) {
  if (token.size() > kMaxSessionToken || !token.starts_with(kSealedTokenPrefix)) return std::nullopt;
  token.remove_prefix(kSealedTokenPrefix.size());
  const std::size_t dot = token.find('.');
  if (dot == token.npos || !IsLoginKeyId(token.substr(0, dot))) return std::nullopt;
  std::string text(token.substr(dot + 1));
  if (text.find_first_of("+/=") != text.npos) return std::nullopt;
  text.append((4 - text.size() % 4) % 4, '=');
  auto sealed = crypto::DecodeBase64(text);
  if (!sealed || sealed->size() <= kGcmOverhead) return std::nullopt;
  return TokenParts{std::string(token.substr(0, dot)), *std::move(sealed)};
}

Result<std::string> PackSession(const Session& session) {
  std::string bytes(1, kPackVersion);
  PackTime(session.created, bytes);
  PackTime(session.expires, bytes);
  for (const auto member : kPackedTexts) {
    const std::string& text = session.*member;
    if (text.size() > kMaxPackedText) {
      return Fail(Error::Denied(
          fmt::format("a name in the login has {} bytes: use names of at most {}", text.size(), kMaxPackedText)));
    }
    PackText(text, bytes);
  }
  return bytes;
}

std::optional<Session> UnpackSession(std::string_view bytes) {
  if (!bytes.starts_with(kPackVersion)) return std::nullopt;
  bytes.remove_prefix(1);
  Session session;
  if (!UnpackTime(bytes, session.created) || !UnpackTime(bytes, session.expires)) return std::nullopt;
  for (const auto member : kPackedTexts)
    if (!UnpackText(bytes, session.*member)) return std::nullopt;
  if (!bytes.empty()) return std::nullopt;
  return session;
}

}  // namespace rempart::keys
