#include "operator/airlock/release_metrics.h"

#include <memory>
#include <mutex>
#include <set>
#include <utility>

namespace rempart::airlock {

void ExposeReleaseMetrics(const Stores& stores, const Clock& clock, Metrics& metrics) {
  struct Exposed {
    std::mutex mutex;
    std::set<std::pair<std::string, MetricLabels>> series;  // guarded by mutex
  };
  metrics.OnCollect([&stores, &clock, &metrics, exposed = std::make_shared<Exposed>()] {
    const std::scoped_lock lock(exposed->mutex);
    const auto before = std::exchange(exposed->series, {});
    const auto age = [now = clock.Now()](WallTime since) { return std::chrono::duration<double>(now - since).count(); };
    for (const api::ReleasePtr& release : stores.releases.List()) {
      MetricLabels labels = {
          {"airlock", release->airlock}, {"channel", release->channel}, {"release", release->meta.key.name}};
      const auto set = [&](const std::string& name, const std::string& help, double value) {
        metrics.GetGauge(name, help, labels).Set(value);
        exposed->series.emplace(name, labels);
      };
      set("rempart_release_age_seconds", "Time since the Release was created.", age(release->meta.created));
      if (!release->rollback_problem.empty()) {
        labels["reason"] = release->rollback_problem;
        set("rempart_release_rollback_problem",
            "1 while the Release's rollback has broken a workload, or waits because it could delete data.", 1);
        labels.erase("reason");
      }
      labels["state"] = release->state.empty() ? "Pending" : release->state;
      set("rempart_release_state", "1 for the current state of the Release.", 1);
      set("rempart_release_state_age_seconds", "Time since the Release entered its state.", age(release->state_since));
    }
    for (const auto& series : before)
      if (!exposed->series.contains(series)) metrics.RemoveGauge(series.first, series.second);
  });
}

}  // namespace rempart::airlock
