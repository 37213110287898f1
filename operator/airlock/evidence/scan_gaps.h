// Finds what a scanner's report shows that it could not evaluate. Private to this folder. Pure; any thread.
#pragma once

#include "operator/airlock/evidence/document.h"
#include "src/kube/decode.h"

namespace rempart::evidence {

void FindTrivyGaps(kube::View report, Statement& statement);
// `packages`: the predicate's metadata.packages, a count by Syft's package type. Grype's own report has no such list.
void FindGrypeGaps(kube::View report, kube::View packages, Statement& statement);

}  // namespace rempart::evidence
