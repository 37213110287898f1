#include "operator/airlock/evidence/purl.h"

#include <algorithm>
#include <array>

#include "src/base/percent_decode.h"
#include "src/base/text.h"

namespace rempart::evidence {
namespace {

// Control characters stay escaped: the text may be printed.
constexpr PercentDecodeOptions kPurlDecoding{.only_visible_ascii = true};
constexpr std::array<std::string_view, 9> kCaseInsensitiveTypes{"alpm",   "apk",    "bitbucket", "composer", "deb",
                                                                "github", "golang", "npm",       "pypi"};

std::string_view WithoutSlashes(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of('/'), text.size()));
  return text.substr(0, text.find_last_not_of('/') + 1);
}

// Removes and returns what follows the first `separator`.
std::string_view CutAfter(std::string_view& text, char separator) {
  const std::size_t at = std::min(text.find(separator), text.size());
  const std::string_view after = text.substr(std::min(at + 1, text.size()));
  text = text.substr(0, at);
  return after;
}

}  // namespace

std::optional<Purl> ParsePurl(std::string_view text) {
  if (LowerAscii(text.substr(0, 4)) != "pkg:") return std::nullopt;
  text.remove_prefix(4);
  Purl purl;
  purl.subpath = PercentDecode(WithoutSlashes(CutAfter(text, '#')), kPurlDecoding);
  for (std::string_view rest = CutAfter(text, '?'); !rest.empty();) {
    std::string_view key = rest;
    rest = CutAfter(key, '&');
    // A qualifier without a value counts as absent.
    if (const std::string_view value = CutAfter(key, '='); !value.empty())
      if (!purl.qualifiers.emplace(LowerAscii(key), PercentDecode(value, kPurlDecoding)).second) return std::nullopt;
  }
  std::string_view type = WithoutSlashes(text);
  text = CutAfter(type, '/');
  purl.type = LowerAscii(type);
  // An npm scope begins with @, which some tools leave unescaped.
  if (const auto at = text.rfind('@'); at != std::string_view::npos && at > 0) {
    purl.version = PercentDecode(text.substr(at + 1), kPurlDecoding);
    text = text.substr(0, at);
  }
  if (text.empty()) return std::nullopt;
  purl.name = PercentDecode(text, kPurlDecoding);
  if (std::ranges::count(kCaseInsensitiveTypes, purl.type) > 0) purl.name = LowerAscii(purl.name);
  if (purl.type == "pypi") std::ranges::replace(purl.name, '_', '-');
  return purl;
}

}  // namespace rempart::evidence
