// The review of a release's chart: what it changes since the running one, the most dangerous first. Pure; any thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "operator/cli/chart/chart_finding.h"
#include "operator/cli/chart/rendered_chart.h"
#include "operator/cli/manifests/check.h"

namespace rempart::cli {

struct ChartReview {
  struct Section {
    std::string title;
    ChartFindings findings;
  };
  std::vector<Section> sections;  // those with findings

  // Returns the names that an approver must accept, as they are printed.
  std::set<std::string> NamesToAccept() const;
  // Without `all`, it shortens the findings that only inform.
  std::string Describe(bool all) const;
};

// `before` is empty for a first chart. `repositories` are those of the release's images. `evaluate` may be empty.
Result<ChartReview> ReviewChart(const RenderedChart& before, const RenderedChart& after,
                                const std::vector<std::string>& repositories, const Judge& evaluate);

}  // namespace rempart::cli
