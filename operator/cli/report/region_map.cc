#include "operator/cli/report/region_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxZoneColumns = 5, kMaxTenantRows = 12;
constexpr std::size_t kMaxNamedNodes = 6;    // in each column; with more, a node is a square
constexpr std::size_t kMaxNodeMarks = 1000;  // in all columns

struct NodeMark {
  std::string name;
  std::int64_t pods = 0;  // of the region's tenants
};
struct MapColumn {
  std::string title;
  std::vector<NodeMark> nodes;
  bool outside = false;
};
struct MapRow {
  std::string title;
  std::vector<std::int64_t> pods;  // by column
  bool is_sum = false;             // of several tenants: beside its bars, all others would vanish
};
struct RegionMap {
  std::vector<MapColumn> columns;  // the last one is outside
  std::map<std::string, std::size_t> column_of_zone;
  std::vector<MapRow> rows;
};

NodeMark MarkOf(const checks::RegionView& region, const std::string& node) {
  const auto pods = region.pods_by_node.find(node);
  return {node, pods == region.pods_by_node.end() ? 0 : pods->second};
}

void AddZones(const checks::RegionView& region, const ReportPage& page, RegionMap& map) {
  for (const checks::NodeFacts* node : region.nodes) map.column_of_zone.emplace(node->zone, 0);
  for (auto& [zone, column] : map.column_of_zone) {
    if (map.columns.size() < kMaxZoneColumns) {
      map.columns.push_back({.title = zone.empty() ? page.Say("No zone", "Sans zone") : zone});
    } else {
      map.columns.back().title =
          page.Say("{} other zones", "{} autres zones", map.column_of_zone.size() - kMaxZoneColumns + 1);
    }
    column = map.columns.size() - 1;
  }
  for (const checks::NodeFacts* node : region.nodes)
    map.columns[map.column_of_zone.at(node->zone)].nodes.push_back(MarkOf(region, node->name));
}

void AddOutside(const checks::RegionView& region, const ReportPage& page, RegionMap& map) {
  MapColumn& column = map.columns.emplace_back();
  column.title = page.Say("Outside the region", "Hors de la région");
  column.outside = true;
  for (const checks::NodeFacts& node : region.facts->nodes)
    if (node.region != region.status.name) column.nodes.push_back(MarkOf(region, node.name));
  std::ranges::stable_partition(column.nodes, [](const NodeMark& node) { return node.pods > 0; });
}

void AddTenants(const checks::RegionView& region, const ReportPage& page, RegionMap& map) {
  std::vector<const checks::TenantPods*> tenants;
  tenants.reserve(region.tenants.size());
  for (const checks::TenantPods& tenant : region.tenants) tenants.push_back(&tenant);
  std::ranges::stable_sort(tenants, std::greater<>(),
                           [](const checks::TenantPods* one) { return std::pair(one->pods_outside, one->pods); });
  for (const checks::TenantPods* tenant : tenants) {
    if (map.rows.size() < kMaxTenantRows) {
      map.rows.push_back({tenant->ns, std::vector<std::int64_t>(map.columns.size())});
    } else {
      map.rows.back().is_sum = true;
      map.rows.back().title = page.Say("{} other tenants", "{} autres locataires", tenants.size() - kMaxTenantRows + 1);
    }
    for (const auto& [zone, pods] : tenant->by_zone) map.rows.back().pods[map.column_of_zone.at(zone)] += pods;
    map.rows.back().pods.back() += tenant->pods_outside;
  }
}

