// A ledger key cannot leave its store, so a new store brings a new key. The former key then signs an endorsement of the
// new one. Checkpoints carry these, so a public key that an auditor saved keeps verifying. Any thread.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "src/base/json.h"
#include "src/crypto/public_key.h"

namespace rempart::keys {

// Returns a DSSE envelope. `sign` is as in LedgerOptions, with the key `signer`.
Result<Json> EndorseLedgerKey(const crypto::PublicKey& key, const crypto::PublicKey& signer,
                              const std::function<Result<std::string>(std::string_view)>& sign);

// Returns `trusted`, and the keys that they endorse, directly or not. Invalid entries of the list count for nothing.
std::vector<crypto::PublicKey> WithEndorsedKeys(std::span<const crypto::PublicKey> trusted, const Json& endorsements);

// The list in the state folder; empty if it cannot be read.
Json ReadEndorsements(const std::string& state_dir);
// Adds those that it lacks, as far as they fit into a checkpoint.
Status AddEndorsements(const std::string& state_dir, const Json& endorsements);

}  // namespace rempart::keys
