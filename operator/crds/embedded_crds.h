// The CRDs that this program was built with. Any thread.
#pragma once

#include <span>
#include <string_view>

#include "src/manifest/yaml.h"

namespace rempart::crds {

inline constexpr manifest::YamlLimits kCrdLimits{.max_nodes = 200'000, .max_depth = 100};

// The files of crds/, each as YAML.
std::span<const std::string_view> EmbeddedCrds();

}  // namespace rempart::crds
