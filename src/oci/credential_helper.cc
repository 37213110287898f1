#include "src/oci/credential_helper.h"

#include <nlohmann/json.hpp>

#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/oci/docker_hub.h"

namespace rempart::oci {

std::optional<CredentialHelper> FindCredentialHelper(std::string_view config, const std::string& host) {
  const auto json = ParseJson(config);
  if (!json) return std::nullopt;
  const std::string server = IsDockerHub(host) ? kDockerHubLoginServer : host;
  const Json& own = ValueAt(*json, {"credHelpers", server.c_str()});
  const std::string name = own.is_string() ? own.get<std::string>() : MemberText(*json, "credsStore");
  if (name.empty() || name.contains('/')) return std::nullopt;
  return CredentialHelper{"docker-credential-" + name, server};
}

Result<Login> ParseHelperLogin(std::string_view output) {
  const auto json = ParseJson(output);
  if (!json || MemberText(*json, "Secret").empty()) return Fail(Error::Invalid("it printed no Username and Secret"));
  if (MemberText(*json, "Username") == "<token>")
    return Fail(Error::Invalid("it has an identity token, which is not supported: log in with a user and a password"));
  return Login{MemberText(*json, "Username"), MemberText(*json, "Secret")};
}

}  // namespace rempart::oci
