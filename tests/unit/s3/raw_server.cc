// The scripted server of the HTTP client's tests, compiled into this program as well.
#include "tests/unit/http/raw_server.cc"  // NOLINT(bugprone-suspicious-include)
