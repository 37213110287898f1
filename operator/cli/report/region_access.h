// Who can reach a region's data: support access, and standing access through RBAC. Pure; the page's thread.
#pragma once

#include <string>
#include <vector>

#include "operator/checks/facts/region_view.h"
#include "operator/cli/report/report_page.h"

namespace rempart::cli {

// `id` is the first heading's.
void WriteAccess(const checks::RegionView& region, const std::string& id, WallTime now, ReportPage& page);
void WriteSupportRequests(std::vector<const checks::SupportAccessFacts*> requests, WallTime now, ReportPage& page);

}  // namespace rempart::cli
