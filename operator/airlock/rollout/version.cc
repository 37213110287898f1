#include "operator/airlock/rollout/version.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "src/base/parse_number.h"

namespace rempart::airlock {
namespace {

struct Version {
  std::array<std::uint64_t, 3> numbers{};
  std::string_view prerelease;  // "" for a release, which comes after all of its pre-releases
};

struct Revision {
  std::string_view version;
  std::uint32_t number = 0;  // 0 for the version itself
};

Revision ReadRevision(std::string_view text) {
  const std::size_t at = text.rfind("r.");
  if (at == std::string_view::npos || at < text.find('+') || (text[at - 1] != '+' && text[at - 1] != '.'))
    return {text};
  const auto number = ParseNumber<std::uint32_t>(text.substr(at + 2));
  return number ? Revision{text.substr(0, at - 1), *number} : Revision{text};
}

// Removes and returns the text before `end`. Also removes `end`.
std::string_view TakeUntil(std::string_view& text, char end) {
  const std::string_view head = text.substr(0, text.find(end));
  text.remove_prefix(std::min(text.size(), head.size() + 1));
  return head;
}

std::optional<Version> Read(std::string_view text) {
  if (text.starts_with('v')) text.remove_prefix(1);
  text = text.substr(0, text.find('+'));
  Version version;
  std::string_view core = TakeUntil(text, '-');
  version.prerelease = text;
  for (std::uint64_t& number : version.numbers) {
    if (core.empty() && &number != version.numbers.data()) break;
    const auto read = ParseNumber<std::uint64_t>(TakeUntil(core, '.'));
    if (!read) return std::nullopt;
    number = *read;
  }
  return core.empty() ? std::optional(version) : std::nullopt;
}

std::weak_ordering ComparePrereleases(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty()) return a.empty() <=> b.empty();
  while (!a.empty() && !b.empty()) {
    const std::string_view left = TakeUntil(a, '.'), right = TakeUntil(b, '.');
    const auto left_number = ParseNumber<std::uint64_t>(left), right_number = ParseNumber<std::uint64_t>(right);
    std::weak_ordering order = std::weak_ordering::equivalent;
    if (left_number && right_number)
      order = *left_number <=> *right_number;
    else if (left_number || right_number)
      order = right_number.has_value() <=> left_number.has_value();  // numbers come first
    else
      order = left <=> right;
    if (order != 0) return order;
  }
  return !a.empty() <=> !b.empty();
}

}  // namespace

std::string_view WithoutRevision(std::string_view version) { return ReadRevision(version).version; }

std::string NextRevision(std::string_view version) {
  const auto [plain, number] = ReadRevision(version);
  return std::string(plain) + (plain.contains('+') ? ".r." : "+r.") + std::to_string(std::uint64_t{number} + 1);
}

std::string TagOfVersion(std::string version) {
  std::ranges::replace(version, '+', '_');
  return version;
}

std::weak_ordering CompareVersions(std::string_view a, std::string_view b) {
  const auto left = Read(a), right = Read(b);
  if (!left || !right) return left.has_value() <=> right.has_value();
  if (const auto order = left->numbers <=> right->numbers; order != 0) return order;
  if (const auto order = ComparePrereleases(left->prerelease, right->prerelease); order != 0) return order;
  return ReadRevision(a).number <=> ReadRevision(b).number;
}

}  // namespace rempart::airlock
