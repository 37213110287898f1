#include "operator/api/reception.h"
#include "src/base/json.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

namespace rempart::api {
namespace {

using ReceptionNeed = SpecReader::Need;

constexpr std::size_t kMaxSourceChannels = 100, kMaxSourceImages = 50, kMaxEvidenceSigners = 16, kMaxEvidenceList = 32;

bool FitsPattern(std::string_view text, std::size_t max_size, const re2::RE2& pattern) {
  return text.size() <= max_size && re2::RE2::FullMatch({text.data(), text.size()}, pattern);
}
bool IsVersionRange(std::string_view text) {
  static const std::string term =
      R"(((>=|<=|!=|[<>=~^]) *)?v?([0-9]{1,9}|[xX*])(\.([0-9]{1,9}|[xX*])){0,2}(-[0-9A-Za-z.-]+)?)";
  static const re2::RE2 pattern(" *(" + term + R"(([ ,]+| *\|\| *))*)" + term + " *");
  return FitsPattern(text, 200, pattern);
}
bool IsPlatform(std::string_view text) {
  static const re2::RE2 pattern("[a-z0-9]+/[a-z0-9]+(/[a-z0-9.]+)?");
  return FitsPattern(text, 64, pattern);
}
bool IsShortText(std::string_view text) { return !text.empty() && text.size() <= 4096; }

bool IsTagPattern(std::string_view text) {
  if (!kPatternRule.holds(text)) return false;
  const int groups = re2::RE2({text.data(), text.size()}, re2::RE2::Quiet).NumberOfCapturingGroups();
  return groups == 1 || groups == 2;
}

constexpr TextRule kTagPatternRule{
    IsTagPattern,
    R"(a regular expression with a group for the version and optionally one for a revision, like (\d+\.\d+)-alpine; )"
    "write other groups as (?:…)"};

RegistryAddress ReadRegistryAddress(const Field& at, SpecReader& reader) {
  return {reader.Text(at["host"], kRegistryHostRule, ReceptionNeed::kRequired),
          reader.Text(at["prefix"], kRepositoryNameRule, ReceptionNeed::kOptional),
          reader.Text(at["ca"], kCaCertificatesRule, ReceptionNeed::kOptional)};
}

void ReadSourceChart(const Field& at, SpecReader& reader, SourceChannel& channel) {
  constexpr std::size_t kMaxValues = 256 * 1024, kMaxApiVersions = 100;
  const TextRule api_version{[](std::string_view text) {
                               static const re2::RE2 pattern("[a-z0-9][A-Za-z0-9./-]*");
                               return FitsPattern(text, 320, pattern);
                             },
                             "an API version like monitoring.coreos.com/v1"};
  if (!reader.Object(at, ReceptionNeed::kOptional)) return;
  channel.images.push_back({.name = kChartName,
                            .repository = reader.Text(at["repository"], kRepositoryNameRule, ReceptionNeed::kRequired),
                            .kind = SourceImage::Kind::kChart});
  channel.chart.release_name = reader.Text(at["releaseName"], kRegionNameRule, ReceptionNeed::kOptional);
  channel.chart.api_versions = reader.Texts(at["apiVersions"], 0, kMaxApiVersions, api_version);
  if (!reader.Object(at["values"], ReceptionNeed::kOptional)) return;
  if (const auto values = ParseJson(at["values"].value.Minified(), {.max_bytes = kMaxValues}))
    channel.chart.values = values->dump();
  else
    reader.Refuse(at["values"], values.error().message);
}

std::map<std::string, std::string> ReadImageValues(const Field& at, SpecReader& reader) {
  constexpr std::size_t kMaxPaths = 32, kMaxText = 253;
  static const re2::RE2 path(R"((\w|-|/|\\\.)+(\.(\w|-|/|\\\.)+)*)");
  const TextRule text{
      [](std::string_view one) {
        static const re2::RE2 pattern(R"(([-\w./:@]*\{(registry|repository|tag|digest|sha256)\})+[-\w./:@]*)");
        return FitsPattern(one, kMaxText, pattern);
      },
      "a text with {registry}, {repository}, {tag}, {digest} or {sha256}, in quotes"};
  std::map<std::string, std::string> values;
  if (!reader.Object(at, ReceptionNeed::kOptional)) return values;
  bool is_pinned = false;
  at.value.ForEachMember([&](std::string_view key, kube::View /*value*/) {
    if (values.size() == kMaxPaths) return reader.Refuse(at, "has more than 32 paths: remove some");
    if (!FitsPattern(key, kMaxText, path))
      return reader.Refuse(at, "has an invalid path: write it like controller.image.tag, without list indexes");
    const std::string& one = values[std::string(key)] = reader.Text(at[key], text, ReceptionNeed::kRequired);
    is_pinned = is_pinned || one.contains("{digest}") || one.contains("{sha256}");
  });
  if (!is_pinned) reader.Refuse(at, "does not pin the image: add a path with {digest} or {sha256}");
  return values;
}

void ReadSourceImage(const Field& at, const std::string& channel_pattern, SpecReader& reader, SourceChannel& channel) {
  using Kind = SourceImage::Kind;
  if (!reader.Object(at, ReceptionNeed::kRequired)) return;
  const bool has_chart = !channel.images.empty() && channel.images.front().kind == Kind::kChart;
  const std::string own = reader.Text(at["tagPattern"], kTagPatternRule, ReceptionNeed::kOptional);
  SourceImage image{.name = reader.Text(at["name"], kLabelValueRule, ReceptionNeed::kRequired),
                    .repository = reader.Text(at["repository"], kRepositoryNameRule, ReceptionNeed::kRequired),
                    .tag_pattern = own.empty() ? channel_pattern : own,
                    .values = ReadImageValues(at["values"], reader)};
  image.kind = reader.OneOf<Kind>(
      at["tagFrom"],
      {{"version", Kind::kImage}, {"appVersion", Kind::kImageByAppVersion}, {"values", Kind::kImageByValues}},
      image.values.empty() ? Kind::kImage : Kind::kImageByValues);
  if (!has_chart && !image.values.empty())
    reader.Refuse(at["values"], "needs the channel's chart: add chart.repository");
  if (!has_chart && image.HasTagFromChart())
    reader.Refuse(at["tagFrom"],
                  std::string(at["tagFrom"].value.Str()) + " needs the channel's chart: add chart.repository");
  if (has_chart && image.name == kChartName)
    reader.Refuse(at["name"], "is the name of the channel's chart: choose another");
  channel.images.push_back(std::move(image));
}

void ReadSource(const Field& source, SpecReader& reader, Reception& reception) {
  if (!reader.Object(source, ReceptionNeed::kOptional)) return;
  if (reader.Object(source["registry"], ReceptionNeed::kOptional))
    reception.source = ReadRegistryAddress(source["registry"], reader);
  reception.every = reader.Time(source["every"], reception.every);
  if (reception.every < std::chrono::seconds(1)) reader.Refuse(source["every"], "is too short: use 1s or longer");
}

std::vector<EvidenceSigner> ReadEvidenceSigners(const Field& list, std::size_t least,
                                                const std::optional<sigstore::TrustedRoot>& root, SpecReader& reader) {
  std::vector<EvidenceSigner> signers;
  reader.List(list, least, kMaxEvidenceSigners, "an object with name and publicKey", [&](const Field& at) {
    if (!reader.Object(at, ReceptionNeed::kRequired)) return;
    std::string name = reader.Text(at["name"], kLabelValueRule, ReceptionNeed::kRequired);
    if (auto identity = ReadSignerIdentity(at, root, reader))
      signers.push_back({std::move(name), *std::move(identity),
                         reader.Text(at["signatureRepository"], kRepositoryNameRule, ReceptionNeed::kOptional)});
  });
  return signers;
}

EvidencePolicy ReadEvidencePolicy(const Field& evidence, const std::optional<sigstore::TrustedRoot>& root,
                                  SpecReader& reader) {
  EvidencePolicy policy;
  if (!reader.Object(evidence, ReceptionNeed::kOptional)) return policy;
  policy.platforms =
      reader.Texts(evidence["platforms"], 0, kMaxEvidenceList, {IsPlatform, "a platform like linux/amd64"});
  if (reader.Object(evidence["sbom"], ReceptionNeed::kOptional))
    policy.needs_sbom = reader.Bool(evidence["sbom"]["required"], true);
  if (const Field provenance = evidence["provenance"]; reader.Object(provenance, ReceptionNeed::kOptional)) {
    policy.builders = reader.Texts(provenance["builders"], 1, kMaxEvidenceList, {IsShortText, "a builder ID"});
    policy.source_repositories = reader.Texts(provenance["sourceRepositories"], 0, kMaxEvidenceList,
                                              {IsShortText, "a URL like https://github.com/acme/web"});
    policy.provenance_signers = ReadEvidenceSigners(provenance["signers"], 0, root, reader);
  }
  const Field at = evidence["vulnerabilities"];
  if (!reader.Object(at, ReceptionNeed::kOptional)) return policy;
  VulnerabilityPolicy& scans = policy.vulnerabilities.emplace();
  scans.max_severity = reader.OneOf<Severity>(at["maxSeverity"],
                                              {{"None", Severity::kNone},
                                               {"Low", Severity::kLow},
                                               {"Medium", Severity::kMedium},
                                               {"High", Severity::kHigh},
                                               {"Critical", Severity::kCritical}},
                                              Severity::kNone);
  scans.allow_unknown = reader.Bool(at["allowUnknownSeverity"], false);
  scans.max_age = reader.Time(at["maxAge"], scans.max_age);
  if (at["maxDatabaseAge"].value.exists()) scans.max_database_age = reader.Time(at["maxDatabaseAge"], {});
  scans.signers = ReadEvidenceSigners(at["signers"], 1, root, reader);
  scans.vex_signers = ReadEvidenceSigners(at["vexSigners"], 0, root, reader);
  return policy;
}

}  // namespace

std::string_view ToString(Severity severity) {
  constexpr std::array<std::string_view, 6> kNames{"None", "Low", "Medium", "High", "Critical", "Unknown"};
  return kNames.at(static_cast<std::size_t>(severity));
}

std::vector<std::string> SplitValuesPath(std::string_view path) {
  std::vector<std::string> names(1);
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (path[i] == '.')
      names.emplace_back();
    else
      names.back() += path[path.substr(i).starts_with("\\.") ? ++i : i];
  }
  return names;
}

