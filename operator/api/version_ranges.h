// Prints a key's version numbers briefly. Pure; any thread.
#pragma once

#include <cstdint>
#include <iterator>
#include <set>
#include <string>

namespace rempart::api {

// Returns "1-3,7"; "" for none.
inline std::string VersionRanges(const std::set<std::int64_t>& versions) {
  std::string text;
  for (auto first = versions.begin(); first != versions.end();) {
    auto last = first;
    while (std::next(last) != versions.end() && *std::next(last) - 1 == *last) ++last;
    text += (text.empty() ? "" : ",") + std::to_string(*first) + (last == first ? "" : "-" + std::to_string(*last));
    first = std::next(last);
  }
  return text;
}

}  // namespace rempart::api
