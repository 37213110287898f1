// Replaces damaged or missing segments of a ledger (the audit log), in an image that has no shell. It deletes nothing:
// a replaced file stays as NAME.replaced-N. One thread at a time; the key service may run meanwhile.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "operator/keys/archive/archive_folder.h"
#include "operator/keys/ledger/ledger_segment.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys {

// For a closed segment whose files NAME and NAME.zst differ: sets one aside, if the next segment continues the other.
// False if it continues neither. Errors: those of the folder.
Result<bool> KeepContinuedForm(const ArchiveFolder& folder, const std::string& name, const std::stop_token& stop);

struct SegmentRestore {
  std::string state_dir;
  std::string name;    // ledger-N.jsonl, with .zst if the copy is compressed
  bool force = false;  // replace the last segment even if it has records that the copy lacks
};

// Stores `copy` as a plain segment, and returns the new names of the files that it replaces. The copy must be intact,
// and the next segment must continue it. Only while no process has the ledger open may it be the last segment; the
// anchor then decides at the service's next attempt. Errors: kInvalid, saying what to do; those of the folder.
Result<std::vector<std::string>> RestoreSegment(const SegmentRestore& restore, const ReadSome& copy, Clock& clock);

}  // namespace rempart::keys
