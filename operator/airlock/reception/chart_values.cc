#include "operator/airlock/reception/chart_values.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "operator/airlock/reception/selection.h"
#include "operator/airlock/release/terms.h"
#include "operator/api/images.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/base/text.h"
#include "src/manifest/yaml.h"

namespace rempart::reception {
namespace {

constexpr std::size_t kMaxSubchartDepth = 5, kMaxSubcharts = 200, kMaxImagesInValues = 1000;
constexpr std::size_t kMaxPackedSubcharts = 32 * 1024 * 1024;  // unpacked, together
constexpr std::size_t kMaxAllValues = 2 * 1024 * 1024;         // as JSON
constexpr manifest::YamlLimits kValuesLimits{.max_bytes = 5 * 1024 * 1024, .max_nodes = 200'000};

// A place in the values that looks like an image.
struct ImageInValues {
  ValuesPath path;
  std::string key;   // the member that holds the image's name, such as "repository"; "" if `path` is a whole reference
  std::string name;  // as written, without a tag; "" if the values leave it to the templates
};

class ValuesReader {
 public:
  // Returns the values of the chart whose files begin with `folder`. `at`: its place in the values.
  // NOLINTNEXTLINE(misc-no-recursion): kMaxSubchartDepth
  Result<Json> Read(const oci::ChartFiles& files, const std::string& folder, const ValuesPath& at) {
    const auto chart = ReadChartYaml(files, folder);
    auto own = chart ? ParseValues(Content(files, folder + "values.yaml")) : Fail(chart.error());
    if (!own) return Fail(std::move(own).error().While(chart ? "values.yaml" : "Chart.yaml"));
    if (values_size_ += CompactJson(*own).size(); values_size_ > kMaxAllValues)
      return Fail(Error::Invalid("the values exceed 2 MiB"));
    if (at.empty()) read.name = MemberText(*chart, "name");
    read.app_versions[at] = MemberText(*chart, "appVersion");
    Json values = Json::object();
    for (const std::string& entry : at.size() < kMaxSubchartDepth ? Entries(files, folder + "charts/") : Names()) {
      const oci::ChartFiles packed = entry.ends_with('/') ? oci::ChartFiles() : Unpack(files.at(entry));
      const oci::ChartFiles& its = entry.ends_with('/') ? files : packed;
      const std::string inner = entry.ends_with('/') ? entry : "";
      for (const std::string& key : KeysOf(MemberText(ReadChartYaml(its, inner).value_or(Json()), "name"), *chart)) {
        ValuesPath below = at;
        below.push_back(key);
        if (++subcharts_ > kMaxSubcharts || values_size_ > kMaxAllValues) break;
        if (auto one = Read(its, inner, below)) values[key] = *std::move(one);
      }
    }
    airlock::MergeValues(values, *own);
    return values;
  }

  ChartValues read;

 private:
  using Names = std::set<std::string>;

  static std::string Content(const oci::ChartFiles& files, const std::string& path) {
    const auto it = files.find(path);
    return it == files.end() ? "" : it->second;
  }

  static Result<Json> ReadChartYaml(const oci::ChartFiles& files, const std::string& folder) {
    return manifest::ParseYaml(Content(files, folder + "Chart.yaml"), manifest::YamlScalars::kText);
  }

  // Subcharts' folders, each with its slash, and packed subcharts.
  static Names Entries(const oci::ChartFiles& files, const std::string& folder) {
    Names entries;
    for (auto it = files.lower_bound(folder); it != files.end() && it->first.starts_with(folder); ++it) {
      const std::size_t slash = it->first.find('/', folder.size());
      if (entries.size() < kMaxSubcharts && (slash != std::string::npos || it->first.ends_with(".tgz")))
        entries.insert(slash == std::string::npos ? it->first : it->first.substr(0, slash + 1));
    }
    return entries;
  }

  // A chart can have one subchart several times, under aliases.
  static Names KeysOf(const std::string& subchart, const Json& parent) {
    Names keys;
    if (subchart.empty()) return keys;
    for (const Json& dependency : MemberList(parent, "dependencies"))
      if (const std::string alias = MemberText(dependency, "alias"); MemberText(dependency, "name") == subchart)
        keys.insert(alias.empty() ? subchart : alias);
    return keys.empty() ? Names{subchart} : keys;
  }

  oci::ChartFiles Unpack(const std::string& archive) {
    if (unpacked_ > kMaxPackedSubcharts || ++subcharts_ > kMaxSubcharts) return {};
    auto files = oci::ReadChartDefaults(archive);
    if (!files) unpacked_ += kMaxPackedSubcharts / 4;  // it may have been refused for its size
    oci::ChartFiles unpacked = std::move(files).value_or(oci::ChartFiles());
    for (const auto& [path, content] : unpacked) unpacked_ += content.size();
    return unpacked;
  }

  std::size_t subcharts_ = 0, unpacked_ = 0, values_size_ = 0;
};

// NOLINTNEXTLINE(misc-no-recursion): the YAML reader bounds the depth
void CollectImages(const Json& node, ValuesPath& path, std::vector<ImageInValues>& found) {
  if (!node.is_object() || found.size() >= kMaxImagesInValues) return;
  std::string own_key;
  if (node.contains("tag") || node.contains("digest") || node.contains("registry") || node.contains("repository"))
    for (const char* key : {"name", "image", "repository"})
      if (!MemberText(node, key).empty()) own_key = key;
  // The templates have the default.
  if (own_key.empty() && node.contains("repository") && node.contains("tag")) own_key = "repository";
  if (!own_key.empty()) found.push_back({path, own_key, MemberText(node, own_key)});
  for (const auto& [key, value] : node.items()) {
    path.push_back(key);
    if (key != own_key && LowerAscii(key).ends_with("image") && !TextView(value).empty())
      found.push_back({path, "", std::string(api::ImageName(TextView(value)))});
    CollectImages(value, path, found);
    path.pop_back();
  }
}

// Returns the digest at the end of a value, or "". Some charts leave out its "sha256:".
std::string ReadDigest(const Json& value) {
  static const re2::RE2 pattern("(?:.*sha256:)?([0-9a-f]{64})");
  std::string hex;
  return re2::RE2::FullMatch(TextOrEmpty(value), pattern, &hex) ? "sha256:" + hex : "";
}

TagInValues ReadTagAt(const ChartValues& chart, ValuesPath path, bool is_whole_reference) {
  std::string text = ScalarText(ValueAtPath(chart.values, path));
  text.resize(std::min(text.find('@'), text.size()));
  if (is_whole_reference) text.erase(0, std::min(api::ImageName(text).size() + 1, text.size()));
  // Some charts' values are templates: "{{ .Chart.AppVersion }}".
  if (!text.empty() && !text.contains("{{")) return {text};
  // A parent may keep its own values below the name of a subchart that has no appVersion.
  while (!path.empty() && (!chart.app_versions.contains(path) || chart.app_versions.at(path).empty())) path.pop_back();
  return {chart.app_versions.at(path), true};
}

bool HasDigestPlaceholder(const std::string& text) { return text.contains("{digest}") || text.contains("{sha256}"); }

// The image's own tag stands with its digest. If that is empty, the chart may have one for several images.
TagInValues ReadMappedTag(const ChartValues& chart, const api::SourceImage& image) {
  const auto pin = std::ranges::find_if(image.values, [](const auto& one) { return HasDigestPlaceholder(one.second); });
  ValuesPath beside_digest = pin == image.values.end() ? ValuesPath(1) : api::SplitValuesPath(pin->first);
  beside_digest.back() = "tag";
  const bool takes_digest_as_tag =
      std::ranges::any_of(image.values, [](const auto& one) { return one.second.ends_with("@sha256"); });
  std::vector<TagInValues> tags;
  for (const auto& [dotted, text] : image.values) {
    const ValuesPath path = api::SplitValuesPath(dotted);
    const bool has_digest = HasDigestPlaceholder(text), is_whole = text.contains("{repository}");
    if (text.contains("{tag}") || (has_digest && is_whole) || (text == "{sha256}" && takes_digest_as_tag))
      tags.insert(has_digest || path == beside_digest ? tags.begin() : tags.end(), ReadTagAt(chart, path, is_whole));
  }
  if (tags.empty()) return ReadTagAt(chart, std::move(beside_digest), false);
  const auto stated = std::ranges::find(tags, false, &TagInValues::is_app_version);
  return stated == tags.end() ? tags.front() : *stated;
}

TagInValues ReadMappedImage(const ChartValues& chart, const api::SourceImage& image) {
  TagInValues found = ReadMappedTag(chart, image);
  for (const auto& [path, text] : image.values) {
    const Json& value = ValueAtPath(chart.values, api::SplitValuesPath(path));
    if (found.digest.empty()) found.digest = ReadDigest(value);
    if (found.name.empty() && text.contains("{repository}")) found.name = api::ImageName(TextView(value));
  }
  return found;
}

TagInValues ReadImageAt(const ChartValues& chart, const ImageInValues& place) {
  ValuesPath path = place.path;
  if (!place.key.empty()) path.emplace_back("tag");
  TagInValues found = ReadTagAt(chart, path, place.key.empty());
  const Json& node = ValueAtPath(chart.values, place.path);
  found.digest = ReadDigest(node);
  for (const char* key : {"digest", "sha", "tag"})
    if (found.digest.empty()) found.digest = ReadDigest(ValueAt(node, {key}));
  return found;
}

}  // namespace

const Json& ValueAtPath(const Json& values, const ValuesPath& path) {
  const Json* at = &values;
  for (const std::string& name : path) at = &ValueAt(*at, {name.c_str()});
  return *at;
}

std::string ScalarText(const Json& value) { return value.is_number() ? value.dump() : TextOrEmpty(value); }

Result<Json> ParseValues(const std::string& text) {
  auto values = manifest::ParseYaml(text, manifest::YamlScalars::kKubernetes, kValuesLimits);
  if (values && values->is_null()) return Json::object();
  if (values && !values->is_object()) return Fail(Error::Invalid("values must be a map, like `replicaCount: 2`"));
  return values;
}

Result<ChartValues> ReadChartValues(const oci::ChartFiles& files) {
  ValuesReader reader;
  auto values = reader.Read(files, "", {});
  if (!values) return Fail(std::move(values).error());
  reader.read.values = *std::move(values);
  return std::move(reader.read);
}

Result<TagInValues> FindTagInValues(const ChartValues& chart, const api::SourceImage& image) {
  if (!image.values.empty()) return ReadMappedImage(chart, image);
  std::vector<ImageInValues> places;
  ValuesPath path;
  CollectImages(chart.values, path, places);
  std::optional<TagInValues> found;
  for (const ImageInValues& one : places) {
    if (!("/" + one.name).ends_with("/" + image.repository) &&
        "library/" + std::string(api::ImageRepository(one.name)) != image.repository)
      continue;
    const TagInValues tag = ReadImageAt(chart, one);
    if (found && found->text != tag.text)
      return Fail(Error::Invalid(fmt::format(
          "the chart's values name {} with the tags {} and {}: set the image's `values`, as `kubectl rempart release "
          "channel` proposes them",
          image.repository, Printable(found->text, 128), Printable(tag.text, 128))));
    if (!found || found->digest.empty()) found = tag;
  }
  if (found) return *found;
  return Fail(Error::NotFound(
      fmt::format("the chart's values do not name {}: set the image's `values`, as `kubectl rempart release channel` "
                  "proposes them",
                  image.repository)));
}

std::optional<std::string> ChooseTag(const api::SourceImage& image, const TagInValues& wanted,
                                     const std::vector<std::string>& tags) {
  const bool exists = std::ranges::count(tags, wanted.text) > 0;
  if (exists && !wanted.is_app_version && image.tag_pattern.empty()) return wanted.text;
  if (auto tag = TagOfAppVersion(image, tags, wanted.text)) return tag;
  // An appVersion like `latest` says nothing of an image that the chart's values do not lead to.
  const bool is_meant = image.kind == api::SourceImage::Kind::kImageByValues ||
                        wanted.text.find_first_of("0123456789") != std::string::npos;
  // With a tagPattern, a version's plain tag is another flavor.
  const bool is_other_flavor =
      wanted.is_app_version && !image.tag_pattern.empty() && api::kVersionRule.holds(wanted.text);
  return exists && is_meant && !is_other_flavor ? std::optional(wanted.text) : std::nullopt;
}

}  // namespace rempart::reception
