// Package URLs (ECMA-427), as far as matching needs them. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace rempart::evidence {

struct Purl {
  std::string type;     // "deb"
  std::string name;     // with its namespace: "debian/openssl"
  std::string version;  // "" for none
  std::map<std::string, std::string> qualifiers{};
  std::string subpath{};
};
// Percent-decoded, and in lower case where the type ignores case.
std::optional<Purl> ParsePurl(std::string_view text);

}  // namespace rempart::evidence
