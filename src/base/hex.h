// Writes and recognises lower-case hexadecimal text. Pure; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace rempart {

std::string ToHex(std::string_view bytes);

// Like ToHex, but allocates nothing and leaves no copy of a secret. `out` must have room for two digits per byte.
void WriteHex(std::string_view bytes, std::span<char> out);

// Returns whether `text` has only digits. An empty one has.
bool IsLowerHex(std::string_view text);

// Returns whether `text` is exactly 64 digits.
bool IsSha256Hex(std::string_view text);

// Returns whether `text` is "sha256:" and exactly 64 digits.
bool IsSha256Digest(std::string_view text);

}  // namespace rempart
