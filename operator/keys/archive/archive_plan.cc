#include "operator/keys/archive/archive_plan.h"

#include <algorithm>
#include <limits>

namespace rempart::keys {

bool IsLowOnSpace(VolumeSpace space) {
  constexpr std::uint64_t kMaxReserve = 512 * 1024 * 1024;
  return space.free < std::min(space.total / 20, kMaxReserve);
}

bool PrunesEarly(VolumeSpace space) { return space.free < space.total / 4; }

ArchivePlan PlanArchive(const ArchiveState& state, const ArchiveProgress& progress) {
  ArchivePlan plan;
  int fewest_failures = std::numeric_limits<int>::max();
  // The last segment is never closed.
  for (std::size_t i = 0; i + 1 < state.segments.size(); ++i) {
    const StoredSegment& segment = state.segments[i];
    const bool plain = !segment.name.ends_with(kArchiveSuffix);
    // At its start the ledger follows the chain from its anchor, through plain files.
    if (plain && state.anchored < state.segments[i + 1].first) break;

    const bool to_compress = plain && state.compress;
    if (to_compress) {
      // One file that cannot be compressed must not hold up the others.
      const auto failed = progress.compress_failures.find(segment.name);
      const int failures = failed == progress.compress_failures.end() ? 0 : failed->second;
      if (failures < fewest_failures) {
        fewest_failures = failures;
        plan.compress = segment.name;
      }
    }
    if (!state.has_bucket) continue;
    if (progress.archived.contains(segment.name)) {
      // Only the oldest, so that the local files have no gap and still verify.
      if (i == 0 && (state.now - segment.modified >= state.keep || PrunesEarly(state.space))) plan.prune = segment.name;
      continue;
    }
    ++plan.unarchived;
    plan.oldest_unarchived = std::min(plan.oldest_unarchived.value_or(segment.modified), segment.modified);
    // Compression needs free space. While it fails, plain files are uploaded, so that pruning frees some.
    if (plan.upload.empty() && (!to_compress || !progress.compress_failures.empty())) plan.upload = segment.name;
  }
  return plan;
}

}  // namespace rempart::keys
