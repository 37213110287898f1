#include "operator/access/log/log_formats.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "src/base/clock.h"
#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/base/parse_number.h"

namespace rempart::access_log {
namespace {

using NamePair = std::pair<const char*, const char*>;

constexpr const char* kExportAsJson = "export the audit.k8s.io/v1 events as JSON";
constexpr std::size_t kMaxStreamNameBytes = 512;
constexpr JsonLimits kWrapperLimits{.max_depth = 1024};  // as for an event without a wrapper

std::unexpected<Error> Unsupported(std::string_view format, std::string_view fix = kExportAsJson) {
  return Fail({ErrorKind::kInvalid, fmt::format("unsupported format: {}; {}", format, fix), kUnsupportedFormat});
}

std::unexpected<Error> NoEvent() {
  return Fail(Error::Invalid(
      "not a Kubernetes audit event, nor one in a wrapper of Loki, Fluent Bit, CloudWatch, AKS or OVHcloud"));
}

std::string PayloadText(const Json& value) { return value.is_string() ? value.get<std::string>() : value.dump(); }

Unwrapped OneText(std::string_view text) {
  Unwrapped unwrapped;
  unwrapped.texts.emplace_back(text);
  return unwrapped;
}

Result<Unwrapped> UnwrapText(std::string_view text) {
  if (text.starts_with("CWL CONTROL MESSAGE")) return Unwrapped();  // CloudWatch tests a subscription
  const std::size_t object = text.find("{\"");
  const std::string_view prefix = text.substr(0, object);
  if (prefix.contains(" AUDIT: id=")) return Unsupported("the API server's legacy log", "set --audit-log-format=json");
  if (object != text.npos && object > 0) {
    const std::string_view word = prefix.substr(0, prefix.find_first_of(" \t"));
    // TIME EVENT from CloudWatch's export to S3, or TIME {LABELS} EVENT from logcli.
    if (ParseTime(word)) return OneText(text.substr(object));
    if (text.contains("\"=>")) return Unsupported("Fluent Bit's msgpack output", "set its format to json_lines");
    // TAG: [TIME, RECORD] from Fluent Bit's file output.
    if (word.ends_with(':') && text.substr(word.size()).starts_with(" [")) return OneText(text.substr(word.size()));
    if (word.starts_with('<') || prefix.ends_with("]: ")) return Unsupported("syslog");
  }
  return Fail(Error::Invalid("not valid JSON"));
}

Unwrapped UnwrapArray(const Json& array) {
  // [TIME, LINE] of Loki, which may add metadata, and [TIME, RECORD] of Fluent Bit.
  if ((array.size() == 2 && array[0].is_number()) ||
      ((array.size() == 2 || array.size() == 3) && array[0].is_string() &&
       ParseNumber<std::uint64_t>(PayloadText(array[0]))))
    return OneText(PayloadText(array[1]));
  Unwrapped all;
  for (const Json& element : array) {
    // A row of CloudWatch Logs Insights.
    if (MemberText(element, "field") == "@message" && element.contains("value"))
      return OneText(PayloadText(element["value"]));
    all.texts.push_back(PayloadText(element));
  }
  return all;
}

// Converts a row of Azure Monitor's table AKSAudit. Queries return its dynamic columns as JSON in strings.
Result<Unwrapped> UnwrapAksRow(const Json& row) {
  constexpr std::array<NamePair, 11> kColumns = {{{"AuditId", "auditID"},
                                                  {"Stage", "stage"},
                                                  {"RequestUri", "requestURI"},
                                                  {"Verb", "verb"},
                                                  {"User", "user"},
                                                  {"SourceIps", "sourceIPs"},
                                                  {"ObjectRef", "objectRef"},
                                                  {"ResponseStatus", "responseStatus"},
                                                  {"Annotations", "annotations"},
                                                  {"RequestReceivedTime", "requestReceivedTimestamp"},
                                                  {"StageReceivedTime", "stageTimestamp"}}};
  Json event = Json::object();
  for (const auto& [column, member] : kColumns) {
    if (!row.contains(column)) continue;
    event[member] = row[column];
    const std::string text = PayloadText(row[column]);
    // A client can choose its audit id.
    if (std::string_view(column) == "AuditId" || (!text.starts_with('{') && !text.starts_with('['))) continue;
    auto parsed = ParseJson(text);
    if (!parsed) return Fail(Error::Invalid(fmt::format("the column {} is not valid JSON", column)));
    event[member] = *std::move(parsed);
  }
  return OneText(event.dump());
}

Status CheckJsonFormat(const Json& object) {
  if (MemberText(object, "category") == "kube-audit-admin" || MemberText(object, "Category") == "kube-audit-admin" ||
      MemberText(object, "Type") == "AKSAuditAdmin")
    return Unsupported("AKS's kube-audit-admin, which omits reads", "export only the category kube-audit");
  constexpr std::array<NamePair, 9> kFormats = {{{"protoPayload", "Google Cloud Logging (GKE)"},
                                                 {"hits", "Elasticsearch or OpenSearch"},
                                                 {"_source", "Elasticsearch or OpenSearch"},
                                                 {"resourceLogs", "OpenTelemetry"},
                                                 {"__CURSOR", "journald"},
                                                 {"Records", "AWS CloudTrail"},
                                                 {"sourcetype", "Splunk"},
                                                 {"tables", "Azure Monitor's REST response"},
                                                 {"involvedObject", "the output of kubectl get events"}}};
  for (const auto& [member, format] : kFormats)
    if (object.contains(member)) return Unsupported(format);
  return {};
}

Result<Unwrapped> UnwrapObject(const Json& object, bool had_list) {
  if (auto known = CheckJsonFormat(object); !known) return Fail(std::move(known.error()));
  if (object.contains("AuditId")) return UnwrapAksRow(object);
  // Loki; Fluent Bit; AKS, twice; GELF at OVHcloud, twice; CloudWatch and Graylog.
  for (const char* member :
       {"line", "log", "properties", "log_s", "full_message", "short_message", "message", "@message"}) {
    const Json& value = ValueAt(object, {member});
    if (!value.is_object() && TextView(value).empty()) continue;
    Unwrapped unwrapped = OneText(PayloadText(value));
    unwrapped.stream = MemberText(object, "logStreamName").substr(0, kMaxStreamNameBytes);
    return unwrapped;
  }
  if (MemberText(object, "kind") == "EventList" && object.contains("items") &&
      (object["items"].is_array() || object["items"].is_null()))
    return UnwrapArray(object["items"]);
  if (!had_list) return NoEvent();
  if (object.contains("results") && object.contains("status") && MemberText(object, "status") != "Complete")
    return Fail(Error::Invalid("the Logs Insights query is not complete; get its results again"));
  if (!object.contains("events")) return Unwrapped();
  // GetLogEvents returns this token on every page.
  if (object.contains("nextForwardToken")) return Unwrapped{.page = Unwrapped::Page::kLastIfEmpty};
  const bool has_next = !MemberText(object, "nextToken").empty() || !MemberText(object, "NextToken").empty();
  return Unwrapped{.page = has_next ? Unwrapped::Page::kHasNext : Unwrapped::Page::kLast};
}

}  // namespace

Result<Unwrapped> Unwrap(std::string_view text, bool had_list) {
  const auto json = ParseJson(text, kWrapperLimits);
  if (!json) return UnwrapText(text);
  if (json->is_object()) return UnwrapObject(*json, had_list);
  if (json->is_array()) return UnwrapArray(*json);
  if (json->is_string()) return OneText(PayloadText(*json));
  return NoEvent();
}

Status CheckFileFormat(std::string_view first_line) {
  constexpr std::array<NamePair, 5> kArchives = {{{"\x28\xb5\x2f\xfd", "Zstandard"},
                                                  {"\xfd\x37zXZ", "xz"},
                                                  {"BZh", "bzip2"},
                                                  {"PK\x03\x04", "zip"},
                                                  {"\x1f\x8b", "gzip inside gzip"}}};
  constexpr std::size_t kTarMagicOffset = 257;
  for (const auto& [magic, format] : kArchives)
    if (first_line.starts_with(magic)) return Unsupported(format, "unpack it first");
  if (first_line.contains('\0') && first_line.find("ustar", kTarMagicOffset) == kTarMagicOffset)
    return Unsupported("tar", "unpack it first");
  if (first_line.starts_with("PAR1")) return Unsupported("Parquet");
  if (first_line.starts_with("-----BEGIN PGP")) return Unsupported("PGP", "decrypt it first");
  // An event, the rest of one that was cut, or a line that Unwrap names.
  if (first_line.find_first_of("{}[]=") != first_line.npos) return {};
  for (const char* start : {"---", "- ", "apiVersion:", "kind:", "annotations:", "events:"})
    if (first_line.starts_with(start)) return Unsupported("YAML");
  if (first_line.find_first_of(",;\t") != first_line.npos) return Unsupported("CSV");
  return {};
}

}  // namespace rempart::access_log
