// The ledger's public keys, on the volume: a ledger lives longer than an HSM, and what was signed before is verified
// with the key of that time.
#pragma once

#include <string>

#include "src/base/result.h"
#include "src/crypto/public_key.h"

namespace rempart::keys {

// Writes the key that signs now to ledger.pub.pem in `folder`, and each key, that one and the one which it was before,
// to a file of its own, ledger-ID.pub.pem, which is never written again. Gives the path of the key's own file. Errors:
// those of ReadFile and WriteFile.
Result<std::string> WriteLedgerKey(const std::string& folder, const crypto::PublicKey& key);

}  // namespace rempart::keys