std::optional<bool> ReadStopOnFailure(const Field& at, SpecReader& reader) {
  return reader.OneOf<std::optional<bool>>(at, {{"RollBack", false}, {"Stop", true}}, std::nullopt);
}

std::vector<SourceChannel> ReadChannels(const Field& source, SpecReader& reader) {
  std::vector<SourceChannel> channels;
  if (!reader.Object(source, ReceptionNeed::kOptional)) return channels;
  reader.List(source["channels"], 1, kMaxSourceChannels, "an object with name and images", [&](const Field& at) {
    if (!reader.Object(at, ReceptionNeed::kRequired)) return;
    SourceChannel& channel = channels.emplace_back();
    channel.name = reader.Text(at["name"], kLabelValueRule, ReceptionNeed::kRequired);
    channel.versions = reader.Text(at["versions"], {IsVersionRange, "a range like \">=2.0.0 <3\", ^2.4 or 2.x"},
                                   ReceptionNeed::kOptional);
    const std::string pattern = reader.Text(at["tagPattern"], kTagPatternRule, ReceptionNeed::kOptional);
    channel.stops_on_failure = ReadStopOnFailure(at["onFailure"], reader).value_or(false);
    ReadSourceChart(at["chart"], reader, channel);
    reader.List(at["images"], 1, kMaxSourceImages, "an object with name and repository",
                [&](const Field& image) { ReadSourceImage(image, pattern, reader, channel); });
  });
  return channels;
}

