#include "operator/airlock/reception/version_range.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <vector>

#include "operator/airlock/rollout/version.h"
#include "src/base/parse_number.h"

namespace rempart::reception {
namespace {

using airlock::CompareVersions;

// "^2.4": the operator, the numbers before the first wildcard, and "-rc.1" or "".
struct RangeTerm {
  std::string op;
  std::vector<long> numbers;
  std::string prerelease;

  // The first version above all that share its first `count` numbers, pre-releases included.
  std::string Above(std::size_t count) const {
    std::vector<long> next(numbers.begin(), numbers.begin() + static_cast<std::ptrdiff_t>(count));
    ++next.back();
    return fmt::format("{}-0", fmt::join(next, "."));
  }

  bool Matches(std::string_view version) const {
    if (numbers.empty()) return op != "<" && op != ">" && op != "!=";
    const auto order = CompareVersions(version, fmt::format("{}{}", fmt::join(numbers, "."), prerelease));
    const auto is_below = [&](std::size_t count) { return CompareVersions(version, Above(count)) < 0; };
    const bool is_equal = numbers.size() == 3 ? order == 0 : order >= 0 && is_below(numbers.size());
    if (op == ">=") return order >= 0;
    if (op == ">") return order > 0 && !is_equal;
    if (op == "<") return order < 0;
    if (op == "<=") return order < 0 || is_equal;
    if (op == "!=") return !is_equal;
    if (op == "~") return order >= 0 && is_below(std::min<std::size_t>(numbers.size(), 2));
    if (op != "^") return is_equal;
    std::size_t count = 1;  // up to the first number that is not zero
    while (count < numbers.size() && numbers[count - 1] == 0) ++count;
    return order >= 0 && is_below(count);
  }
};

bool MatchesAllTerms(std::string_view version, std::string_view terms) {
  static const re2::RE2 pattern("[ ,]*(>=|<=|!=|[<>=~^]|) *v?([0-9xX*.]+)(-[0-9A-Za-z.-]+|)");
  re2::StringPiece rest(terms.data(), terms.size());
  bool takes_prereleases = false;
  std::string core;
  for (RangeTerm term; re2::RE2::Consume(&rest, pattern, &term.op, &core, &term.prerelease); term = {}) {
    for (std::string_view left = core; !left.empty();) {
      const auto number = ConsumeNumber<int>(left);
      if (!number) break;
      term.numbers.push_back(*number);
      if (!left.empty()) left.remove_prefix(1);
    }
    if (!term.Matches(version)) return false;
    takes_prereleases = takes_prereleases || !term.prerelease.empty();
  }
  return takes_prereleases || !version.substr(0, version.find('+')).contains('-');
}

}  // namespace

std::optional<std::string> VersionOfTag(const std::string& tag) {
  static const re2::RE2 pattern(
      R"(v?[0-9]{1,9}\.[0-9]{1,9}\.[0-9]{1,9}(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?(_[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?)");
  if (!re2::RE2::FullMatch(tag, pattern)) return std::nullopt;
  std::string version = tag;
  std::ranges::replace(version, '_', '+');
  return version;
}

TagPattern::TagPattern(const std::string& pattern)
    : pattern_(pattern.empty() ? nullptr : std::make_shared<const re2::RE2>(pattern, re2::RE2::Quiet)) {}

std::optional<TagVersion> TagPattern::Read(const std::string& tag) const {
  if (!pattern_) {
    const auto version = VersionOfTag(tag);
    return version ? std::optional(TagVersion{*version, *version}) : std::nullopt;
  }
  static const re2::RE2 valid(R"(v?[0-9]{1,9}(\.[0-9]{1,9}){0,2}(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?)");
  constexpr std::size_t kMaxVersion = 100;  // leaves room for the revision in a Release's 128 characters
  std::string version, revision;
  const bool has_revision = pattern_->NumberOfCapturingGroups() > 1;
  if (!(has_revision ? re2::RE2::FullMatch(tag, *pattern_, &version, &revision)
                     : re2::RE2::FullMatch(tag, *pattern_, &version)) ||
      version.size() > kMaxVersion || !re2::RE2::FullMatch(version, valid))
    return std::nullopt;
  if (!has_revision) return TagVersion{version, version};
  const auto number = revision.empty() ? std::optional<std::uint64_t>(0) : ParseNumber<std::uint64_t>(revision);
  // With a revision, a pre-release would rank above its release.
  if (!number || version.contains('-')) return std::nullopt;
  // As an identifier of its own, the number is compared as a number: r.10 comes after r.9.
  return TagVersion{fmt::format("{}-r.{}", version, *number), version};
}

bool IsInRange(std::string_view version, std::string_view range) {
  for (auto end = range.find("||"); end != std::string_view::npos; end = range.find("||")) {
    if (MatchesAllTerms(version, range.substr(0, end))) return true;
    range.remove_prefix(end + 2);
  }
  return MatchesAllTerms(version, range);
}

}  // namespace rempart::reception
