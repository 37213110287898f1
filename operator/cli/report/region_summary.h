// The report's views of a region's checks: its verdict, the three promises, the SecNumCloud clauses, and each check.
// A promise or a clause is the worst of its checks. Pure; the page's thread.
#pragma once

#include <string>

#include "operator/checks/checks.h"
#include "operator/cli/report/report_page.h"

namespace rempart::cli {

void WriteRegionVerdict(const checks::RegionView& region, const checks::Verdicts& verdicts, ReportPage& page);
void WritePromises(const checks::Verdicts& verdicts, ReportPage& page);
void WriteCaveats(const checks::Verdicts& verdicts, ReportPage& page);
// `id` is the heading's.
void WriteClauses(const checks::RegionView& region, const checks::Verdicts& verdicts, const std::string& id,
                  ReportPage& page);
void WriteChecks(const checks::Verdicts& verdicts, ReportPage& page);

}  // namespace rempart::cli
