// A bound for JSON from outside, before it is parsed. Pure; any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

namespace rempart {

// A parsed value takes many times the two bytes that it needs in the text, so a text's size does not bound the memory.
// Counts punctuation, also inside strings, so it never counts too few.
inline bool HasAtMostValues(std::string_view json, std::size_t values) {
  const auto count = std::ranges::count_if(json, [](char c) { return c == ',' || c == '[' || c == ':'; });
  return std::cmp_less_equal(count, values);
}

}  // namespace rempart
