#include "operator/cli/chart/image_mapping.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "operator/airlock/reception/chart_values.h"
#include "operator/airlock/release/terms.h"
#include "operator/api/airlock.h"
#include "operator/cli/chart/chart_changes.h"
#include "operator/cli/fix/image_name.h"
#include "operator/cli/fix/image_uses.h"
#include "src/base/json_members.h"

namespace rempart::cli {
namespace {

using reception::ImageInValues;
using TextsByPath = std::map<std::string, std::string>;
using ImagesByPlace = std::map<std::string, std::string>;  // "Deployment/web spec.…containers[0].image"

constexpr const char* kProbeRegistry = "registry.rempart.example:5000";
constexpr std::size_t kMaxProbes = 400;

std::string ProbeDigest() { return "sha256:" + std::string(32, 'a') + std::string(32, '0'); }

// A mention, such as a flag of an operator, is an image to run only if a value sets it.
ImagesByPlace RenderedImages(const RenderedChart& chart, bool with_mentions) {
  ImagesByPlace images;
  for (const auto& [key, forms] : chart.objects) {
    if (key.kind == "Secret" || IsTestHook(forms.front())) continue;
    for (const ImageUse& use : FindImageUses(forms.front()))
      if (with_mentions || use.kind != ImageUse::Kind::kMention)
        images[fmt::format("{} {}", key.Name(), use.field)] = use.image;
  }
  return images;
}

// Charts copy the tag into labels, which take neither an @ nor 64 digits.
// NOLINTNEXTLINE(misc-no-recursion): the manifest reader bounds the depth
bool HasDigestInLabel(const Json& value) {
  if (!value.is_structured()) return false;
  const auto is_invalid = [](const Json& label) {
    return TextView(label).contains(std::string(16, 'a')) && !api::kLabelValueRule.holds(TextView(label));
  };
  const Json& labels = ValueAt(value, {"labels"});
  return std::ranges::any_of(labels, is_invalid) || std::ranges::any_of(value, HasDigestInLabel);
}

std::string JoinValuesPath(const reception::ValuesPath& path) {
  std::string text;
  for (std::string name : path) {
    re2::RE2::GlobalReplace(&name, R"(\.)", R"(\\.)");
    text += (text.empty() ? "" : ".") + name;
  }
  return text;
}

// The ways in which charts take an image. A value of its own for the digest comes first: charts also use the tag as a
// version.
std::vector<TextsByPath> FormsOf(const ImageInValues& place, bool has_registry) {
  const std::string at = JoinValuesPath(place.path);
  if (place.key.empty()) return {{{at, "{registry}/{repository}:{tag}@{digest}"}}};
  const std::string below = at.empty() ? "" : at + ".";
  const std::string key = below + place.key, tag = below + "tag";
  std::vector<std::pair<std::string, TextsByPath>> names{
      {key, {{key, "{registry}/{repository}"}}}, {key, {{below + "registry", "{registry}"}, {key, "{repository}"}}}};
  if (has_registry) std::swap(names.front(), names.back());
  if (place.key != "repository")
    names.push_back({below + "repository", {{below + "repository", "{registry}/{repository}"}}});
  std::vector<TextsByPath> forms;
  for (const auto& [name_path, name] : names) {
    for (TextsByPath form :
         {TextsByPath{{tag, "{tag}"}, {below + "digest", "{digest}"}},
          TextsByPath{{tag, "{tag}"}, {below + "sha", "{sha256}"}},
          TextsByPath{{tag, "{tag}"}, {below + "sha", "{digest}"}}, TextsByPath{{tag, "{tag}@{digest}"}},
          TextsByPath{{tag, "{sha256}"}, {name_path, name.at(name_path) + "@sha256"}}}) {
      form.insert(name.begin(), name.end());
      forms.push_back(std::move(form));
    }
  }
  return forms;
}

class ImageMapper {
 public:
  ImageMapper(HelmInput input, const RunHelm& run_helm, reception::ChartValues chart, ImageMapping& mapping)
      : input_(std::move(input)), run_helm_(run_helm), chart_(std::move(chart)), mapping_(mapping) {}

  Status Run(bool checks_schema) {
    const auto rendered = Render({}, false);
    if (!rendered) return Fail(rendered.error());
    defaults_ = RenderedImages(*rendered, true);
    std::set<std::string> upstream;
    for (const auto& [place, image] : defaults_) upstream.insert(image);
    for (const ImageInValues& place : reception::FindImagesInValues(chart_.values))
      for (const std::string& image : upstream)
        if (place.name.empty() || ("/" + ParseImage(image).Path()).ends_with("/" + place.name) ||
            ParseImage(image).Path() == ParseImage(place.name).Path())
          TryPlace(place, image);
    return Check(checks_schema);
  }

 private:
  Result<RenderedChart> Render(const TextsByPath& values, bool checks_schema) const {
    HelmInput input = input_;
    input.values = {CompactJson(mapping_.values), CompactJson(airlock::NestImageValues(values, kProbeRegistry))};
    if (!checks_schema) input.flags.emplace_back("--skip-schema-validation");
    return RenderInstall(std::move(input), run_helm_);
  }

  static TextsByPath Filled(TextsByPath form, const ImageName& upstream) {
    for (auto& [path, text] : form)
      text = airlock::FillImageValue(
          text, {"", upstream.repository, ProbeDigest(), upstream.tag.empty() ? "latest" : upstream.tag});
    return form;
  }

