// Sorts every file that `kubectl rempart ledger verify` is given: segments of the current ledgers, segments of former
// ledgers, and all others. Functions may be called from any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/keys/ledger/ledger_verify.h"
#include "src/base/result.h"
#include "src/crypto/public_key.h"

namespace rempart::cli {

struct FormerLedger {
  std::string folder;
  std::optional<int> replica;  // by the name of the folder above
  std::vector<keys::LedgerCopy> copies;
};

// A file or folder that is not read as part of a chain.
struct OtherFile {
  enum class State {
    kVerified,  // a key of --key, or it has only records that a segment has too
    kSkipped,   // nothing depends on it
    kUnknown,   // it may have records that are not verified
    kDiffers,   // it contradicts a segment
  };
  std::string path;
  std::optional<int> replica;  // by its folder
  State state = State::kSkipped;
  std::string what;  // follows the path
};

struct LedgerInventory {
  std::vector<keys::LedgerCopy> copies;  // each segment once
  std::vector<FormerLedger> former;
  std::vector<OtherFile> others;  // by path
};

// `given`: segments, plain or .zst; folders with segments; an export's folder; - for standard input. `public_keys` are
// those of --key. Errors: kInvalid, naming the path.
Result<LedgerInventory> ListLedgerInputs(const std::vector<std::string>& given, const keys::ReadSome& standard_input,
                                         const std::vector<crypto::PublicKey>& public_keys);

}  // namespace rempart::cli
