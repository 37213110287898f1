// Whether copies of a ledger's segments are as they were written: by their chain, and by the last checkpoint that one
// of the keys signed. Knows files by their names only; nothing here needs a cluster or an HSM.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/keys/ledger/ledger_checkpoint.h"
#include "operator/keys/ledger/ledger_segment.h"
#include "src/base/result.h"
#include "src/crypto/public_key.h"

namespace rempart::keys {

// A file, in whatever order. `open` gives its bytes from the beginning, each time that it is called; it is called on
// several threads, for several files at the same time.
struct LedgerCopy {
  std::string name;
  std::function<Result<ReadSome>()> open;
  std::optional<int> replica;  // by its folder's name; counts only if no record of the file can be read
};

struct LedgerVerdict {
  struct Problem {
    std::string file;                    // "" where it is about no one file
    std::uint64_t line = 0, record = 0;  // 0 where it is about no one line or record
    std::string what;
  };
  enum class Answer { kProven, kNotProven, kUnknown };

  Answer answer = Answer::kUnknown;
  std::uint64_t first = 0, last = 0;             // records that are there; 0 where there are none
  std::optional<SignedCheckpoint> signed_up_to;  // proven up to there, from `first` on
  std::uint64_t not_signed = 0;                  // records behind, but for checkpoints
  std::uint64_t files = 0, bytes = 0;
  std::vector<Problem> problems;   // the first is that of the first bad record
  std::vector<std::string> notes;  // what is no problem, but should be known
};

// `kept`: what records are known to be from elsewhere, such as the process's log.
LedgerVerdict VerifyLedger(const std::vector<LedgerCopy>& copies, const std::vector<crypto::PublicKey>& keys,
                           const std::vector<LedgerHead>& kept);

struct RegionVerdict {
  LedgerVerdict::Answer answer = LedgerVerdict::Answer::kUnknown;  // the worst of all
  std::map<int, LedgerVerdict> ledgers;                            // by replica; never empty
  std::vector<int> missing;                                        // listed in a last checkpoint, and not given
};

// The same for the files of several replicas, each of which has its own ledger. With `only`, the other replicas are
// left out. `kept` must hold for each ledger that is verified.
RegionVerdict VerifyReplicas(const std::vector<LedgerCopy>& copies, const std::vector<crypto::PublicKey>& keys,
                             const std::vector<LedgerHead>& kept, std::optional<int> only);

}  // namespace rempart::keys
