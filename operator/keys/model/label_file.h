// Sets of HSM labels in the state folder, one label a line. They only grow. One writer at a time.
#pragma once

#include <set>
#include <string>

#include "src/base/result.h"

namespace rempart::keys {

// Versions that were destroyed according to a restored backup, or to certificates that an admin gave.
inline constexpr char kDestroyedKeysFile[] = "/destroyed-keys";
// Versions that a backup has.
inline constexpr char kBackedUpKeysFile[] = "/backed-up-keys";

// A missing file is empty. Errors: those of ReadFile.
Result<std::set<std::string>> ReadLabelFile(const std::string& path);
// The labels are on disk when this returns. Texts that are not labels of tenants' keys are left out.
Status AddToLabelFile(const std::string& path, const std::set<std::string>& labels);

}  // namespace rempart::keys
