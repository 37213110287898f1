#include "operator/offline/manifests/check_causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "src/base/text.h"

namespace rempart::cli {
namespace {

// Returns docker.io for "nginx:1", as distribution/reference does.
std::string RegistryOf(const std::string& image) {
  const auto slash = image.find('/');
  const std::string first = slash == image.npos ? "" : image.substr(0, slash);
  return first.find_first_of(".:") != first.npos || first == "localhost" ? first : "docker.io";
}

// "spec.template.spec.containers[0].image" -> "image".
std::string NameOf(const std::string& field) {
  // The keys of these maps may have dots.
  if (field.contains(".nodeSelector.")) return "nodeSelector";
  for (const std::string_view map : {"metadata.annotations.", "metadata.labels."})
    if (const auto at = field.find(map); at != field.npos) return field.substr(at + map.size());
  std::string_view name = field;
  if (name.ends_with(']')) name = name.substr(0, name.rfind('['));
  // "drop" alone would say nothing.
  if (const auto at = name.rfind("capabilities."); at != name.npos) return std::string(name.substr(at));
  const auto dot = name.rfind('.');
  return std::string(dot == name.npos ? name : name.substr(dot + 1));
}

bool IsImage(const Finding& finding) {
  return finding.field.ends_with(".image") || finding.field.ends_with(".image.reference");
}

// "runAsNonRoot" and "volumes" have no plural.
std::string CountedFields(std::size_t n, const std::string& name) {
  const bool is_word = std::ranges::all_of(name, [](char c) { return c >= 'a' && c <= 'z'; });
  return is_word && !name.ends_with('s') ? Counted(n, name) : fmt::format("{} {}", n, name);
}

}  // namespace

std::vector<Cause> CausesOf(const CheckReport& report) {
  // Maps the key that findings with the same fix share to an index into `causes`.
  std::map<std::tuple<std::string, std::string, std::string, std::string>, std::size_t> known;
  std::vector<Cause> causes;
  std::vector<std::string> groups;
  for (std::size_t i = 0; i < report.findings.size(); ++i) {
    const Finding& finding = report.findings[i];
    rules::FindingParts parts = finding.parts;
    if (parts.wrong.empty()) parts.wrong = finding.message;
    // Group images by registry, because all images of a registry have the same fix.
    const std::string group =
        IsImage(finding) && !parts.found.empty() ? RegistryOf(parts.found) : NameOf(finding.field);
    const auto [at, is_new] = known.try_emplace({finding.rule, parts.wrong, parts.change, group}, causes.size());
    if (is_new) {
      causes.push_back({finding.rule, "", parts.wrong, parts.change, {}, {}});
      groups.push_back(group);
    }
    Cause& cause = causes[at->second];
    if (!parts.found.empty() && !std::ranges::contains(cause.values, parts.found))
      cause.values.push_back(std::move(parts.found));
    cause.findings.push_back(i);
  }
  for (std::size_t i = 0; i < causes.size(); ++i) {
    Cause& cause = causes[i];
    const Finding& first = report.findings[cause.findings.front()];
    const std::size_t n = cause.findings.size();
    if (IsImage(first)) {
      cause.what = Counted(n, "image") + (groups[i] == "image" || groups[i] == "reference" ? "" : " from " + groups[i]);
    } else {
      cause.what = groups[i].empty() ? Counted(n, "object") : CountedFields(n, groups[i]);
    }
  }
  std::ranges::stable_sort(causes, std::greater<>(), [](const Cause& cause) { return cause.findings.size(); });
  return causes;
}

}  // namespace rempart::cli
