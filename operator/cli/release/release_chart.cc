#include "operator/cli/release/release_chart.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "operator/cli/chart/chart_review.h"
#include "operator/cli/release/release_evidence.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/crypto/digest.h"
#include "src/oci/helm_chart.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxChartArchive = 20 * 1024 * 1024;  // an installed chart must fit a Secret of 1 MiB
constexpr std::size_t kMaxValuesFile = 1024 * 1024, kMaxChartError = 1000;

// The folder of --charts: manifests and blobs, each named by its digest. Reads them from there, or copies them there
// from a registry.
class ChartFolder final : public oci::Registry {
 public:
  // `registry`: null offline. `folder`: "" for no copy.
  ChartFolder(oci::Registry* registry, std::string folder) : registry_(registry), folder_(std::move(folder)) {}

  Result<oci::Manifest> GetManifest(const std::string& repository, const std::string& digest,
                                    std::stop_token stop) override {
    auto manifest =
        registry_ != nullptr ? registry_->GetManifest(repository, digest, stop) : oci::Manifest{.digest = digest};
    if (!manifest) return manifest;
    auto bytes = registry_ != nullptr ? Save(digest, manifest->bytes) : Load(digest, oci::kMaxManifest);
    if (!bytes) return Fail(std::move(bytes).error());
    manifest->bytes = *std::move(bytes);
    return manifest;
  }
  Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                              std::stop_token stop) override {
    if (registry_ == nullptr) return Load(digest, max_bytes);
    const auto bytes = registry_->GetBlob(repository, digest, max_bytes, stop);
    return bytes ? Save(digest, *bytes) : bytes;
  }
  Result<std::vector<std::string>> Referrers(const std::string& /*repository*/, const std::string& /*digest*/,
                                             std::stop_token /*stop*/) override {
    return Fail(Error::Internal("a folder of charts has no referrers"));
  }

 private:
  std::string PathOf(const std::string& digest) const { return folder_ + "/" + oci::ReferrersTag(digest); }

  Result<std::string> Save(const std::string& digest, const std::string& bytes) const {
    if (folder_.empty()) return bytes;
    std::error_code ignored;  // the write reports it
    std::filesystem::create_directories(folder_, ignored);
    if (auto written = ReplaceFile(PathOf(digest), bytes); !written) return Fail(std::move(written).error());
    return bytes;
  }

  Result<std::string> Load(const std::string& digest, std::size_t max_bytes) const {
    auto bytes = ReadFile(PathOf(digest), max_bytes);
    if (bytes && "sha256:" + crypto::Sha256Hex(*bytes) != digest)
      return Fail(Error::Invalid(PathOf(digest) + " does not match its digest: save the charts again"));
    return bytes;
  }

  oci::Registry* const registry_;
  const std::string folder_;
};

Result<std::string> ReadChartFrom(ChartFolder source, const api::ReleaseImage& ref) {
  const auto manifest = source.GetManifest(ref.repository, ref.digest, {});
  const auto chart = manifest ? oci::ReadHelmChart(source, ref.repository, *manifest, {}) : Fail(manifest.error());
  if (!chart) return Fail(chart.error());
  if (chart->archive.size > kMaxChartArchive)
    return Fail(Error::Invalid(fmt::format("it has more than {} MiB", kMaxChartArchive >> 20U)));
  return source.GetBlob(ref.repository, chart->archive.digest, kMaxChartArchive, {});
}

Result<std::string> FetchChart(const api::ReleaseImage& ref, const api::Airlock& airlock,
                               const ReleaseArguments& arguments, const ReleaseDeps& deps) {
  if (!arguments.from.empty() && arguments.charts.empty())
    return Fail(Error::Invalid("--from needs --charts FOLDER, which `release describe --charts FOLDER` writes"));
  if (!arguments.from.empty()) return ReadChartFrom({nullptr, arguments.charts}, ref);
  const auto fetch = [&](const api::RegistryAddress& address) {
    const auto registry = deps.open_registry(address);
    return registry ? ReadChartFrom({registry->get(), arguments.charts}, ref) : Fail(registry.error());
  };
  const api::RegistryAddress own{airlock.registry, "", airlock.registry_ca};
  auto archive = fetch(airlock.reception ? airlock.reception->quarantine : own);
  // The quarantine may have been cleaned up.
  if (auto promoted = !archive && airlock.reception ? fetch(own) : archive) return promoted;
  return archive;
}

// Everything but the archive.
Result<HelmInput> HelmInputOf(const ReleaseSubject& subject, const api::ReleaseImage& chart,
                              const ReleaseArguments& arguments) {
  constexpr std::size_t kMaxReleaseName = 53;  // Helm's
  api::ChartSettings settings;
  const api::Reception reception = subject.airlock.reception.value_or(api::Reception());
  for (const api::SourceChannel& channel : reception.channels)
    if (channel.name == subject.release.channel) settings = channel.chart;
  HelmInput input{.release_name = settings.release_name};
  if (input.release_name.empty())
    input.release_name = chart.repository.substr(chart.repository.rfind('/') + 1, kMaxReleaseName);
  std::ranges::replace(input.release_name, '_', '-');
  if (!settings.values.empty()) input.values.push_back(settings.values);
  for (const std::string& file : arguments.values) {
    auto content = ReadFile(file, kMaxValuesFile);
    if (!content) return Fail(std::move(content).error());
    input.values.push_back(*std::move(content));
  }
  for (const std::string& version : settings.api_versions) input.flags.push_back("--api-versions=" + version);
  return input;
}

