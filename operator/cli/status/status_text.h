// What the short and the full text of `kubectl rempart status` share. Internal to this folder. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace rempart::cli {

inline constexpr std::size_t kNarrowest = 40;  // columns

inline std::string Number(const std::optional<std::uint64_t>& n) { return n ? std::to_string(*n) : "?"; }

}  // namespace rempart::cli
