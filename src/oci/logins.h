// Finds registry logins in a pull Secret or a Docker configuration, by the kubelet's rules
// (kubernetes.io/docs/concepts/containers/images, "Interpretation of config.json"). Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.h"

namespace rempart::oci {

struct Login {
  std::string user, password;
  bool operator==(const Login&) const = default;
};

inline constexpr std::size_t kMaxLogins = 8;  // tried for one repository

// The logins to try for `repository` at `host` ("registry.example:5000"), the most specific first. `config` is a
// .dockerconfigjson or a .dockercfg. Pure. Errors: kInvalid, which never quotes `config`.
Result<std::vector<Login>> FindLogins(std::string_view config, std::string_view host, std::string_view repository);

// FindLogins in a file, or in the folder where a pull Secret of either type is mounted. Errors: also ReadFile's.
Result<std::vector<Login>> LoadLogins(const std::string& path, std::string_view host, std::string_view repository);

}  // namespace rempart::oci
