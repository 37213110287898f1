// The anchor is one record's number and hash, kept outside the ledger's folder. Somebody who has only the files cannot
// change it, so the service never continues, and so never signs, a past that was rewritten while it was stopped.
#pragma once

#include <cstdint>
#include <optional>

#include "operator/keys/ledger/ledger.h"
#include "operator/keys/ledger/ledger_folder.h"
#include "src/base/result.h"

namespace rempart::keys {

struct Anchor {
  LedgerHead head;      // number 0 and 64 zeros before the first record
  bool closed = false;  // the service stopped cleanly, and wrote nothing after `head`
  WallTime saved{};     // never before that of an earlier anchor; the epoch if an earlier release saved it
};

// Shared by the ledger and whoever opens it. One thread at a time.
class AnchorStore {
 public:
  virtual ~AnchorStore() = default;
  virtual Result<std::optional<Anchor>> Load() = 0;  // nothing if none was ever saved
  // Durable when it returns. After an error or a crash, Load gives this anchor or the one before.
  virtual Status Save(const Anchor& anchor) = 0;
};

struct LedgerTrace {
  std::uint64_t unsigned_records = 0;  // after the last checkpoint
  bool anchor_is_outdated = false;     // the records do not lead from it, because its store was restored
};

// Checks that the folder's records lead without a gap from the anchor to `end`, the last whole record. Without an
// anchor, as after an upgrade, the last checkpoint takes its place. So does a checkpoint that was signed after the
// anchor was saved: each checkpoint is anchored, so the anchor's store has gone back in time. `verify` is
// LedgerOptions::verify. Changes nothing. Errors: kInvalid with the reason kLedgerRefused; those of the folder.
Result<LedgerTrace> TraceLedger(LedgerFolder& folder, const LedgerHead& end, const std::optional<Anchor>& anchor,
                                const CheckpointVerifier& verify);

}  // namespace rempart::keys
