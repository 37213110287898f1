#include "src/oci/error_response.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"

namespace rempart::oci {
namespace {

constexpr std::size_t kMaxErrorBody = 64 * 1024;
constexpr std::size_t kMaxExplanation = 500;
constexpr std::size_t kMaxErrorCode = 64;

void AppendPart(std::string& text, std::string_view separator, const std::string& part) {
  if (!text.empty() && !part.empty()) text += separator;
  text += part;
}

// The specification's members, then those of token services and OAuth 2.
std::string ExplainEntry(const Json& entry) {
  std::string text;
  for (const char* member : {"code", "message", "detail", "details", "error", "error_description"})
    AppendPart(text, ": ", MemberText(entry, member));
  return text;
}

Error ErrorOfStatus(int status) {
  if (status == 404) return Error::NotFound("not found in the registry (HTTP 404)");
  if (status == 401 || status == 403) return Error::Denied(fmt::format("the registry denied access ({})", status));
  return Error::Transient(fmt::format("the registry returned HTTP {}", status));
}

}  // namespace

Error ErrorOfResponse(const http::Response& response) {
  Error error = ErrorOfStatus(response.status);
  error.http_status = response.status;
  std::string text;
  if (const auto json = ParseJson(response.body, {.max_bytes = kMaxErrorBody})) {
    text = ExplainEntry(*json);
    if (const Json& errors = ValueAt(*json, {"errors"}); errors.is_array() && !errors.empty()) {
      error.reason = Printable(MemberText(errors.front(), "code"), kMaxErrorCode);
      for (const Json& entry : errors) AppendPart(text, "; ", ExplainEntry(entry));
    }
  } else if (!response.body.contains("</")) {  // HTML is noise, and an object store's XML can quote a signed URL
    text = response.body.substr(0, kMaxErrorBody);
  }
  AppendPart(error.message, ": ", Printable(text, kMaxExplanation));
  return error;
}

}  // namespace rempart::oci
