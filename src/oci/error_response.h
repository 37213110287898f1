// Turns a registry's error response into an Error with the registry's own explanation (OCI distribution specification
// 1.1, "Error Codes"). Pure; any thread.
#pragma once

#include "src/base/result.h"
#include "src/http/client.h"

namespace rempart::oci {

// kNotFound for 404, kDenied for 401 and 403, otherwise kTransient. The message is one bounded line; `reason` is the
// registry's first error code, if it gives one.
Error ErrorOfResponse(const http::Response& response);

}  // namespace rempart::oci
