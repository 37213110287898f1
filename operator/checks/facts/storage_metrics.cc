#include "operator/checks/facts/storage_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "src/base/parse_number.h"
#include "src/base/printable.h"

namespace rempart::checks {
namespace {

constexpr std::size_t kMaxProviderBytes = 100;

bool IsRempartName(std::string_view name) { return name == "rempart" || name.starts_with("rempart-"); }

struct Sample {
  std::map<std::string_view, std::string_view> labels;  // values keep their escapes
  double value = 0;

  std::string_view Label(std::string_view name) const {
    const auto found = labels.find(name);
    return found == labels.end() ? std::string_view() : found->second;
  }
  bool IsAboutSecrets() const { return Label("resource") == "secrets" && Label("group").empty(); }
  bool IsAboutRempart() const { return IsRempartName(Label("provider_name")); }
};

// `text` is what follows a metric's name: {name="value",…} VALUE [TIMESTAMP]
std::optional<Sample> ParseSample(std::string_view text) {
  Sample sample;
  if (text.starts_with('{')) {
    text.remove_prefix(1);
    while (!text.starts_with('}')) {
      const std::size_t name_end = text.find("=\"");
      if (name_end == std::string_view::npos) return std::nullopt;
      const std::size_t begin = name_end + 2;
      std::size_t end = begin;
      while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2 : 1;
      if (end >= text.size()) return std::nullopt;
      sample.labels[text.substr(0, name_end)] = text.substr(begin, end - begin);
      text.remove_prefix(end + 1);
      if (text.starts_with(',')) text.remove_prefix(1);
    }
    text.remove_prefix(1);
  }
  if (!text.starts_with(' ')) return std::nullopt;
  text = text.substr(1, text.find(' ', 1) - 1);
  const auto number = ParseNumber<double>(text);
  if (!number || !std::isfinite(*number)) return std::nullopt;
  sample.value = *number;
  return sample;
}

// Empty for a key's name ("key1:"): aescbc, aesgcm and secretbox count each operation under that too.
std::string ProviderOfPrefix(std::string_view prefix) {
  constexpr std::string_view kEncrypted = "k8s:enc:";
  if (prefix.empty()) return std::string(kIdentityProvider);  // writes; reads say "identity"
  if (prefix.ends_with(':')) {
    if (!prefix.starts_with(kEncrypted)) return {};
    prefix.remove_prefix(kEncrypted.size());
    if (prefix.ends_with(':')) prefix.remove_suffix(1);
  }
  // Making a name printable must not turn it into another provider's.
  const std::string name = Printable(prefix, kMaxProviderBytes);
  return name == prefix && !name.empty() ? name : "unknown";
}

void AddTransformation(const Sample& sample, StorageMetrics& metrics) {
  metrics.any_transformation = true;
  if (!sample.labels.contains("resource")) {
    metrics.resource_label_missing = true;
    return;
  }
  const std::string provider = ProviderOfPrefix(sample.Label("transformer_prefix"));
  if (provider.empty()) return;
  const bool is_rempart = IsRempartProvider(provider);
  // A failure is no evidence for Rempart, but still evidence against it.
  const bool rempart_failed = is_rempart && sample.Label("status") != "OK";
  const std::string_view resource = sample.Label("resource");
  if (sample.Label("transformation_type") != "to_storage") {
    // "unexpected" replaces the values that --allow-metric-labels does not list.
    if (resource != "secrets" && !resource.empty() && resource != "unexpected") return;
    metrics.rempart_read_failed |= rempart_failed;
    if (!rempart_failed) metrics.secrets_read_with.insert(provider);
    return;
  }
  if (rempart_failed) return;
  if (resource == "secrets") {
    metrics.secrets_written_with.insert(provider);
  } else if (is_rempart) {
    metrics.rempart_wrote_other_resources = true;
  }
}

void AddStoredObjects(const Sample& sample, StorageMetrics& metrics) {
  metrics.secrets_stored |= sample.IsAboutSecrets();
}

void KeepLatest(std::optional<double>& latest, double time) { latest = std::max(latest.value_or(time), time); }

struct MetricReader {
  std::string_view name;
  void (*add)(const Sample&, StorageMetrics&);  // for samples above zero
};

// Has no labels, so it is there from the start, with or without encryption.
constexpr std::string_view kAlwaysPublished = "apiserver_storage_envelope_transformation_cache_misses_total";

constexpr std::string_view kRequests = "apiserver_request_total";

constexpr auto kMetricReaders = std::to_array<MetricReader>({
    {"apiserver_storage_transformation_operations_total", AddTransformation},
    {"apiserver_storage_objects", AddStoredObjects},
    {"apiserver_resource_objects", AddStoredObjects},  // its successor
    {kRequests,
     [](const Sample& sample, StorageMetrics& metrics) {
       metrics.secrets_created |=
           sample.IsAboutSecrets() && sample.Label("code") == "201" && sample.Label("dry_run").empty();
     }},
    {"apiserver_watch_cache_initializations_total",
     [](const Sample& sample, StorageMetrics& metrics) { metrics.secrets_cached |= sample.IsAboutSecrets(); }},
    {"apiserver_envelope_encryption_kms_operations_latency_seconds_count",
     [](const Sample& sample, StorageMetrics& metrics) { metrics.rempart_called |= sample.IsAboutRempart(); }},
    {"apiserver_envelope_encryption_key_id_hash_last_timestamp_seconds",
     [](const Sample& sample, StorageMetrics& metrics) {
       if (!sample.IsAboutRempart()) return;
       metrics.rempart_called = true;
       if (sample.Label("transformation_type") == "to_storage") KeepLatest(metrics.last_rempart_write, sample.value);
     }},
    {"apiserver_encryption_config_controller_automatic_reload_last_timestamp_seconds",
     [](const Sample& sample, StorageMetrics& metrics) {
       if (sample.Label("status") != "failure") KeepLatest(metrics.last_reload, sample.value);
     }},
    {"process_start_time_seconds",
     [](const Sample& sample, StorageMetrics& metrics) { metrics.started = sample.value; }},
});

}  // namespace

bool IsRempartProvider(std::string_view provider) {
  constexpr std::string_view kKmsV2 = "kms:v2:";
  return provider.starts_with(kKmsV2) && IsRempartName(provider.substr(kKmsV2.size()));
}

bool StorageMetricsParser::Feed(std::string_view piece) {
  while (!piece.empty() && error_.empty()) {
    const std::size_t newline = piece.find('\n');
    const std::size_t taken = newline == std::string_view::npos ? piece.size() : newline + 1;
    bytes_ += taken;
    // One byte more than the limit marks a line as too long.
    line_ += piece.substr(0, std::min(newline, kMaxLineBytes + 1 - line_.size()));
    piece.remove_prefix(taken);
    if (bytes_ > kMaxBytes) {
      error_ = fmt::format("the response is larger than {} MiB", kMaxBytes >> 20);
    } else if (newline != std::string_view::npos) {
      ParseLine();
      line_.clear();
    }
  }
  return error_.empty();
}

void StorageMetricsParser::ParseLine() {
  const std::string_view line = line_;
  const std::string_view name = line.substr(0, line.find_first_of("{ "));
  metrics_.published |= name == kAlwaysPublished;
  const auto* reader = std::ranges::find(kMetricReaders, name, &MetricReader::name);
  if (reader == kMetricReaders.end()) return;
  const bool too_long = line.size() > kMaxLineBytes;
  // Its labels can come from any client's URL. The lines about Secrets are short.
  if (too_long && name == kRequests) return;
  const auto sample = too_long ? std::nullopt : ParseSample(line.substr(name.size()));
  if (!sample) {
    error_ = fmt::format("a line of {} is malformed or too long", name);
    return;
  }
  if (sample->value > 0) reader->add(*sample, metrics_);
  if (std::max(metrics_.secrets_read_with.size(), metrics_.secrets_written_with.size()) > kMaxProviders)
    error_ = fmt::format("{} names more than {} providers", name, kMaxProviders);
}

Result<StorageMetrics> StorageMetricsParser::Finish() const {
  if (!error_.empty()) return Fail(Error::Invalid(error_));
  if (!line_.empty()) return Fail(Error::Invalid("the response ends in the middle of a line"));
  return metrics_;
}

}  // namespace rempart::checks
