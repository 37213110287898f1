#include "operator/cli/report/report_json.h"

#include <map>
#include <nlohmann/json.hpp>

#include "operator/cli/report/history_section.h"
#include "operator/cli/report/tenant_report.h"
#include "operator/cli/status/status.h"

namespace rempart::cli {
namespace {

// Without the checks' messages, which can name other tenants.
nlohmann::ordered_json LastResultsJson(const history::Timeline& timeline) {
  auto results = nlohmann::ordered_json::array();
  for (const auto& [id, periods] : timeline.checks)
    if (!periods.empty())
      results.push_back(
          {{"check", id}, {"result", NameOf(periods.back().state)}, {"since", FormatTime(periods.back().start)}});
  return results;
}

}  // namespace

std::string ReportJson(const std::string& ns, const checks::Facts& facts, const ReportHistory& history,
                       const ReportSettings& settings) {
  using OrderedJson = nlohmann::ordered_json;
  std::map<std::string, OrderedJson> regions;
  if (ns.empty()) {
    for (const std::string& name : history.record.Regions(history.since))
      regions[name] = {{"name", name}, {"deleted", true}};
    for (const Json& object : facts.regions) {
      const checks::RegionView view = checks::ViewRegion(object, facts);
      regions[view.status.name] = {{"name", view.status.name},
                                   {"checks", ChecksJson(checks::Evaluate({view, settings.language, settings.now}))}};
    }
    for (auto& [name, region] : regions)
      region["history"] =
          TimelineJson(history::TimelineOf(history.record, {name, history.since, history.until}), settings.language);
  } else {
    for (const auto& [name, timeline] : TenantTimelines(ns, facts, history))
      regions[name] = {{"name", name},
                       {"checks", LastResultsJson(timeline)},
                       {"history", TimelineJson(timeline, settings.language)}};
  }
  OrderedJson report = {{"version", 1},
                        {"at", FormatTime(settings.now)},
                        {"namespace", ns},
                        {"historyProblems", history.record.problems},
                        {"regions", OrderedJson::array()}};
  for (auto& [name, region] : regions) report["regions"].push_back(std::move(region));
  return report.dump(2, ' ', false, OrderedJson::error_handler_t::replace) + "\n";
}

}  // namespace rempart::cli
