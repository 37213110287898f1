// Which region lost the node, and since when: the record that PlanNode keeps on it. A part of PlanNode.
#pragma once

#include "operator/perimeter/nodes/node_round.h"

namespace rempart::perimeter {

// Returns the region whose labels the node carries but which no longer claims it. Returns null if there is none, it was
// deleted, or its label was set by hand.
const api::SovereignRegion* LosesIt(const Round& round);

// Whether somebody changed the region label to `named`: the country label still matches the claiming region instead.
bool IsEditedByHand(const Round& round, const api::SovereignRegion& named);

// Whether another region gets the node at once, because `lost` has no pods there, or never had the node.
bool PassesToClaimant(const Round& round, const api::SovereignRegion& lost);
// Updates the loss record in round.want, and sets round.loss for a new loss.
void SettleLoss(Round& round);

// Decides in round.want whether a lost node keeps the region's labels. Call it after SettleLoss.
void SettleKeptLabels(Round& round);

}  // namespace rempart::perimeter
