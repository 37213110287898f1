// Reads a segment as a stream, from its beginning to its end, and holds each record to the one before: by number, and
// by the SHA-256 of its bytes. What a signature says is no business of this: see ledger_checkpoint.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "operator/keys/ledger/ledger_line.h"
#include "src/base/result.h"

namespace rempart::keys {

// A checkpoint is about one of so many records before it, in its own segment.
inline constexpr std::size_t kCheckpointWindow = 16 * 1024;

// Reads at most `bytes`; 0 at the end.
using ReadSome = std::function<Result<std::size_t>(char* to, std::size_t bytes)>;

// Whole lines out of pieces. One thread.
class LineReader {
 public:
  explicit LineReader(ReadSome read);
  // The next line with its newline, valid until the next call; "" at the end. Without a newline: what is left at the
  // end, or the first kMaxLedgerLine bytes of a longer line. Errors: those of `read`.
  Result<std::string_view> Next();

 private:
  ReadSome read_;
  std::string buffer_;
  std::size_t begin_ = 0, end_ = 0;  // of what was read and not given yet
};

struct BadRecord {
  std::uint64_t line = 0;    // in its file, from 1
  std::uint64_t record = 0;  // by what should be there; 0 where that is not known
  std::string what;          // what was expected and what is there
};

struct SegmentCheck {
  std::uint64_t first = 0, last = 0;  // the records' numbers; 0 where there is none
  std::uint64_t lines = 0;
  std::optional<int> replica;         // whose the first record is
  std::uint64_t bytes = 0;            // of the records from first to last, which stand at the file's beginning
  LedgerHash before{};                // of the record before the first, as the first has it
  LedgerHash hash{};                  // of the last
  std::uint64_t torn = 0;             // bytes behind the last newline: a record that was not written to its end
  std::string checkpoint;             // the last checkpoint's line; what it is about is in the chain
  std::uint64_t checkpoint_line = 0;  // where it stands; 0 for none
  std::uint64_t signed_to = 0;        // the record that it is about
  std::uint64_t not_signed = 0;       // records behind that one, but for checkpoints
  std::optional<BadRecord> bad;       // the first; what follows was not read
  std::optional<Error> unreadable;    // reading failed there
};

struct SegmentWishes {
  std::map<std::uint64_t, std::string> known;  // hashes of records that are known from elsewhere
  // What is wrong with a checkpoint's line; "" for nothing.
  std::function<std::string(std::string_view line)> examine;
};
SegmentCheck CheckSegment(LineReader& lines, const SegmentWishes& wishes = {});

// Whether what stands behind a segment's last good record was never synced, so that nobody was answered for it. A
// process that is killed leaves a record without its end. A machine that loses its power may also leave zeros in the
// place of blocks that had not reached the disk, and behind them records of the same write, which all have one time.
bool WasNeverSynced(std::string_view rest);

}  // namespace rempart::keys
