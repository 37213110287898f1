// The host names of Docker Hub. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

namespace rempart::oci {

inline constexpr std::string_view kDockerHub = "docker.io";  // in image references; it serves no registry API
inline constexpr std::string_view kDockerHubApiHost = "registry-1.docker.io";
// Docker stores the Hub's login under its first address.
inline constexpr char kDockerHubLoginServer[] = "https://index.docker.io/v1/";

constexpr bool IsDockerHub(std::string_view host) {
  return host == kDockerHub || host == kDockerHubApiHost || host == "index.docker.io";
}

// Returns the host to connect to for the registry that an image reference names.
inline std::string ApiHostOf(std::string_view host) {
  return std::string(host == kDockerHub ? kDockerHubApiHost : host);
}

}  // namespace rempart::oci
