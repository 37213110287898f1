#include "operator/api/heartbeat.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "src/base/printable.h"

namespace rempart::api {
namespace {

constexpr const char* kHeartbeatRegion = "rempart.dev/region";
constexpr const char* kHeartbeatProblem = "rempart.dev/problem";
constexpr const char* kHeartbeatWarning = "rempart.dev/warning";
constexpr const char* kHeartbeatCertificateExpires = "rempart.dev/certificate-expires";
constexpr const char* kHeartbeatCertificateWarning = "rempart.dev/certificate-warning";
constexpr const char* kHeartbeatRootCountries = "rempart.dev/root-countries";
constexpr std::size_t kMaxHeartbeatName = 253, kMaxHeartbeatProblem = 512;
constexpr std::int64_t kMaxHeartbeatSeconds = 600;

}  // namespace

Result<Heartbeat> DecodeHeartbeat(kube::View lease) {
  auto meta = kube::DecodeMeta(lease);
  if (!meta) return Fail(std::move(meta).error());
  const kube::View annotations = lease["metadata"]["annotations"], spec = lease["spec"];
  Heartbeat read;
  read.meta = *std::move(meta);
  read.component = Printable(lease["metadata"]["labels"][kHeartbeatLabel].Str(), kMaxHeartbeatName);
  if (read.component.empty() || !read.meta.key.name.starts_with("rempart-" + read.component))
    return Fail(Error::Invalid("metadata.name: must be rempart- and the value of the label rempart.dev/heartbeat"));
  read.region = Printable(annotations[kHeartbeatRegion].Str(), kMaxHeartbeatName);
  read.problem = Printable(annotations[kHeartbeatProblem].Str(), kMaxHeartbeatProblem);
  read.warning = Printable(annotations[kHeartbeatWarning].Str(), kMaxHeartbeatProblem);

  read.root_countries = Printable(annotations[kHeartbeatRootCountries].Str(), kMaxHeartbeatName);
  auto renewed = ParseTime(spec["renewTime"].Str());
  if (!renewed) return Fail(std::move(renewed).error().While("spec.renewTime"));
  const std::int64_t duration = spec["leaseDurationSeconds"].Int();
  if (duration < 1) return Fail(Error::Invalid("spec.leaseDurationSeconds: must be at least 1"));
  read.renewed = *renewed;
  read.expires = *renewed + std::chrono::seconds(std::min(duration, kMaxHeartbeatSeconds));

  for (const auto& [name, member] : {std::pair(kHeartbeatCertificateExpires, &read.certificate_expires),
                                     std::pair(kHeartbeatCertificateWarning, &read.certificate_warning)}) {
    if (annotations[name].Str().empty()) continue;
    auto time = ParseTime(annotations[name].Str());
    if (!time) return Fail(std::move(time).error().While(std::string("annotation ") + name));
    *member = *time;
  }
  return read;
}

std::string EncodeHeartbeat(const Heartbeat& heartbeat, std::string_view holder) {
  const auto text = [](const std::optional<WallTime>& time) { return time ? FormatTime(*time) : std::string(); };
  Json lease = {{"apiVersion", kHeartbeats.ApiVersion()}, {"kind", kHeartbeats.kind}};
  lease["metadata"] = {{"namespace", heartbeat.meta.key.ns}, {"name", heartbeat.meta.key.name}};
  lease["metadata"]["labels"][std::string(kHeartbeatLabel)] = heartbeat.component;
  // Empty values are sent too. An apply cannot remove an annotation that a restore tool owns.
  lease["metadata"]["annotations"] = {{kHeartbeatRegion, heartbeat.region},
                                      {kHeartbeatRootCountries, heartbeat.root_countries},
                                      {kHeartbeatProblem, Printable(heartbeat.problem, kMaxHeartbeatProblem)},
                                      {kHeartbeatWarning, Printable(heartbeat.warning, kMaxHeartbeatProblem)},
                                      {kHeartbeatCertificateExpires, text(heartbeat.certificate_expires)},
                                      {kHeartbeatCertificateWarning, text(heartbeat.certificate_warning)}};
  lease["spec"] = {{"holderIdentity", holder},
                   {"renewTime", FormatMicroTime(heartbeat.renewed)},
                   {"leaseDurationSeconds", (heartbeat.expires - heartbeat.renewed) / std::chrono::seconds(1)}};
  return lease.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace rempart::api
