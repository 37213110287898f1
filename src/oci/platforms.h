// Checks which platforms of a multi-platform image are in a registry (OCI image specification 1.1, "Image Index").
#pragma once

#include <cstddef>
#include <stop_token>
#include <string>
#include <vector>

#include "src/base/result.h"
#include "src/oci/registry.h"

namespace rempart::oci {

inline constexpr std::size_t kMaxIndexEntries = 128;  // of an index and its nested ones together

struct Platforms {
  std::size_t present = 0;           // 1 for an image that is not an index
  std::vector<std::string> missing;  // "linux/arm/v7", or a digest if the index names no platform
};

// Reads every manifest that `manifest` lists, except attestations. Blocks. Errors: the registry's, but never kNotFound;
// kInvalid for too many entries.
Result<Platforms> CheckPlatforms(Registry& registry, const std::string& repository, const std::string& manifest,
                                 const std::stop_token& stop);

}  // namespace rempart::oci
