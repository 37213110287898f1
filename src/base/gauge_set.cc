#include "src/base/gauge_set.h"

#include <algorithm>

namespace rempart {

void GaugeSet::Replace(const std::string& group, Series series) {
  const std::scoped_lock lock(mutex_);
  Series& known = groups_[group];
  for (const auto& [labels, value] : series) metrics_.GetGauge(name_, help_, labels).Set(value);
  for (const auto& [labels, value] : known)
    if (std::ranges::count(series, labels, &Series::value_type::first) == 0) metrics_.RemoveGauge(name_, labels);
  known = std::move(series);
  if (known.empty()) groups_.erase(group);
}

}  // namespace rempart
