// What raw_server.cc needs.
#include "tests/unit/http/certificates.cc"  // NOLINT(bugprone-suspicious-include)
