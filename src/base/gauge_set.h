// The series of one gauge whose labels come and go, such as one for each object. Its creator owns it; thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "src/base/metrics.h"

namespace rempart {

class GaugeSet {
 public:
  using Series = std::vector<std::pair<MetricLabels, double>>;

  // `metrics` outlives it.
  GaugeSet(Metrics& metrics, std::string name, std::string help)
      : metrics_(metrics), name_(std::move(name)), help_(std::move(help)) {}

  // Sets these series, and removes the others that were set for the group.
  void Replace(const std::string& group, Series series);

 private:
  Metrics& metrics_;
  const std::string name_, help_;
  std::mutex mutex_;
  std::map<std::string, Series> groups_;  // guarded by mutex_
};

}  // namespace rempart
