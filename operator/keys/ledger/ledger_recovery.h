// Where a ledger goes on after the process ended in whatever way.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "operator/keys/ledger/ledger_folder.h"
#include "operator/keys/ledger/ledger_line.h"
#include "operator/keys/ledger/ledger_segment.h"
#include "src/base/result.h"

namespace rempart::keys {

struct LedgerEnd {
  std::uint64_t number = 0;  // of the last whole record; 0 where there is none
  LedgerHash hash = NoHash();
  std::unique_ptr<LedgerFile> segment;  // that the next record belongs to; null where there is none yet
  std::uint64_t first = 1;              // its first record, also where it has none yet
  std::uint64_t size = 0;               // of its whole records
  std::string torn;                     // what stands behind them, which nobody was answered for
  bool is_signed = true;                // nothing but a checkpoint is behind the last one's record
};

// Reads the last segment whole, and of the one before its last record. Changes nothing. Errors: kInvalid where a record
// is damaged, naming file and line, with the reason kLedgerRefused; those of the folder.
Result<LedgerEnd> FindLedgerEnd(LedgerFolder& folder);

SegmentCheck CheckSegmentFile(LedgerFile& file, const SegmentWishes& wishes = {});

// Errors with the reason kLedgerRefused.
Error RefusedLedger(const std::string& why);
Error DamagedLedger(const LedgerFolder& folder, const std::string& name, const BadRecord& bad);

}  // namespace rempart::keys
