#include "operator/keys/ledger/ledger_anchor.h"

#include <fmt/format.h>

#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "operator/keys/ledger/ledger_line.h"
#include "operator/keys/ledger/ledger_recovery.h"
#include "operator/keys/ledger/ledger_segment.h"

namespace rempart::keys {
namespace {

// The result of reading the segments, from the last one backwards.
struct Trace {
  bool reached = false;         // the anchor; without one, a checkpoint
  std::uint64_t first = 0;      // the earliest record from which the chain leads to the end
  std::string checkpoint;       // the last one's line
  std::uint64_t signed_to = 0;  // the record that it signs
  std::uint64_t not_signed = 0;
};

Result<Trace> TraceBack(LedgerFolder& folder, const std::optional<Anchor>& anchor) {
  const auto names = folder.List();
  if (!names) return Fail(names.error());
  const std::vector<SegmentFile> segments = SegmentsAmong(*names);
  SegmentWishes wishes;
  if (anchor) wishes.known[anchor->head.number] = anchor->head.hash;
  Trace trace;
  LedgerHash before{};  // the `prev` hash in record `trace.first`
  for (const SegmentFile& segment : segments | std::views::reverse) {
    const auto file = folder.Open(segment.name);
    if (!file) return Fail(file.error());
    const SegmentCheck check = CheckSegmentFile(**file, wishes);
    if (check.unreadable) return Fail(*check.unreadable);
    // FindLedgerEnd has accepted what follows the last segment's whole records as a torn write.
    const bool is_anchor = anchor && check.bad && check.bad->record == anchor->head.number && check.bad->record != 0;
    if (check.bad && (is_anchor || &segment != &segments.back()))
      return Fail(DamagedLedger(folder, segment.name, *check.bad));
    if (check.first == 0) continue;
    if (trace.first != 0 && (check.last + 1 != trace.first || check.hash != before)) break;
    trace.first = check.first;
    before = check.before;
    if (trace.checkpoint.empty()) {
      trace.not_signed += check.not_signed;
      trace.checkpoint = check.checkpoint;
      trace.signed_to = check.signed_to;
    }
    if (!anchor) {
      trace.reached = !trace.checkpoint.empty();
      if (trace.reached) break;
    } else if (check.first <= anchor->head.number + 1) {
      trace.reached = check.first <= anchor->head.number || View(before) == anchor->head.hash;
      break;
    }
  }
  return trace;
}

Result<std::uint64_t> FollowAnchor(LedgerFolder& folder, const LedgerHead& end, const std::optional<Anchor>& anchor,
                                   const CheckpointVerifier& verify) {
  const auto refuse = [&](const std::string& why) { return Fail(RefusedLedger(folder.path() + ": " + why)); };
  const std::uint64_t anchored = anchor ? anchor->head.number : 0;
  if (end.number < anchored) {
    return refuse(fmt::format("the ledger {}, but its anchor in the HSM names record {}",
                              end.number == 0 ? "is empty" : fmt::format("ends with record {}", end.number), anchored));
  }
  if (end.number == 0) return 0;
  const auto trace = TraceBack(folder, anchor);
  if (!trace) return Fail(trace.error());
  if (!trace->reached && !anchor) return refuse("the ledger has no checkpoint, and the HSM has no anchor for it");
  if (!trace->reached) {
    return refuse(fmt::format("the records from {} on do not follow from record {}, which the anchor in the HSM names",
                              trace->first, anchored));
  }
  // A version without anchors may have run meanwhile. Its signature shows that, and nobody else can create one.
  const bool signed_later = !trace->checkpoint.empty() && trace->signed_to > anchored;
  if (signed_later) {
    if (const auto ours = verify(trace->checkpoint); !ours)
      return refuse("the last checkpoint is not from this HSM's ledger key: it " + ours.error().message);
  } else if (anchor && anchor->closed && end.number > anchored) {
    return refuse(fmt::format("the service stopped after record {}, but the ledger continues to record {}", anchored,
                              end.number));
  }
  return trace->not_signed;
}

// An anchor without a time can only be told to be older if its segment is no longer a plain file.
bool IsOutdated(const Anchor& anchor, WallTime signed_at, LedgerFolder& folder) {
  if (anchor.saved != WallTime{}) return signed_at > anchor.saved;
  const auto segments = SegmentsAmong(folder.List().value_or(std::vector<std::string>()));
  return !segments.empty() && segments.front().first > anchor.head.number + 1;
}

}  // namespace

Result<LedgerTrace> TraceLedger(LedgerFolder& folder, const LedgerHead& end, const std::optional<Anchor>& anchor,
                                const CheckpointVerifier& verify) {
  const auto followed = FollowAnchor(folder, end, anchor, verify);
  if (followed) return LedgerTrace{*followed};
  if (!anchor || followed.error().reason != kLedgerRefused) return Fail(followed.error());
  const auto last = TraceBack(folder, std::nullopt);
  const auto signed_at = last && last->reached ? verify(last->checkpoint) : Fail(followed.error());
  if (!signed_at || !IsOutdated(*anchor, *signed_at, folder)) return Fail(followed.error());
  return LedgerTrace{last->not_signed, true};
}

}  // namespace rempart::keys
