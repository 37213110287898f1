// The state of one follower between plans. It separates failures that a release caused from other failures. Owned by
// Followers; not thread-safe. It is lost with the process: deadlines then begin again.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "operator/airlock/rollout/waves.h"
#include "operator/api/observed.h"

namespace rempart::airlock {

struct FollowerPod {
  const api::Pod* pod;
  bool node_lost = false;
};

struct FollowerObservation {
  const api::Child* child;               // null for none
  std::span<const std::string> digests;  // of the release that it runs, as far as it uses them; sorted
  std::span<const FollowerPod> pods;
  Duration fail_after;
  WallTime now;
  std::span<const std::shared_ptr<const api::Pod>> ended{};  // since the last observation, the oldest first
  bool has_new_chart = false;  // it runs a chart that has not rolled out, or has rolled back to one
  bool installing = false;     // its installer has yet to install the release
  bool installed = false;      // Flux had installed it by the last observation, so a change is the tenant's
  bool job_succeeded = false;  // a CronJob's Job is complete with the release
};

class FollowerState {
 public:
  // `existed`: since before this process planned its airlock, so that its past is unknown.
  explicit FollowerState(bool existed = false) : existed_(existed) {}

  // Completes `follower`, whose `runs` and `given` are set, with its health.
  void Observe(const FollowerObservation& observed, Follower& follower);

 private:
  struct PodSummary;
  static PodSummary Summarize(const FollowerObservation& observed);
  static Obstacle FindObstacle(const api::Child& child, const PodSummary& pods, const Follower& follower);
  void TrackAssignment(const FollowerObservation& observed, const PodSummary& pods, Follower& follower);
  void TrackCause(const FollowerObservation& observed, const PodSummary& pods, Follower& follower);
  bool IsOfRelease(const api::Pod& pod, const FollowerObservation& observed) const;
  bool CountEndedPods(const FollowerObservation& observed);
  void TrackJobs(const FollowerObservation& observed, const PodSummary& pods, Follower& follower);
  void TrackFailure(const FollowerObservation& observed, const PodSummary& pods, Follower& follower);

  bool existed_, first_ = true;
  // At the last observation.
  bool has_template_ = false, ready_ = false, restarts_daily_ = false;
  std::size_t template_hash_ = 0;
  std::int32_t restarts_ = 0;
  WallTime ready_until_{};

  struct Assignment {
    std::string release;
    WallTime since{}, progressed{};
    bool was_ready = false, arrived = false;
    int pods_wanted = 0, pods_ready = 0;  // then, and the most since
  } given_;

  // Since its template has these images.
  struct Running {
    std::string release;
    WallTime since{}, unready_since{};
    std::int64_t generation = 0;  // when it was last ready
    bool changed = false;
    WallTime changed_until{};      // pods that a change made crash are ready for moments
    bool restarts_anyway = false;  // it did with the images before
    bool has_run = false;
    bool job_started = false, job_ran = false, job_is_ready = false;
    WallTime job_stopped{};  // when its last ready pod became unready
    bool is_update = false;  // the workload had other images before, as far as is known
    bool edited = false;     // its template has changed since
    int failed_pods = 0;
    WallTime last_failed_pod{};
    std::string failure;                           // of the last of them
    std::optional<WallTime> jobs_failing_since{};  // and none has succeeded
    int crashes = 0;
    WallTime first_crash{}, last_crash{};
    std::string suspect;  // uid of the pod that was unready last
    WallTime suspect_since{}, suspect_until{};
    Duration unready_before{0};
  } runs_;
};

}  // namespace rempart::airlock
