// Names of files, for code that takes them from a disk or from the network. Any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.h"

namespace rempart::keys {

// Sorted. Errors name the folder: kNotFound, kTransient.
Result<std::vector<std::string>> FolderEntries(const std::string& folder);

// Letters, digits and `-_.:`, and no dot in front: such a name cannot lead out of its folder.
bool IsPlainName(std::string_view name);

}  // namespace rempart::keys