std::optional<Reception> ReadReception(const Field& spec, const std::string& own_registry,
                                       const std::optional<sigstore::TrustedRoot>& root, SpecReader& reader) {
  const Field quarantine = spec["quarantine"];
  const bool needed = spec["source"]["registry"].value.exists() || spec["evidence"].value.exists();
  if (!reader.Object(quarantine, needed ? ReceptionNeed::kRequired : ReceptionNeed::kOptional)) return std::nullopt;
  Reception reception;
  if (reader.Object(quarantine["registry"], ReceptionNeed::kRequired))
    reception.quarantine = ReadRegistryAddress(quarantine["registry"], reader);
  const RegistryAddress& at = reception.quarantine;
  if (at.prefix.empty() && (own_registry + "/").starts_with(at.host + "/"))
    reader.Refuse(quarantine["registry"]["prefix"], "is missing: name a project that nodes cannot pull from");
  if (own_registry == at.host + "/" + at.prefix)
    reader.Refuse(quarantine["registry"]["prefix"], "is the region's own: name a project that nodes cannot pull from");
  reception.minimum = reader.Time(quarantine["minimum"], reception.minimum);
  ReadSource(spec["source"], reader, reception);
  reception.evidence = ReadEvidencePolicy(spec["evidence"], root, reader);
  return reception;
}

std::map<std::string, ChannelReport> ReadChannelReports(kube::View reception) {
  std::map<std::string, ChannelReport> reports;
  reception.ForEachMember([&](std::string_view channel, kube::View one) {
    ChannelReport& report = reports[std::string(channel)];
    report.checked = ParseTime(one["checked"].Str()).value_or(WallTime{});
    one["problems"].ForEachElement([&](kube::View problem) {
      report.problems.push_back({std::string(problem["version"].Str()), std::string(problem["reason"].Str("Unknown")),
                                 std::string(problem["message"].Str())});
    });
  });
  return reports;
}

}  // namespace rempart::api
