// The followers of one wave, in the groups that get a release, fail and roll back together. Pure; any thread. The
// followers must outlive these objects.
#pragma once

#include <algorithm>
#include <vector>

#include "operator/airlock/rollout/waves.h"

namespace rempart::airlock {

using FollowerList = std::vector<const Follower*>;

// The workloads of one namespace that read its ConfigMap, which holds one release; or any other workload alone.
struct FollowerGroup {
  FollowerList members;  // never empty

  const Follower& first() const { return *members.front(); }
  bool ReadsConfigMap() const { return first().ReadsConfigMap(); }
  template <class Predicate>
  bool Any(Predicate matches) const {
    return std::ranges::any_of(members, [&](const Follower* one) { return matches(*one); });
  }
};

struct WaveMembers {
  explicit WaveMembers(FollowerList all);

  FollowerList followers;
  std::vector<FollowerGroup> groups;
};

}  // namespace rempart::airlock
