// `kubectl rempart report -n NAMESPACE`: a page that may be given to that namespace's tenant. It names and counts
// nothing of other tenants, so it has neither the checks' messages nor the region's lists of people. Pure; any thread.
#pragma once

#include <string>

#include "operator/checks/facts/facts.h"
#include "operator/cli/report/report.h"

namespace rempart::cli {

// `facts` are those of checks::FactReader::ReadNamespace.
std::string TenantReportHtml(const std::string& ns, const checks::Facts& facts, const ReportSettings& settings);

}  // namespace rempart::cli
