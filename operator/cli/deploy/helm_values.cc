#include "operator/cli/deploy/helm_values.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

namespace rempart::cli {
namespace {

bool IsFlag(const std::string& word, std::string_view flag) {
  return word == flag || (word.starts_with(flag) && (flag.size() == 2 || word[flag.size()] == '='));
}

bool TakesValues(const std::string& word) {
  return HasFlag({word}, {"-f", "--values", "--set", "--set-string", "--set-file", "--set-json", "--set-literal"});
}

bool ReusesValues(const std::string& word) { return HasFlag({word}, {"--reuse-values", "--reset-then-reuse-values"}); }

std::string EscapedForHelm(std::string text, const char* special) {
  re2::RE2::GlobalReplace(&text, special, R"(\\\0)");
  return text;
}

std::string HelmPath(const std::string& parent, const std::string& name) {
  return (parent.empty() ? "" : parent + ".") + EscapedForHelm(name, R"([\\,.=\[])");
}

using ValuesByPath = std::map<std::string, Json>;

// NOLINTNEXTLINE(misc-no-recursion): the readers of JSON and YAML bound the depth
void AddByPath(const Json& values, const std::string& path, ValuesByPath& found) {
  if (!values.is_object() && !path.empty()) found.emplace(path, values);
  if (!values.is_object()) return;
  for (const auto& [name, value] : values.items()) AddByPath(value, HelmPath(path, name), found);
}

// A null is a value too: it removes the chart's default.
ValuesByPath ByPath(const Json& values) {
  ValuesByPath found;
  AddByPath(values, "", found);
  return found;
}

}  // namespace

bool HasFlag(const HelmWords& words, std::initializer_list<std::string_view> flags) {
  return std::ranges::find_first_of(words, flags, IsFlag) != words.end();
}

bool GivesValues(const HelmWords& flags) {
  return std::ranges::any_of(flags, TakesValues) || std::ranges::any_of(flags, ReusesValues);
}

HelmWords WithoutValues(const HelmWords& flags) {
  HelmWords others;
  bool is_argument = false;
  for (const std::string& word : flags) {
    if (std::exchange(is_argument, false) || ReusesValues(word)) continue;
    if (TakesValues(word))
      is_argument = word == "-f" || (word.starts_with("--") && !word.contains('='));
    else
      others.push_back(word);
  }
  return others;
}

void AddSetFlags(const Json& values, HelmWords& words) {
  for (const auto& [path, value] : ByPath(values))
    if (value.is_string()) words.push_back(fmt::format("--set-string={}={}", path, EscapedForHelm(value, R"([\\,{])")));
}

std::vector<std::string> FindOtherValues(const Json& values, const Json& known) {
  return FindDroppedValues(values, known, Json(), Json());
}

std::vector<std::string> FindDroppedValues(const Json& before, const Json& after, const Json& of_channel,
                                           const Json& images) {
  const ValuesByPath now = ByPath(after), defaults = ByPath(of_channel), skipped = ByPath(images);
  std::vector<std::string> paths;
  for (const auto& [path, value] : ByPath(before)) {
    const auto its = now.find(path), fallback = defaults.find(path);
    const bool is_dropped =
        its == now.end() || (its->second != value && fallback != defaults.end() && fallback->second == its->second);
    if (is_dropped && !skipped.contains(path)) paths.push_back(path);
  }
  return paths;
}

bool SetsPath(const HelmWords& flags, const std::string& path) {
  const auto names = [&](const std::string& name) {
    const re2::RE2 assignment("(^|[,=])" + re2::RE2::QuoteMeta(name) + R"([=\[])");
    return std::ranges::any_of(flags,
                               [&](const std::string& word) { return re2::RE2::PartialMatch(word, assignment); });
  };
  for (std::size_t dot = path.find('.'); dot != std::string::npos; dot = path.find('.', dot + 1))
    if (names(path.substr(0, dot))) return true;
  return names(path);
}

bool IncludesValues(const Json& values, const Json& part) {
  return std::ranges::includes(ByPath(values), ByPath(part));
}

}  // namespace rempart::cli
