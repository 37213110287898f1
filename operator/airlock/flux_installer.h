// Turns a HelmRelease's status into the installation of the release that its namespace was assigned. Owned by
// Followers; not thread-safe. Its memory is lost with the process: the HelmRelease's own times then decide.
#pragma once

#include <optional>
#include <string>

#include "operator/airlock/release/stores.h"
#include "operator/airlock/rollout/waves.h"
#include "operator/api/flux_release.h"

namespace rempart::airlock {

// Whether the HelmRelease's last attempt had the release's chart. False for a release without one. Pure.
bool HasAttemptedChart(const api::FluxRelease& flux, const api::Release& release);
// Whether its spec.values names each image of the release. Pure.
bool HasAllImages(const api::FluxRelease& flux, const api::Release& release);

class FluxInstaller {
 public:
  struct Observation {
    const api::FluxRelease& flux;
    const api::Release& given;
    const api::Airlock& airlock;
    const Stores& stores;
    Duration fail_after;
    WallTime now;
  };

  // Call it in each plan.
  Installation Observe(const Observation& observed);

 private:
  void TrackAssignment(const Observation& observed);
  std::optional<InstallFailure> FindFailure(const Observation& observed, bool is_attempt) const;

  std::string release_;
  std::optional<WallTime> assigned_;  // when the namespace got it, if this process saw that
  WallTime last_observed_{};
  bool is_blocked_ = false, was_blocked_ = false;  // at the last observation; when the namespace got the release
  std::optional<WallTime> installed_;
};

}  // namespace rempart::airlock
