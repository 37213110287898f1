#include "operator/main/registry/registry_stores.h"

#include "operator/main/registry/docker_config.h"
#include "src/base/read_file.h"
#include "src/daemon/environment.h"
#include "src/daemon/version.h"
#include "src/oci/curl/curl_transport.h"
#include "src/oci/docker_hub.h"

namespace rempart {

Result<std::unique_ptr<oci::Store>> OpenStore(const api::RegistryAddress& address, const StoreSettings& settings,
                                              Clock& clock) {
  constexpr std::size_t kMaxStoredReferrers = 4'000;  // ten years of daily scans
  constexpr std::size_t kMaxCaFile = 4 * 1024 * 1024;
  auto logins = DockerLogins(DockerConfigFile(), address.host);
  if (!settings.login_file.empty())
    logins = [path = settings.login_file, host = address.host](const std::string& repository) {
      return oci::LoadLogins(path, host, repository);
    };
  // libcurl ignores this variable, which OpenSSL and Go's tools honour.
  const auto ca_file = address.ca.empty() ? FromEnvironment("SSL_CERT_FILE").value_or("") : "";
  const auto ca = ca_file.empty() ? address.ca : ReadFile(ca_file, kMaxCaFile);
  if (!ca) return Fail(Error(ca.error()).While("SSL_CERT_FILE"));
  return oci::MakeStore({.host = oci::ApiHostOf(address.host),
                         .ca_pem = address.ca,
                         .logins = logins,
                         .user_agent = UserAgent(settings.program),
                         .timeout = std::chrono::ceil<std::chrono::milliseconds>(settings.timeout),
                         .prefix = address.prefix,
                         .retries = settings.retries,
                         .max_referrers = kMaxStoredReferrers,
                         .cache_tags = true},
                        clock, oci::MakeCurlTransport(*ca));
}

}  // namespace rempart
