#include "src/kube/discovery.h"

#include <fmt/format.h>

#include <utility>

#include "src/base/parse_number.h"
#include "src/kube/decode.h"

namespace rempart::kube {

Result<bool> IsServed(Api& api, const Resource& resource, std::stop_token stop) {
  const std::string version = resource.ApiVersion();
  const Api::Call call{.method = "GET",
                       .target = (resource.group.empty() ? "/api/" : "/apis/") + version,
                       .doing = "discover the resources of " + version};
  const auto reply = api.Do(call, std::move(stop));
  if (!reply && reply.error().kind == ErrorKind::kNotFound) return false;
  if (!reply) return Fail(Error(reply.error()));
  const auto list = ParseOnThread(reply->body);
  if (!list) return Fail(Error(list.error()).While(call.doing));
  if (!(*list)["resources"].IsArray()) return Fail(Error::Internal(call.doing + ": the response lists no resources"));
  bool served = false;
  (*list)["resources"].ForEachElement([&](View one) { served = served || one["name"].Str() == resource.plural; });
  return served;
}

Result<int> MinorVersion(Api& api, const std::stop_token& stop) {
  const auto reply = api.Do({.method = "GET", .target = "/version", .doing = "get the version"}, stop);
  const auto version = reply ? ParseOnThread(reply->body) : Fail(reply.error());
  if (!version) return Fail(version.error());
  // A server that emulates an older version has that version's features. Providers write "34+".
  const std::string_view minor = (*version)["emulationMinor"].Str((*version)["minor"].Str());
  const auto number = ParseNumber<int>(minor.substr(0, minor.find('+')));
  if (!number) return Fail(Error::Invalid("get the version: the answer has no minor version"));
  return *number;
}

Result<std::vector<std::string>> ListApiVersions(Api& api, const std::stop_token& stop) {
  constexpr std::size_t kMaxVersions = 1'000, kMaxKinds = 20'000;
  const auto reply = api.Do({.method = "GET", .target = "/apis", .doing = "discover the API groups"}, stop);
  const auto groups = reply ? ParseOnThread(reply->body) : Fail(reply.error());
  if (!groups) return Fail(groups.error());
  std::vector<std::string> versions{"v1"};
  (*groups)["groups"].ForEachElement([&](View group) {
    group["versions"].ForEachElement([&](View version) {
      if (versions.size() < kMaxVersions) versions.emplace_back(version["groupVersion"].Str());
    });
  });
  std::vector<std::string> all = versions;
  for (const std::string& version : versions) {
    const auto listed = api.Do({.method = "GET",
                                .target = (version == "v1" ? "/api/" : "/apis/") + version,
                                .doing = "discover the resources of " + version,
                                .obey_retry_after = false,
                                .timeout = std::chrono::seconds(5)},
                               stop);
    const auto list = listed ? ParseOnThread(listed->body) : Fail(listed.error());
    if (!list) continue;
    (*list)["resources"].ForEachElement([&](View one) {
      if (all.size() < kMaxKinds && !one["name"].Str().contains('/'))
        all.push_back(fmt::format("{}/{}", version, one["kind"].Str()));
    });
  }
  return all;
}

}  // namespace rempart::kube