void WriteColumnHead(const MapColumn& column, bool named, std::size_t max_marks, ReportPage& page) {
  const auto cell = page.Open("th", {{"scope", "col"}, {"class", column.outside ? "outside" : ""}});
  page.Append(column.title);
  const std::size_t count = column.nodes.size();
  page.Element("span", count == 1 ? page.Say("1 node", "1 nœud") : page.Say("{} nodes", "{} nœuds", count),
               {{"class", "note"}});
  const auto marks = page.Open("div", {{"class", "nodes"}});
  for (const NodeMark& node : column.nodes | std::views::take(max_marks)) {
    const char* with_pods = column.outside ? "node wrong" : "node used";
    page.Element("span", named ? node.name : "",
                 {{"class", node.pods == 0 ? "node" : with_pods},
                  {"title", page.Say("{}; pods: {}", "{} ; pods : {}", node.name, node.pods)}});
  }
  if (count > max_marks) page.Element("span", fmt::format("+{}", count - max_marks), {{"class", "note"}});
}

void WriteMapRow(const MapRow& row, std::int64_t full_bar, ReportPage& page) {
  const auto line = page.Open("tr");
  page.Element("th", row.title, {{"scope", "row"}});
  for (std::size_t i = 0; i < row.pods.size(); ++i) {
    const auto cell = page.Open("td");
    const bool outside = i + 1 == row.pods.size();
    if (row.pods[i] == 0 || (row.is_sum && !outside)) {
      page.Element("span", fmt::format("{}", row.pods[i]), {{"class", row.pods[i] == 0 ? "count note" : "count"}});
      continue;
    }
    page.Element("span", fmt::format("{}{}", outside ? "✘ " : "", row.pods[i]),
                 {{"class", outside ? "bar bad" : "bar"},
                  {"style", fmt::format("width:{}%", std::min<std::int64_t>(100, row.pods[i] * 100 / full_bar))}});
  }
}

void WriteMapTable(const RegionMap& map, ReportPage& page) {
  const auto scroll = page.Open("div", {{"class", "scroll"}});
  const auto table = page.Open("table", {{"class", "map"}});
  {
    const bool named =
        std::ranges::all_of(map.columns, [](const MapColumn& one) { return one.nodes.size() <= kMaxNamedNodes; });
    const auto head = page.Open("thead");
    const auto line = page.Open("tr");
    page.Element("th", page.Say("Pods by tenant", "Pods par locataire"), {{"scope", "col"}});
    for (const MapColumn& column : map.columns)
      WriteColumnHead(column, named, kMaxNodeMarks / map.columns.size(), page);
  }
  std::int64_t full_bar = 1;
  for (const MapRow& row : map.rows)
    if (!row.is_sum) full_bar = std::max(full_bar, std::ranges::max(row.pods));
  const auto body = page.Open("tbody");
  for (const MapRow& row : map.rows) WriteMapRow(row, full_bar, page);
}

void WriteLegend(ReportPage& page) {
  const auto legend = page.Open("p", {{"class", "note legend"}});
  const auto entry = [&](const char* style, const std::string& meaning) {
    page.Element("span", "", {{"class", style}});
    page.Append(meaning);
  };
  page.Append(page.Say("Nodes:", "Nœuds :"));
  entry("node used", page.Say("runs tenants' pods", "exécute des pods de locataires"));
  entry("node", page.Say("runs none", "n'en exécute aucun"));
  entry("node other", page.Say("outside", "hors de la région"));
  entry("node wrong", page.Say("outside, and runs tenants' pods", "hors de la région, et en exécute"));
}

}  // namespace

void WriteRegionMap(const checks::RegionView& region, ReportPage& page) {
  page.Section(page.Say("Zones, nodes and tenants", "Zones, nœuds et locataires"));
  if (!region.KnowsPlacement())
    return page.Text(page.Say("No diagram: nodes, namespaces or pods could not be listed.",
                              "Pas de schéma : les nœuds, les espaces de noms ou les pods n'ont pas pu être listés."));
  RegionMap map;
  AddZones(region, page, map);
  AddOutside(region, page, map);
  AddTenants(region, page, map);
  WriteMapTable(map, page);
  WriteLegend(page);
  if (region.pods_on_unknown_nodes > 0)
    page.Text(page.Say("Pods that are not drawn, because their node was not found: {}.",
                       "Pods non dessinés, car leur nœud est introuvable : {}.", region.pods_on_unknown_nodes));
}

}  // namespace rempart::cli
