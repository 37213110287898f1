#include "operator/workload/full_zone.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

namespace rempart::workload {
namespace {

struct Lot {
  std::map<std::string_view, std::vector<PodPtr>> seated;  // by zone
  std::vector<PodPtr> waiting;
};

void Recount(Lot& lot, std::vector<PodPtr>& changed) {
  const auto has_its_zones = [&](const PodPtr& pod) {
    return std::cmp_greater_equal(lot.seated.size(), pod->min_zones);
  };
  const auto waits_in_vain = [&](const PodPtr& pod) { return pod->waits_for_spread && has_its_zones(pod); };
  const bool make_way = std::ranges::any_of(lot.waiting, waits_in_vain);
  for (auto& [zone, pods] : lot.seated) {
    std::ranges::sort(pods, {}, [](const PodPtr& pod) { return std::tie(pod->uncounted, pod->meta.key.name); });
    if (pods.front()->uncounted) changed.push_back(pods.front());
    // A zone that is two pods ahead of the full one would not take an uncounted pod either.
    for (const PodPtr& pod : std::span(pods).subspan(1))
      if (make_way && !pod->uncounted) changed.push_back(pod);
  }
  for (const PodPtr& pod : lot.waiting)
    if (pod->uncounted ? !has_its_zones(pod) : waits_in_vain(pod)) changed.push_back(pod);
}

}  // namespace

std::vector<PodPtr> PodsToRecount(std::span<const PodPlace> pods) {
  std::vector<PodPtr> changed;
  if (std::ranges::none_of(pods, [](const PodPlace& at) { return at.pod->uncounted || at.pod->waits_for_spread; }))
    return changed;
  std::map<std::size_t, Lot> lots;
  for (const PodPlace& place : pods) {
    const api::Pod& pod = *place.pod;
    if (pod.min_zones == 0 || pod.meta.deleting || pod.ended()) continue;
    if (pod.node.empty()) {
      lots[pod.lot].waiting.push_back(place.pod);
    } else if (place.on_qualified && !place.node_is_going) {
      // A zone that is being drained does not count, or its own pods would let their successors leave it.
      lots[pod.lot].seated[place.zone].push_back(place.pod);
    }
  }
  for (auto& [owner, lot] : lots) Recount(lot, changed);
  return changed;
}

}  // namespace rempart::workload
