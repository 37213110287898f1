// Calls without TLS. They use src/http, because cpprestsdk buffers header lines and chunks of any size, and only TLS
// gives a place to count them. Private to this folder; any thread.
#pragma once

#include <stop_token>

#include "src/http/client.h"
#include "src/http/origin.h"
#include "src/rest/caller.h"

namespace rempart::rest {

// One exchange on a connection of its own. Blocks. Errors: as Caller's; none shows the request's target.
Result<Answer> SendPlainHttp(const http::Origin& origin, const http::Request& request, std::stop_token stop);

}  // namespace rempart::rest
