#include "operator/main/plugin/registry_access.h"

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/main/registry/docker_config.h"
#include "src/base/json.h"
#include "src/base/json_members.h"
#include "src/daemon/version.h"
#include "src/oci/docker_hub.h"
#include "src/oci/registry.h"

namespace rempart {
namespace {

constexpr std::size_t kMaxConfig = 4 * 1024 * 1024;

// Picks an index's image for the most common architecture; the others are built alike.
std::string ImageOfIndex(const Json& index) {
  std::string first;
  if (!index.contains("manifests") || !index["manifests"].is_array()) return first;
  for (const Json& one : index["manifests"]) {
    const std::string digest = PointerText(one, "/digest"), system = PointerText(one, "/platform/os");
    if (digest.empty() || (!system.empty() && system != "linux")) continue;
    if (PointerText(one, "/platform/architecture") == "amd64") return digest;
    if (first.empty()) first = digest;
  }
  return first;
}

// The user stays unknown if the configuration does not give it. The digest is still useful.
void AddUser(oci::Registry& registry, const std::string& repository, const std::string& manifest,
             cli::KnownImage& known) {
  auto json = ParseJson(manifest);
  if (json && json->is_object() && json->contains("manifests")) {
    const auto image = registry.GetManifest(repository, ImageOfIndex(*json), {});
    if (!image) return;
    json = ParseJson(image->bytes);
  }
  const std::string config = json ? PointerText(*json, "/config/digest") : "";
  if (config.empty()) return;
  const auto blob = registry.GetBlob(repository, config, kMaxConfig, {});
  const auto read = blob ? ParseJson(*blob) : Fail(Error(blob.error()));
  if (!read || !read->is_object() || !read->contains("config")) return;
  known.user = PointerText(*read, "/config/User");
  known.has_user = true;
}

}  // namespace

Result<cli::KnownImage> DescribeImage(oci::Registry& registry, const std::string& repository,
                                      const std::string& reference) {
  const auto manifest = registry.GetManifest(repository, reference, {});
  if (!manifest) return Fail(Error(manifest.error()));
  cli::KnownImage known{manifest->digest};
  AddUser(registry, repository, manifest->bytes, known);
  return known;
}

cli::AskRegistry RegistriesOfUser(Clock& clock) {
  const auto open = std::make_shared<std::map<std::string, std::unique_ptr<oci::Registry>>>();
  return [&clock, open](const std::string& host, const std::string& repository,
                        const std::string& reference) -> Result<cli::KnownImage> {
    std::unique_ptr<oci::Registry>& registry = (*open)[host];
    if (!registry) {
      auto made = oci::MakeRegistry({.host = oci::ApiHostOf(host),
                                     .ca_pem = "",
                                     .logins = DockerLogins(DockerConfigFile(), host),
                                     .user_agent = UserAgent("kubectl-rempart"),
                                     .timeout = std::chrono::seconds(10)},
                                    clock, http::MakeClient);
      if (!made) return Fail(std::move(made.error()));
      registry = *std::move(made);
    }
    return DescribeImage(*registry, repository, reference);
  };
}

}  // namespace rempart
