#include "operator/cli/deploy/helm_values.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "src/base/json_members.h"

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

// NOLINTNEXTLINE(misc-no-recursion): the JSON reader bounds the depth
void AddOtherValues(const Json& values, const Json& known, const std::string& path, std::vector<std::string>& paths) {
  if (!values.is_object() && !values.is_null() && known.is_null()) paths.push_back(path);
  if (!values.is_object()) return;
  for (const auto& [name, value] : values.items())
    AddOtherValues(value, ValueAt(known, {name.c_str()}), HelmPath(path, name), paths);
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

// NOLINTNEXTLINE(misc-no-recursion): the YAML reader bounds the depth
void AddSetFlags(const Json& values, const std::string& path, HelmWords& words) {
  if (values.is_string()) words.push_back(fmt::format("--set-string={}={}", path, EscapedForHelm(values, R"([\\,{])")));
  if (!values.is_object()) return;
  for (const auto& [name, value] : values.items()) AddSetFlags(value, HelmPath(path, name), words);
}

std::vector<std::string> FindOtherValues(const Json& values, const Json& known) {
  std::vector<std::string> paths;
  AddOtherValues(values, known, "", paths);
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

// NOLINTNEXTLINE(misc-no-recursion): the YAML reader bounds the depth
bool IncludesValues(const Json& values, const Json& part) {
  if (!part.is_object()) return values == part;
  return std::ranges::all_of(
      part.items(), [&](const auto& one) { return IncludesValues(ValueAt(values, {one.key().c_str()}), one.value()); });
}

}  // namespace rempart::cli
