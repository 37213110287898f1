#include "operator/airlock/rollout/wave_members.h"

#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

namespace rempart::airlock {

WaveMembers::WaveMembers(FollowerList all) : followers(std::move(all)) {
  std::map<std::string_view, std::size_t> by_namespace;
  for (const Follower* follower : followers) {
    const std::size_t index = follower->ReadsConfigMap()
                                  ? by_namespace.try_emplace(follower->key.ns, groups.size()).first->second
                                  : groups.size();
    if (index == groups.size()) groups.emplace_back();
    groups[index].members.push_back(follower);
  }
}

}  // namespace rempart::airlock
