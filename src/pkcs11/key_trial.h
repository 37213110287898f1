// Uses a key in every way that the service does, and checks the results. For CheckToken; one thread at a time.
#pragma once

#include <string>

#include "src/base/result.h"
#include "src/pkcs11/token.h"

namespace rempart::pkcs11 {

// `proof` is "" at the first call, which sets it. Later calls fail unless the label still has the same key.
Status TryOutKey(Token& token, const std::string& label, KeyType type, std::string& proof);

}  // namespace rempart::pkcs11