  static bool IsProbe(const std::string& rendered, const ImageName& upstream) {
    const ImageName name = ParseImage(rendered);
    return IsImageReference(rendered) && name.registry == kProbeRegistry && name.repository == upstream.repository &&
           name.digest == ProbeDigest();
  }

  void TryPlace(const ImageInValues& place, const std::string& image) {
    const ImageName upstream = ParseImage(image);
    const bool has_host = place.name.starts_with(upstream.registry + "/");
    for (const TextsByPath& form : FormsOf(place, !has_host)) {
      if (++probes_ > kMaxProbes) return;
      const auto rendered = Render(Filled(form, upstream), false);
      if (!rendered) continue;
      const ImagesByPlace images = RenderedImages(*rendered, true);
      if (images == defaults_ && place.key == "repository") return;  // these values switch the image off
      const auto is_set = [&](const auto& one) { return WasAt(one.first) == image && IsProbe(one.second, upstream); };
      const auto is_other = [&](const auto& one) { return WasAt(one.first) != one.second && !is_set(one); };
      if (std::ranges::none_of(images, is_set) || std::ranges::any_of(RenderedImages(*rendered, false), is_other) ||
          std::ranges::any_of(rendered->objects, [](const auto& one) { return HasDigestInLabel(one.second.front()); }))
        continue;
      return Add(form, image);
    }
  }

  std::string WasAt(const std::string& place) const {
    const auto it = defaults_.find(place);
    return it == defaults_.end() ? "" : it->second;
  }

  void Add(const TextsByPath& form, const std::string& image) {
    const ImageName upstream = ParseImage(image);
    auto known = std::ranges::find(mapping_.images, image, &MappedImage::upstream);
    if (known != mapping_.images.end()) return known->image.values.insert(form.begin(), form.end());
    api::SourceImage source{.name = NameFor(upstream.repository), .repository = upstream.repository, .values = form};
    // The chart may add a flavor to the version: 31.0.6-apache.
    const std::string version = reception::FindTagInValues(chart_, source).value_or(reception::TagInValues()).text;
    const std::string bare = version.substr(version.starts_with('v') ? 1 : 0);
    if (const std::size_t at = upstream.tag.find(bare); !bare.empty() && at != std::string::npos) {
      const std::string prefix = upstream.tag.substr(0, at), suffix = upstream.tag.substr(at + bare.size());
      if (!suffix.empty() || (!prefix.empty() && prefix != "v"))
        source.tag_pattern = re2::RE2::QuoteMeta(prefix) + R"((\d+(?:\.\d+)*))" + re2::RE2::QuoteMeta(suffix);
    }
    mapping_.images.push_back({std::move(source), image});
  }

  std::string NameFor(const std::string& repository) const {
    constexpr std::size_t kMaxName = 56;
    const std::string base = repository.substr(repository.rfind('/') + 1, kMaxName);
    const auto is_taken = [&](const std::string& name) {
      return name == api::kChartName ||
             std::ranges::any_of(mapping_.images, [&](const MappedImage& one) { return one.image.name == name; });
    };
    std::string name = base;
    for (int number = 2; is_taken(name); ++number) name = fmt::format("{}-{}", base, number);
    return name;
  }

  // All images together, and against the chart's schema.
  Status Check(bool checks_schema) {
    TextsByPath all;
    for (const MappedImage& one : mapping_.images) all.merge(Filled(one.image.values, ParseImage(one.upstream)));
    const auto rendered = Render(all, checks_schema);
    if (!rendered) return Fail(Error(rendered.error()).While("render the chart with the proposed values"));
    for (const auto& [place, image] : RenderedImages(*rendered, false))
      if (ParseImage(image).digest != ProbeDigest())
        mapping_.unmapped.push_back(fmt::format("{} in {}", image, place.substr(0, place.find(' '))));
    return {};
  }

  const HelmInput input_;
  const RunHelm& run_helm_;
  const reception::ChartValues chart_;
  ImageMapping& mapping_;
  ImagesByPlace defaults_;
  std::size_t probes_ = 0;
};

}  // namespace

Result<ImageMapping> MapImages(HelmInput input, const RunHelm& run_helm) {
  const auto files = oci::ReadChartArchive(input.archive);
  auto chart = files ? reception::ReadChartValues(*files) : Fail(files.error());
  if (!chart) return Fail(std::move(chart).error());
  ImageMapping mapping{chart->name};
  for (const std::string& file : input.values) {
    const auto values = reception::ParseValues(file);
    if (!values) return Fail(Error(values.error()).While("--values"));
    airlock::MergeValues(mapping.values, *values);
  }
  // Bitnami's charts fail if an image comes from another registry, unless this is set.
  if (ValueAt(chart->values, {"global", "security", "allowInsecureImages"}).is_boolean())
    airlock::MergeValues(mapping.values, {{"global", {{"security", {{"allowInsecureImages", true}}}}}});
  airlock::MergeValues(chart->values, mapping.values);
  if (input.release_name.empty()) input.release_name = chart->name;
  const bool checks_schema =
      std::ranges::none_of(*files, [](const auto& one) { return IsRemoteSchema(one.first, one.second); });
  if (auto done = ImageMapper(std::move(input), run_helm, *std::move(chart), mapping).Run(checks_schema); !done)
    return Fail(std::move(done).error());
  return mapping;
}

}  // namespace rempart::cli
