#include "src/oci/logins.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/crypto/base64.h"
#include "src/http/header_text.h"
#include "src/oci/docker_hub.h"

namespace rempart::oci {
namespace {

constexpr std::size_t kMaxLoginFile = 1024 * 1024;  // the limit of a Secret
constexpr std::size_t kMaxHostPattern = 260;

// The kubelet matches member names in any case, as Go's JSON decoder does.
const Json& MemberIgnoringCase(const Json& object, std::string_view name) {
  static const Json kAbsent;
  if (!object.is_object()) return kAbsent;
  for (auto member = object.begin(); member != object.end(); ++member)
    if (http::SameIgnoringCase(member.key(), name)) return *member;
  return kAbsent;
}

// The registries and repositories that an entry's key matches.
struct LoginScope {
  std::string host;    // with its port; may have wildcards
  std::string prefix;  // of repositories
};

LoginScope ParseScope(std::string_view key) {
  if (key.starts_with("https://") || key.starts_with("http://")) key.remove_prefix(key.find('/') + 2);
  const std::string_view host = key.substr(0, key.find('/'));
  key.remove_prefix(std::min(host.size() + 1, key.size()));
  if (key.starts_with("v1/") || key.starts_with("v2/")) key.remove_prefix(3);
  return {std::string(host), std::string(key)};
}

std::string_view PortSuffix(std::string_view host) { return host.substr(std::min(host.rfind(':'), host.size())); }

// A wildcard stays within one DNS label, and never matches a port.
bool MatchesHost(std::string pattern, std::string host) {
  if (pattern == host) return true;
  if (pattern.size() > kMaxHostPattern || pattern.contains('\0') || PortSuffix(pattern) != PortSuffix(host))
    return false;
  std::ranges::replace(pattern, '.', '/');
  std::ranges::replace(host, '.', '/');
  return fnmatch(pattern.c_str(), host.c_str(), FNM_PATHNAME) == 0;
}

// By key, in descending order: a longer path comes before its prefix, and a name before a wildcard.
using LoginEntries = std::multimap<std::string, const Json*, std::greater<>>;

// If the kubelet's rules match nothing, any entry of the same registry is used, as Docker does.
LoginEntries SelectEntries(const Json& entries, std::string_view host, std::string_view repository) {
  LoginEntries matching, same_registry;
  for (auto entry = entries.begin(); entry != entries.end(); ++entry) {
    const LoginScope scope = ParseScope(entry.key());
    if (repository.starts_with(scope.prefix) && MatchesHost(scope.host, std::string(host)))
      matching.emplace(scope.host + "/" + scope.prefix, &*entry);
    else if (scope.host == host || (IsDockerHub(scope.host) && IsDockerHub(host)))
      same_registry.emplace(entry.key(), &*entry);
  }
  return matching.empty() ? same_registry : matching;
}

// `auth` takes precedence, and may have line breaks and no padding. Nothing if it is malformed.
std::optional<Login> DecodeEntry(const Json& entry) {
  std::string auth = TextOrEmpty(MemberIgnoringCase(entry, "auth"));
  if (auth.empty())
    return Login{TextOrEmpty(MemberIgnoringCase(entry, "username")),
                 TextOrEmpty(MemberIgnoringCase(entry, "password"))};
  std::erase_if(auth, [](char c) { return c == '\r' || c == '\n'; });
  while (auth.size() % 4 != 0) auth += '=';
  const auto pair = crypto::DecodeBase64(auth);
  const auto colon = pair ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos) return std::nullopt;
  return Login{pair->substr(0, colon), pair->substr(colon + 1)};
}

}  // namespace

Result<std::vector<Login>> FindLogins(std::string_view config, std::string_view host, std::string_view repository) {
  const auto json = ParseJson(config, {.max_bytes = kMaxLoginFile});
  const Json* entries = json ? &MemberIgnoringCase(*json, "auths") : nullptr;
  if (entries != nullptr && entries->is_null()) entries = &*json;  // a .dockercfg
  if (entries == nullptr || !entries->is_object())
    return Fail(Error::Invalid(R"(not a file of registry logins: write {"auths": {"<host>": {"auth": …}}})"));
  std::vector<Login> logins;
  bool malformed = false;
  for (const auto& [key, entry] : SelectEntries(*entries, host, repository)) {
    auto login = DecodeEntry(*entry);
    malformed = malformed || !login;
    if (!login || *login == Login{} || std::ranges::contains(logins, *login)) continue;
    logins.push_back(*std::move(login));
    if (logins.size() == kMaxLogins) break;
  }
  if (malformed && logins.empty())
    return Fail(Error::Invalid(R"("auth" of this registry's entry is malformed: write USER:PASSWORD in base64)"));
  return logins;
}

Result<std::vector<Login>> LoadLogins(const std::string& path, std::string_view host, std::string_view repository) {
  std::error_code ignored;  // ReadFile reports it
  const bool folder = std::filesystem::is_directory(path, ignored);
  auto config = ReadFile(folder ? path + "/.dockerconfigjson" : path, kMaxLoginFile);
  const auto absent = [&] { return folder && !config && config.error().kind == ErrorKind::kNotFound; };
  if (absent()) config = ReadFile(path + "/.dockercfg", kMaxLoginFile);
  if (absent())
    return Fail(Error::NotFound(path + " has neither .dockerconfigjson nor .dockercfg: create the pull Secret"));
  if (!config) return Fail(std::move(config).error());
  auto logins = FindLogins(*config, host, repository);
  if (!logins) return Fail(std::move(logins).error().While(path));
  return logins;
}

}  // namespace rempart::oci
