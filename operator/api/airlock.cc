#include "operator/api/airlock.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "operator/api/decoded_text.h"
#include "operator/api/spec_reader.h"
#include "src/base/json.h"
#include "src/crypto/digest.h"
#include "src/http/origin.h"

namespace rempart::api {

namespace {

using Need = SpecReader::Need;

constexpr std::size_t kMaxAirlockKeys = 16;
constexpr std::size_t kMaxRepositories = 100;
constexpr std::size_t kMaxWaves = 20;
constexpr std::size_t kMaxGates = 10;
constexpr std::size_t kMaxQuery = 4096;
constexpr std::size_t kMaxQueryHeaders = 8;
constexpr std::int64_t kMaxFailures = 100;
constexpr std::size_t kMaxRecipients = 10;
constexpr std::size_t kMaxCa = 64 * 1024;
constexpr std::size_t kMaxWaveSelector = 64 * 1024;
constexpr std::int64_t kMaxAmount = 10'000;
constexpr std::size_t kMaxWindows = 20;
constexpr std::size_t kMaxTenantNamespaces = 32;
constexpr int kKeptTenantReleases = 20;  // a pipeline creates one for each build

const std::initializer_list<std::pair<std::string_view, NotifyEvent>> kHappenings{
    {"ApprovalNeeded", NotifyEvent::kApprovalNeeded},
    {"WaveBroken", NotifyEvent::kWaveBroken},
    {"RolledOut", NotifyEvent::kRolledOut}};

bool FullMatch(std::string_view text, const re2::RE2& pattern) {
  return re2::RE2::FullMatch({text.data(), text.size()}, pattern);
}

bool IsHost(std::string_view text) {
  static const re2::RE2 pattern("[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?");
  return text.size() <= 253 && FullMatch(text, pattern);
}
bool IsRepositoryPattern(std::string_view text) {
  static const re2::RE2 pattern(R"(([a-z0-9]+([._-]+[a-z0-9]+)*|\*)(/([a-z0-9]+([._-]+[a-z0-9]+)*|\*))*(/\*\*)?|\*\*)");
  return text.size() <= 253 && FullMatch(text, pattern);
}
// The host and port of an address that begins with http:// or https://.
Result<http::Origin> ParseServiceHost(std::string_view address) {
  address.remove_prefix(address.find("://") + 3);
  return http::ParseOrigin(fmt::format("https://{}", address.substr(0, address.find_first_of("/?"))));
}
// Applies the same rule as the CRD's schema.
bool IsServiceAddress(std::string_view text) {
  static const re2::RE2 pattern("https?://[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?(:[0-9]{1,5})?([/?][!$-~]*)?");
  return text.size() <= 1024 && FullMatch(text, pattern) && ParseServiceHost(text).has_value();
}
bool IsHeaderValue(std::string_view text) {
  static const re2::RE2 pattern("[!-~]([ -~]*[!-~])?");
  return text.size() <= 512 && FullMatch(text, pattern);
}

const TextRule kRepositoryRule{IsRepositoryPattern, "a repository like acme/web, acme/* or acme/**"};
const TextRule kServiceRule{IsServiceAddress, "an address like https://prometheus.monitoring:9090"};
const TextRule kHeaderValueRule{IsHeaderValue, "a header value of 1 to 512 printable ASCII characters"};
const TextRule kQueryRule{[](std::string_view text) { return !text.empty() && CountCharacters(text) <= kMaxQuery; },
                          "a query in PromQL, of at most 4096 characters"};
const TextRule kKeyRule{[](std::string_view text) { return !text.empty(); }, "a public key in PEM"};

template <class T>
void RefuseTwice(const std::vector<T>& known, const std::string& name, const Field& at, SpecReader& reader) {
  if (std::ranges::contains(known, name, &T::name))
    reader.Refuse(at["name"], fmt::format("\"{}\" is listed twice: remove or rename one", name));
}

void RefuseSameKey(const std::string& other, const Field& at, SpecReader& reader) {
  reader.Refuse(at["publicKey"], fmt::format("is also the key of \"{}\": use a different key for each", other));
}

void ReadSignatory(const Field& at, const std::optional<sigstore::TrustedRoot>& root, bool unsigned_patterns,
                   SpecReader& reader, std::vector<Signatory>& all) {
  if (!reader.Object(at, Need::kRequired)) return;
  std::string name = reader.Text(at["name"], kLabelValueRule, Need::kRequired);
  const bool is_unsigned = reader.Bool(at["unsigned"], false);
  if (is_unsigned && (at["publicKey"].value.exists() || at["keyless"].value.exists()))
    reader.Refuse(at["unsigned"], "cannot be combined with publicKey or keyless: remove one");
  auto identity = is_unsigned ? SignerIdentity::Unsigned() : ReadSignerIdentity(at, root, reader);
  auto repositories = reader.Texts(at["repositories"], 1, kMaxRepositories,
                                   is_unsigned && !unsigned_patterns ? kRepositoryNameRule : kRepositoryRule);
  if (name.empty() || !identity) return;
  RefuseTwice(all, name, at, reader);
  for (const Signatory& other : all) {
    if (identity->key() != nullptr && other.identity.id() == identity->id()) RefuseSameKey(other.name, at, reader);
    if (const auto both = std::ranges::find_first_of(repositories, other.repositories);
        both != repositories.end() && other.identity.is_unsigned() != is_unsigned)
      reader.Refuse(
          at["repositories"],
          fmt::format("{} is listed both as signed and as unsigned: remove it here or from \"{}\"", *both, other.name));
  }
  all.push_back({std::move(name), *std::move(identity), std::move(repositories),
                 reader.Text(at["signatureRepository"], kRepositoryNameRule, Need::kOptional)});
}

void ReadApprover(const Field& at, SpecReader& reader, std::vector<Approver>& all) {
  if (!reader.Object(at, Need::kRequired)) return;
  std::string name = reader.Text(at["name"], kLabelValueRule, Need::kRequired);
  std::string organisation = reader.Text(at["organisation"], kLabelValueRule, Need::kOptional);
  const std::string pem = reader.Text(at["publicKey"], kKeyRule, Need::kRequired);
  if (name.empty() || pem.empty()) return;
  auto key = crypto::PublicKey::FromPem(pem);
  if (!key) return reader.Refuse(at["publicKey"], key.error().message);
  RefuseTwice(all, name, at, reader);
  // A key that is listed twice would let its holder count twice.
  for (const Approver& other : all)
    if (other.key.SameKey(*key)) RefuseSameKey(other.name, at, reader);
  all.push_back({std::move(name), std::move(organisation), *std::move(key), reader.Bool(at["pipeline"], false)});
}

void ReadApprovals(const Field& at, SpecReader& reader, Airlock& airlock) {
  if (!reader.Object(at, Need::kRequired)) return;
  airlock.quorum = static_cast<std::size_t>(reader.Int(at["quorum"], 1, kMaxAirlockKeys, 1));
  if (!at["quorum"].value.exists())
    reader.Refuse(at["quorum"], "is missing: set the number of approvers that a release needs");
  airlock.distinct_organisations = reader.Bool(at["distinctOrganisations"], false);
  reader.List(at["approvers"], 1, kMaxAirlockKeys, "an object with name and publicKey",
              [&](const Field& one) { ReadApprover(one, reader, airlock.approvers); });
  if (airlock.quorum > airlock.approvers.size()) {
    reader.Refuse(at["quorum"],
                  fmt::format("{} exceeds the number of approvers ({}): add approvers, or lower the quorum",
                              airlock.quorum, airlock.approvers.size()));
  }
  if (airlock.distinct_organisations && airlock.quorum <= airlock.approvers.size()) {
    std::set<std::string> organisations;
    for (const Approver& one : airlock.approvers) organisations.insert(one.CountsFor());
    if (airlock.quorum > organisations.size())
      reader.Refuse(at["quorum"], fmt::format("{} exceeds the number of the approvers' organisations ({}): add "
                                              "approvers of other organisations, or lower the quorum",
                                              airlock.quorum, organisations.size()));
  }
}

std::optional<double> ReadNumber(const Field& at, SpecReader& reader) {
  if (!at.value.exists()) return std::nullopt;
  const auto json = ParseJson(at.value.Minified());
  if (json && json->is_number()) return json->get<double>();
  reader.Refuse(at, SpecReader::Shown(at.value) + " is not a number: write one without quotes, like 0.01");
  return std::nullopt;
}

// Reads `address` and `allowPlainHTTP` into a Gate or a Recipient.
template <class Service>
void ReadServiceAddress(const Field& at, SpecReader& reader, Service& service) {
  service.address = reader.Text(at["address"], kServiceRule, Need::kRequired);
  service.allow_plain_http = reader.Bool(at["allowPlainHTTP"], false);
  if (service.allow_plain_http || !service.address.starts_with("http://")) return;
  if (const auto host = ParseServiceHost(service.address); !host || !host->is_loopback)
    reader.Refuse(at["address"], "is not encrypted: use https://, or set allowPlainHTTP: true");
}

void ReadQueryHeaders(const Field& at, SpecReader& reader, Gate& gate) {
  static const re2::RE2 valid("[A-Za-z0-9][A-Za-z0-9_-]{0,62}");
  static const re2::RE2 credential("(?i)(proxy-)?authorization|cookie");
  static const re2::RE2 reserved(
      "(?i)accept(-encoding)?|connection|content-.*|expect|host|keep-alive|te|trailer|transfer-encoding|upgrade|"
      "user-agent");
  if (!reader.Object(at, Need::kOptional)) return;
  at.value.ForEachMember([&](std::string_view name, kube::View /*value*/) {
    if (gate.headers.size() == kMaxQueryHeaders)
      reader.Refuse(at, fmt::format("has more than {} headers: remove some", kMaxQueryHeaders));
    else if (!FullMatch(name, valid))
      reader.Refuse(at, "has an invalid header name: use up to 63 letters, digits and dashes, like X-Scope-OrgID");
    else if (FullMatch(name, credential))
      reader.Refuse(at[name], "is a credential: put it into the Secret that operator.serviceTokensSecretName names");
    else if (FullMatch(name, reserved))
      reader.Refuse(at[name], "is reserved for the HTTP client: remove it");
    else
      gate.headers.emplace_back(name, reader.Text(at[name], kHeaderValueRule, Need::kRequired));
  });
}

void ReadGate(const Field& at, SpecReader& reader, std::vector<Gate>& all) {
  if (!reader.Object(at, Need::kRequired)) return;
  Gate gate;
  gate.name = reader.Text(at["name"], kLabelValueRule, Need::kRequired);
  gate.every = reader.Time(at["every"], gate.every);
  if (gate.every < std::chrono::seconds(1)) reader.Refuse(at["every"], "is too short: use 1s or longer");
  gate.failures = static_cast<int>(reader.Int(at["failures"], 1, kMaxFailures, gate.failures));
  const Field prometheus = at["prometheus"];
  if (!reader.Object(prometheus, Need::kRequired)) return;
  ReadServiceAddress(prometheus, reader, gate);
  ReadQueryHeaders(prometheus["headers"], reader, gate);
  gate.query = reader.Text(prometheus["query"], kQueryRule, Need::kRequired);
  gate.below = ReadNumber(prometheus["below"], reader);
  gate.above = ReadNumber(prometheus["above"], reader);
  if (!gate.below && !gate.above) reader.Refuse(prometheus["below"], "is missing: set below, above or both");
  if (gate.below && gate.above && *gate.above >= *gate.below)
    reader.Refuse(prometheus["above"], "must be less than below, or no value can pass");
  RefuseTwice(all, gate.name, at, reader);
  all.push_back(std::move(gate));
}

void ReadRecipient(const Field& at, SpecReader& reader, std::vector<Recipient>& all) {
  if (!reader.Object(at, Need::kRequired)) return;
  Recipient one;
  one.name = reader.Text(at["name"], kLabelValueRule, Need::kRequired);
  ReadServiceAddress(at, reader, one);
  one.format = reader.OneOf<NotificationFormat>(
      at["format"], {{"JSON", NotificationFormat::kJson}, {"Chat", NotificationFormat::kChat}}, one.format);
  reader.List(at["events"], 1, kHappenings.size(), "a name like WaveBroken", [&](const Field& event) {
    one.events.push_back(reader.OneOf(event, kHappenings, NotifyEvent::kWaveBroken));
  });
  RefuseTwice(all, one.name, at, reader);
  all.push_back(std::move(one));
}

// `least` is also the default.
Amount ReadAmount(const Field& at, int least, SpecReader& reader) {
  static const re2::RE2 pattern("(100|[1-9]?[0-9])%");
  const auto text = at.value.AsString();
  if (!text) return static_cast<int>(reader.Int(at, least, kMaxAmount, least));
  int percent = 0;
  if (re2::RE2::FullMatch({text->data(), text->size()}, pattern, &percent) && percent >= least) return {percent, true};
  reader.Refuse(at, fmt::format("{} is invalid: give a number, or a percentage from {}% to 100%",
                                SpecReader::Shown(at.value), least));
  return least;
}

std::chrono::minutes ReadTimeOfDay(const Field& at, SpecReader& reader) {
  static const re2::RE2 pattern("([01][0-9]|2[0-3]):([0-5][0-9])");
  int hours = 0, minutes = 0;
  if (!re2::RE2::FullMatch(std::string(at.value.Str()), pattern, &hours, &minutes))
    reader.Refuse(at, "must be a time of day in quotes, like \"22:00\"");
  return std::chrono::hours(hours) + std::chrono::minutes(minutes);
}

std::vector<Window> ReadWindows(const Field& list, SpecReader& reader) {
  // The name becomes a path below the time zone database.
  static const re2::RE2 pattern("[A-Z][A-Za-z0-9_+-]{0,20}(/[A-Za-z0-9_+-]{1,20}){0,2}");
  const TextRule zone{[](std::string_view text) { return FullMatch(text, pattern); }, "a time zone like Europe/Paris"};
  std::vector<Window> windows;
  reader.List(list, 0, kMaxWindows, "an object with start, end and timeZone", [&](const Field& at) {
    if (!reader.Object(at, Need::kRequired)) return;
    Window& window = windows.emplace_back();
    reader.List(at["days"], 0, 7, "a day like Mon", [&](const Field& day) {
      window.days.push_back(reader.OneOf<int>(
          day, {{"Mon", 0}, {"Tue", 1}, {"Wed", 2}, {"Thu", 3}, {"Fri", 4}, {"Sat", 5}, {"Sun", 6}}, 0));
    });
    window.start = ReadTimeOfDay(at["start"], reader);
    window.end = ReadTimeOfDay(at["end"], reader);
    window.time_zone = reader.Text(at["timeZone"], zone, Need::kRequired);
  });
  return windows;
}

std::optional<kube::LabelSelector> ReadWaveSelector(const Field& at, Need need, SpecReader& reader) {
  if (!reader.Object(at, need)) return std::nullopt;
  const auto json = ParseJson(at.value.Minified(), {.max_bytes = kMaxWaveSelector});
  auto read = json ? kube::LabelSelector::Of(*json) : Fail(Error(json.error()));
  if (read) return *std::move(read);
  reader.Refuse(at, read.error().message);
  return std::nullopt;
}

void ReadWave(const Field& at, SpecReader& reader, std::vector<Wave>& all) {
  if (!reader.Object(at, Need::kRequired)) return;
  Wave wave;
  wave.name = reader.Text(at["name"], kLabelValueRule, Need::kRequired);
  wave.soak = reader.Time(at["soak"], wave.soak);
  wave.max_unavailable = ReadAmount(at["maxUnavailable"], 1, reader);
  wave.fail_after = reader.Time(at["failAfter"], wave.fail_after);
  reader.List(at["gates"], 0, kMaxGates, "an object with name and prometheus",
              [&](const Field& one) { ReadGate(one, reader, wave.gates); });
  wave.max_failures = ReadAmount(at["maxFailures"], 0, reader);
  wave.allow_no_pods = reader.Bool(at["allowNoPods"], false);
  wave.windows = ReadWindows(at["windows"], reader);
  wave.namespace_selector = ReadWaveSelector(at["namespaceSelector"], Need::kOptional, reader);
  const Need need = wave.namespace_selector ? Need::kOptional : Need::kRequired;
  wave.selector = ReadWaveSelector(at["selector"], need, reader).value_or(kube::LabelSelector());
  RefuseTwice(all, wave.name, at, reader);
  all.push_back(std::move(wave));
}

std::optional<AirlockTenants> ReadTenants(const Field& at, SpecReader& reader) {
  if (!reader.Object(at, Need::kOptional)) return std::nullopt;
  AirlockTenants tenants{reader.Texts(at["namespaces"], 0, kMaxTenantNamespaces, kRegionNameRule),
                         ReadWaveSelector(at["namespaceSelector"], Need::kOptional, reader),
                         reader.Bool(at["createReleases"], false)};
  if (tenants.namespaces.empty() != tenants.selector.has_value())
    reader.Refuse(at, "needs either namespaces or namespaceSelector");
  return tenants;
}

void ReadSignersAndApprovers(const Field& spec, const std::optional<sigstore::TrustedRoot>& root, SpecReader& reader,
                             Airlock& airlock) {
  bool has_pipeline = false;
  spec["approvals"]["approvers"].value.ForEachElement(
      [&](kube::View one) { has_pipeline = has_pipeline || one["pipeline"].Bool(); });
  if (has_pipeline && (!airlock.tenants || airlock.tenants->selector))
    reader.Refuse(spec["tenants"], "needs namespaces if a pipeline approves");
  // A supplier's next repository must not be unsigned by accident. For a tenant's, a person accepts that each time.
  const bool unsigned_patterns = airlock.tenants && !has_pipeline;
  reader.List(spec["signatures"], 1, kMaxAirlockKeys, "an object with name, publicKey and repositories",
              [&](const Field& one) { ReadSignatory(one, root, unsigned_patterns, reader, airlock.signatories); });
  ReadApprovals(spec["approvals"], reader, airlock);
}

// An unset field adds nothing, so that approvals which were signed before it existed stay valid.
void AddChannelRules(const SourceChannel& channel, Json& rules) {
  if (const ChartSettings& chart = channel.chart; chart != ChartSettings())
    rules["charts"][channel.name] = Json::array({chart.values, chart.release_name, chart.api_versions});
  for (const SourceImage& image : channel.images)
    if (!image.values.empty()) rules["imageValues"][channel.name][image.name] = image.values;
  if (channel.stops_on_failure) rules["onFailure"][channel.name] = "Stop";
}

}  // namespace

bool MatchesRepository(std::string_view pattern, std::string_view repository) {
  std::string_view path = repository;
  while (true) {
    if (pattern == "**") return !path.empty();
    const auto pattern_end = pattern.find('/'), path_end = path.find('/');
    const std::string_view wanted = pattern.substr(0, pattern_end), given = path.substr(0, path_end);
    if (given.empty() || (wanted != "*" && wanted != given)) return false;
    if (pattern_end == pattern.npos || path_end == path.npos) return pattern_end == path_end;
    pattern.remove_prefix(pattern_end + 1);
    path.remove_prefix(path_end + 1);
  }
}

const TextRule kRegistryHostRule{IsHost, "a registry's host, like registry.example or registry.example:5000"};
const TextRule kCaCertificatesRule{[](std::string_view text) { return text.size() <= kMaxCa; },
                                   "certificates in PEM, of at most 64 KiB"};

std::string_view ToString(NotifyEvent happening) {
  return std::ranges::find(kHappenings, happening, &std::pair<std::string_view, NotifyEvent>::second)->first;
}

bool Signatory::SignsFor(std::string_view repository) const {
  return std::ranges::any_of(repositories,
                             [&](const std::string& pattern) { return MatchesRepository(pattern, repository); });
}

const SourceChannel* Airlock::FindChannel(std::string_view name) const {
  const auto found = std::ranges::find(channels, name, &SourceChannel::name);
  return found == channels.end() ? nullptr : &*found;
}

std::vector<Signatory> Airlock::SignatoriesFor(std::string_view repository) const {
  const bool is_unsigned = IsUnsigned(repository);
  std::vector<Signatory> found;
  for (const Signatory& one : signatories)
    if (one.identity.is_unsigned() == is_unsigned && one.SignsFor(repository)) found.push_back(one);
  return found;
}

bool Airlock::IsUnsigned(std::string_view repository) const {
  return std::ranges::any_of(
      signatories, [&](const Signatory& one) { return one.identity.is_unsigned() && one.SignsFor(repository); });
}

std::vector<std::string> Airlock::SignatureRepositoriesOf(std::string_view repository) const {
  std::set<std::string> found;
  const auto add = [&](const auto& signers) {
    for (const auto& one : signers)
      if (!one.signature_repository.empty() && one.signature_repository != repository)
        found.insert(one.signature_repository);
  };
  add(SignatoriesFor(repository));
  if (reception) {
    add(reception->evidence.provenance_signers);
    if (const auto& scans = reception->evidence.vulnerabilities) {
      add(scans->signers);
      add(scans->vex_signers);
    }
  }
  return {found.begin(), found.end()};
}

std::optional<std::size_t> Airlock::WaveOf(const kube::Labels& of_namespace, const kube::Labels& of_workload) const {
  for (std::size_t i = 0; i < waves.size(); ++i)
    if (waves[i].SelectsNamespace(of_namespace) && waves[i].selector.Matches(of_workload)) return i;
  return std::nullopt;
}

std::optional<std::size_t> Airlock::WaveOf(std::string_view channel, const kube::Labels& of_namespace,
                                           const kube::Labels& of_workload) const {
  return Offers(channel, of_namespace) ? WaveOf(of_namespace, of_workload) : std::nullopt;
}

bool Airlock::Offers(std::string_view channel, const kube::Labels& of_namespace) const {
  if (!tenants) return true;
  const auto prefix = tenants->ChannelPrefixOf(of_namespace);
  return prefix && channel.starts_with(*prefix);
}

std::optional<std::string> AirlockTenants::ChannelPrefixOf(const kube::Labels& of_namespace) const {
  const auto name = of_namespace.find("kubernetes.io/metadata.name");  // the API server sets it
  if (name == of_namespace.end()) return std::nullopt;
  if (selector) return selector->Matches(of_namespace) ? std::optional(name->second + ".") : std::nullopt;
  return std::ranges::count(namespaces, name->second) > 0 ? std::optional(std::string()) : std::nullopt;
}

std::vector<std::string> AirlockTenants::NamespacesOf(std::string_view channel) const {
  const std::size_t dot = channel.find('.');  // no namespace's name has one
  if (!selector || dot == channel.npos) return namespaces;
  return {std::string(channel.substr(0, dot))};
}

Result<Airlock> DecodeAirlock(kube::View object) {
  auto meta = kube::DecodeMeta(object);
  if (!meta) return Fail(std::move(meta).error().While("decode Airlock"));
  Airlock airlock;
  airlock.meta = std::move(*meta);
  SpecReader reader;
  const Field spec{object["spec"], "spec"};
  if (reader.Object(spec, Need::kRequired)) {
    airlock.region = reader.Text(spec["region"], kRegionNameRule, Need::kRequired);
    if (const Field registry = spec["registry"]; reader.Object(registry, Need::kRequired)) {
      airlock.registry = reader.Text(registry["host"], kRegistryHostRule, Need::kRequired);
      if (const auto prefix = reader.Text(registry["prefix"], kRepositoryNameRule, Need::kOptional); !prefix.empty())
        airlock.registry += "/" + prefix;
      airlock.registry_ca = reader.Text(registry["ca"], kCaCertificatesRule, Need::kOptional);
    }
    const auto root = ReadTrustedRoot(spec, reader);
    airlock.tenants = ReadTenants(spec["tenants"], reader);
    ReadSignersAndApprovers(spec, root, reader, airlock);
    reader.List(spec["waves"], 1, kMaxWaves, "an object with name and selector",
                [&](const Field& one) { ReadWave(one, reader, airlock.waves); });
    const std::vector<Window> windows = ReadWindows(spec["windows"], reader);
    for (Wave& wave : airlock.waves)
      if (wave.windows.empty()) wave.windows = windows;
    if (airlock.tenants && airlock.tenants->create_releases) airlock.keep_releases = kKeptTenantReleases;
    if (const Field retention = spec["retention"]; reader.Object(retention, Need::kOptional))
      airlock.keep_releases = static_cast<int>(reader.Int(retention["keep"], 1, kMaxAmount, kMaxAmount));
    airlock.services_ca = reader.Text(spec["ca"], kCaCertificatesRule, Need::kOptional);
    reader.List(spec["notify"], 0, kMaxRecipients, "an object with name, address and events",
                [&](const Field& one) { ReadRecipient(one, reader, airlock.recipients); });
    airlock.reception = ReadReception(spec, airlock.registry, root, reader);
    airlock.channels = ReadChannels(spec["source"], reader);
    // The digest must not depend on the order in which the members were written.
    if (auto json = ParseJson(spec.value.Minified())) {
      json->erase("notify");
      json->erase("retention");
      json->erase("source");
      for (const SourceChannel& channel : airlock.channels) AddChannelRules(channel, *json);
      airlock.rules_digest = crypto::Sha256Hex(json->dump());
    }
  }
  airlock.invalid = std::move(reader).TakeProblem();
  airlock.reports = ReadChannelReports(object["status"]["reception"]);
  airlock.status_json = StatusText(object["status"], kMaxRolloutStatus);
  return airlock;
}

}  // namespace rempart::api
