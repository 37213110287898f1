// `kubectl rempart report -n NAMESPACE`: a page that may be given to that namespace's tenant. It names and counts
// nothing of other tenants, so it has neither the checks' messages nor the region's lists of people. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "operator/checks/facts/facts.h"
#include "operator/cli/report/report.h"

namespace rempart::cli {

struct NamespaceLifetime {
  WallTime created{};
  WallTime end = WallTime::max();  // of a deleted namespace: when it was last governed
};
// If `facts` have no namespace, it is deleted: returns the last one of that name in the history, if there is one.
std::optional<NamespaceLifetime> LifetimeOf(const std::string& ns, const checks::Facts& facts,
                                            const history::Record& record);

// Returns the namespace's part of the history of each region that governed it, by region.
std::map<std::string, history::Timeline> TenantTimelines(const std::string& ns, const checks::Facts& facts,
                                                         const ReportHistory& history);

// `facts` are those of checks::FactReader::ReadNamespace.
std::string TenantReportHtml(const std::string& ns, const checks::Facts& facts, const ReportSettings& settings);

}  // namespace rempart::cli
