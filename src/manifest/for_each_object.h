// For commands that need all of a file or nothing: the first thing that cannot be read ends the reading. Any thread.
#pragma once

#include <functional>
#include <string>

#include "src/base/result.h"
#include "src/manifest/manifests.h"

namespace rempart::manifest {

// Calls `visit` with each object of `content`, in order. Errors: those of `visit`; kInvalid, "FILE:LINE: problem".
Status ForEachObject(std::string content, const std::string& file, const std::function<Status(Manifest&)>& visit);

}  // namespace rempart::manifest
