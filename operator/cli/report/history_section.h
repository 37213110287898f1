// The report's views of the history: a timeline of the promises, and a table of what happened. Pure; the page's thread.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "operator/checks/history/timeline.h"
#include "operator/cli/report/report.h"

namespace rempart::cli {

// Draws the three promises, and each other check that was violated.
void WriteTimeline(const history::Timeline& timeline, const ReportHistory& history, ReportPage& page);
void WriteEvents(const history::Timeline& timeline, const std::string& id, ReportPage& page);
nlohmann::ordered_json TimelineJson(const history::Timeline& timeline, api::Language language);
std::string StateText(history::State state, const ReportPage& page);

}  // namespace rempart::cli
