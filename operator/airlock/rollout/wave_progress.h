// How far one release has come in one wave. A part of PlanChannel. Pure; any thread.
//
// A wave is updated until each workload was ready with the release once, has failed, or made no progress for failAfter.
// Then it soaks, and never returns to updating. The soak counts while a pod runs the release and the metric checks
// pass. The wave ends once each changed image that it uses has run.
//
// A workload fails only by pods that have the release's images and stay unready or keep failing, although it was ready
// before and nobody changed it, or by a failed Helm upgrade. The wave breaks when workloads fail in more namespaces
// than its budget allows.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "operator/airlock/rollout/deadlines.h"
#include "operator/airlock/rollout/waves.h"
#include "operator/airlock/rollout/workload_failure.h"

namespace rempart::airlock {

using FollowerList = std::vector<const Follower*>;

struct WaveInput {
  const WaveRule& rule;
  const Candidate& release;
  const FollowerList& followers;  // of this wave
  bool its_turn = false;          // the waves before it are done
  bool held = false;              // it may neither start nor end
  api::Language language = api::Language::kEnglish;
  std::string_view replaces{};                  // the newest release that has rolled out; "" for none
  std::span<const std::string> unrun_images{};  // the release's changed images that no workload of any wave has run
};

struct WaveResult {
  WaveProgress progress;
  std::string message;               // what it waits for, why it broke, or why it holds later waves although it is done
  std::vector<std::string> queries;  // the metric checks to query now
};

WaveResult AdvanceWave(const WaveInput& input, WaveProgress before, Deadlines& deadlines);

bool WindowIsOpen(const WaveRule& rule, const Candidate& release);
// Whether the workload entered the wave after it began. It then gets the release, but the wave does not wait for it.
bool JoinedLate(const Follower& follower, std::optional<WallTime> began);
// Pods of the release are unready, and no other cause is known.
bool IsSuspect(const Follower& follower, const WaveProgress& wave);
bool HasFailed(const Follower& follower, const WaveProgress& wave);
// In how many namespaces of the wave a release, or its rollback, may fail.
std::size_t FailureBudget(const WaveRule& rule, const WaveProgress& wave, const FollowerList& followers);
// Whether the workload has made no progress with its assigned release for failAfter.
bool IsOverdue(const Follower& follower, const WaveRule& rule, Deadlines& deadlines);
// Why it is not ready with `release`, for the status.
std::string ReasonOf(const Follower& follower, const std::string& release);
// "acme/web (Unschedulable), …"; "" for none.
std::string ListWorkloads(const std::vector<WaveProgress>& waves, Standing standing);
// Cuts the lists of workloads to what a status can hold. Failures stay: they are state.
void BoundLists(std::vector<WaveProgress>& waves);

}  // namespace rempart::airlock
