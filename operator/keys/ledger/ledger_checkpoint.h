// Writes and verifies checkpoints. A checkpoint is a record that holds a DSSE envelope with an in-toto statement
// (https://github.com/in-toto/attestation, spec/v1/statement.md) whose subject is a record. Since each record has the
// hash of the one before, one signature covers all records up to it. Functions may be called from any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "operator/keys/ledger/ledger.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/public_key.h"

namespace rempart::keys {

inline constexpr std::string_view kCheckpointPredicate = "https://rempart.dev/ledger-checkpoint/v1";

struct Checkpoint {
  LedgerHead head;            // the record that is signed
  WallTime time{};            // when it was signed, to the microsecond
  std::vector<int> replicas;  // all of the region, if there are several: each has a ledger
  std::string history{};      // see Ledger::SetHistoryHead; "" if it is not known
};

// The payload of the envelope.
std::string CheckpointStatement(const Checkpoint& checkpoint);
// Returns the bytes that the HSM signs: crypto::PreAuthEncoding of the statement.
std::string CheckpointToSign(std::string_view statement);
// The members of the record, after its event.
std::string CheckpointMembers(const LedgerHead& head, std::string statement, std::string signature,
                              const std::string& key_id);

struct SignedCheckpoint {
  Checkpoint checkpoint;
  std::string key_id;                         // of the key that signed
  std::vector<crypto::PublicKey> endorsed{};  // by the given keys, according to this record
};
// Verifies a checkpoint's line. Errors: kInvalid (malformed, or it signs another record than the line names), kDenied
// (neither one of the keys signed it, nor one that they endorse). Messages are written to follow "record 17 ".
Result<SignedCheckpoint> VerifyCheckpoint(std::string_view line, std::span<const crypto::PublicKey> keys);

}  // namespace rempart::keys