struct ReviewedChart {
  std::string text;
  std::set<std::string> names{};  // to accept
  Json record = Json::object();   // what it was compared with, and by which further values
};

Result<ReviewedChart> ReviewReleaseChart(const ReleaseSubject& subject, const api::ReleaseImage& chart,
                                         const ReleaseArguments& arguments, const ReleaseDeps& deps) {
  const auto objects = deps.objects();
  const api::Release* running = objects ? FindRunning(objects->releases, subject.release) : nullptr;
  const std::optional<api::ReleaseImage> old = running != nullptr ? running->chart : std::nullopt;
  if (old && old->digest == chart.digest)
    return ReviewedChart{fmt::format("Chart {}: unchanged\n", chart.chart_version), {}, {{"since", old->digest}}};
  auto input = HelmInputOf(subject, chart, arguments);
  if (!input) return Fail(std::move(input).error());
  std::string warnings;
  const auto warn = [&](const char* what, const Error& error) {
    warnings += fmt::format("  warning: {}: {}\n", what, Printable(error.message, kMaxChartError));
  };
  const auto region = deps.region_rules(subject.airlock.region);
  if (region && !region->kube_version.empty()) input->flags.push_back("--kube-version=" + region->kube_version);
  const auto render = [&](const api::ReleaseImage& ref) {
    const auto archive = FetchChart(ref, subject.airlock, arguments, deps);
    if (archive) input->archive = *archive;
    return archive ? RenderChart(*input, deps.run_helm) : Fail(archive.error());
  };
  const auto after = render(chart);
  if (!after) return Fail(after.error());
  const auto before = old ? render(*old) : RenderedChart();
  if (!before) warn("the running chart cannot be rendered, so everything counts as new", before.error());
  std::vector<std::string> repositories;
  std::ranges::transform(subject.release.images, std::back_inserter(repositories), &api::ReleaseImage::repository);
  auto review =
      ReviewChart(before.value_or(RenderedChart()), *after, repositories, region ? region->evaluate : Judge());
  if (!review) return Fail(review.error());
  if (!region)
    review->sections.push_back(
        {"Not checked", {{"violations", "the region's rules are unavailable: " + region.error().message}}});
  const std::string since = old ? ", since " + old->chart_version : " (no earlier chart is known to have rolled out)";
  ReviewedChart reviewed{
      fmt::format("Chart {}{}:\n{}{}", chart.chart_version, since, warnings, review->Describe(arguments.all)),
      review->NamesToAccept()};
  if (old && before) reviewed.record["since"] = old->digest;
  for (const std::string& values : input->values)
    reviewed.record["values"].push_back("sha256:" + crypto::Sha256Hex(values));
  return reviewed;
}

}  // namespace

std::string DescribeChart(const ReleaseSubject& subject, const ReleaseArguments& arguments, const ReleaseDeps& deps) {
  if (!subject.release.chart) return {};
  const auto reviewed = ReviewReleaseChart(subject, *subject.release.chart, arguments, deps);
  if (!reviewed)
    return "warning: the chart cannot be reviewed: " + Printable(reviewed.error().message, kMaxChartError) + "\n";
  return reviewed->text + (reviewed->names.empty() ? "" : "Approvers must accept each line marked with ! by name.\n");
}

Result<ChartTerms> PlanChartTerms(const ReleaseSubject& subject, const ReleaseArguments& arguments,
                                  const ReleaseDeps& deps) {
  const std::string& name = subject.release.meta.key.name;
  if (!subject.release.chart)
    return arguments.skip_chart_review ? Fail(Error::Invalid("--skip-chart-review: " + name + " has no chart"))
                                       : Result<ChartTerms>();
  if (arguments.skip_chart_review) {
    const auto reason = ReadReason(arguments, "--skip-chart-review");
    if (!reason) return Fail(reason.error());
    return ChartTerms{{{"skipped", true}, {"reason", *reason}}, {}, "Chart:    NOT REVIEWED: " + *reason + "\n"};
  }
  const auto reviewed = ReviewReleaseChart(subject, *subject.release.chart, arguments, deps);
  if (!reviewed)
    return Fail(
        Error::Invalid(fmt::format("the chart of {} cannot be reviewed: {}\nIf it needs values, add --values FILE. To "
                                   "approve it without a review, add --skip-chart-review --reason TEXT",
                                   name, Printable(reviewed.error().message, kMaxChartError))));
  const auto is_accepted = [&](const std::string& one) { return std::ranges::count(arguments.accept, one) > 0; };
  if (!std::ranges::all_of(reviewed->names, is_accepted))
    return Fail(Error::Invalid(fmt::format(
        "the chart of {} has changes that you must accept by name.\n{}To accept them, add: --accept {} --reason TEXT",
        name, reviewed->text, fmt::join(reviewed->names, ","))));
  ChartTerms terms{reviewed->record, reviewed->names, reviewed->text};
  if (terms.accepted.empty()) return terms;
  const auto reason = ReadReason(arguments, "--accept");
  if (!reason) return Fail(reason.error());
  terms.review.update({{"accepted", terms.accepted}, {"reason", *reason}});
  terms.shown += fmt::format("Accepts:  {}: {}\n", fmt::join(terms.accepted, ", "), *reason);
  return terms;
}

}  // namespace rempart::cli
