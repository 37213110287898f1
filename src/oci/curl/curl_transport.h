// The transport for copying images: libcurl, which stays behind this header. It honours HTTPS_PROXY and NO_PROXY.
#pragma once

#include <string>

#include "src/oci/transport.h"

namespace rempart::oci {

// `ca_pem`: the only CAs that are trusted; empty for the system's. Connections are kept for later calls.
Transport MakeCurlTransport(std::string ca_pem);

}  // namespace rempart::oci
