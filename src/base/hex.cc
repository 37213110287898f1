#include "src/base/hex.h"

#include <algorithm>
#include <cstddef>

namespace rempart {
namespace {

constexpr std::string_view kLowerHexDigits = "0123456789abcdef";

}  // namespace

std::string ToHex(std::string_view bytes) {
  std::string hex(2 * bytes.size(), '\0');
  WriteHex(bytes, hex);
  return hex;
}

void WriteHex(std::string_view bytes, std::span<char> out) {
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<unsigned char>(bytes[i]);
    out[2 * i] = kLowerHexDigits[byte >> 4];
    out[2 * i + 1] = kLowerHexDigits[byte & 15];
  }
}

bool IsLowerHex(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

bool IsSha256Hex(std::string_view text) { return text.size() == 64 && IsLowerHex(text); }

bool IsSha256Digest(std::string_view text) {
  constexpr std::string_view kAlgorithm = "sha256:";
  return text.starts_with(kAlgorithm) && IsSha256Hex(text.substr(kAlgorithm.size()));
}

}  // namespace rempart
