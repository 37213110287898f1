#include "operator/perimeter/nodes/emergency_status.h"

#include <algorithm>

#include "operator/perimeter/qualification/lost_since.h"

namespace rempart::perimeter {

Hold HoldOf(const api::SovereignRegion& region, const std::vector<NodePtr>& nodes, WallTime now) {
  Hold hold;
  for (const NodePtr& node : nodes) {
    if (!node->keeps_labels || node->lost_region_label != region.meta.key.name) continue;
    const WallTime since = ParseLostSince(node->lost_since_label).value_or(WallTime());
    if (node->IsHeld()) {
      ++hold.nodes;
      hold.last_loss = std::max(hold.last_loss, since);
    } else if (node->loss_label.empty() && now < Plus(since, region.grace_period)) {
      hold.has_others = true;
    }
  }
  return hold;
}

api::Condition LossHeldCondition(const api::SovereignRegion& region, const Hold& hold) {
  const api::Language language = region.rules.language;
  if (hold.nodes == 0)
    return {kLossHeldCondition, "False", "NoneHeld",
            api::Say(language, "no node loss awaits confirmation", "aucune perte de nœuds n'attend de confirmation")};
  return {kLossHeldCondition, "True", "LossHeld",
          api::Say(language,
                   "a mass loss awaits confirmation, so no pod is evicted from {0} lost node{1}: fix the cause, or run "
                   "kubectl rempart confirm-loss {2}",
                   "une perte massive attend confirmation, donc aucun pod n'est évincé de {0} nœud{1} perdu{1} : "
                   "corrigez la cause, ou lancez kubectl rempart confirm-loss {2}",
                   hold.nodes, hold.nodes == 1 ? "" : "s", region.meta.key.name)};
}

api::Condition PausedCondition(const api::SovereignRegion& region, WallTime now) {
  const api::Language language = region.rules.language;
  if (!region.pause)
    return {kPausedCondition, "False", "PauseEnded",
            api::Say(language, "the region is no longer paused", "la région n'est plus en pause")};
  const std::string until = FormatTime(region.pause->until);
  if (now < region.pause->WarnAt())
    return {kPausedCondition, "True", "Paused",
            api::Say(language, "paused until {}: {}", "en pause jusqu'au {} : {}", until, region.pause->reason)};
  return {kPausedCondition, "True", "PauseEnding",
          api::Say(language, "denials and evictions resume at {}, unless you run kubectl rempart pause again: {}",
                   "les refus et les évictions reprennent le {}, sauf si vous relancez kubectl rempart pause : {}",
                   until, region.pause->reason)};
}

}  // namespace rempart::perimeter
