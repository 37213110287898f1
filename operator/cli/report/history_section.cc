#include "operator/cli/report/history_section.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "operator/checks/context.h"

namespace rempart::cli {
namespace {

using history::Event;
using history::Period;

constexpr int kColumns = 1000;
constexpr std::size_t kMaxRowsOfOneSource = 200;  // so that one tenant cannot push the others' off the page

std::string StyleOf(const Period& period) {
  constexpr std::array<std::string_view, 5> kStyles = {"shown", "not-covered", "not-shown", "violated", "unobserved"};
  return fmt::format("{}{}", kStyles.at(static_cast<std::size_t>(period.state)),
                     period.intermittent ? " intermittent" : "");
}

// A violation or a gap gets at least one column, however short it is.
void WriteTrack(const std::vector<Period>& periods, const history::Timeline& timeline, ReportPage& page) {
  const auto column = [&](WallTime time) {
    const double length = std::max(static_cast<double>((timeline.until - timeline.since).count()), 1.0);
    return static_cast<int>(kColumns * (static_cast<double>((time - timeline.since).count()) / length));
  };
  std::array<const Period*, kColumns> columns{};
  for (const Period& one : periods)
    for (int at = column(one.start); at < std::min(column(one.end), kColumns); ++at) columns.at(at) = &one;
  for (const history::State state : {history::State::kUnobserved, history::State::kViolated})
    for (const Period& one : periods)
      if (one.state == state) columns.at(std::min(column(one.start), kColumns - 1)) = &one;
  const auto track = page.Open("div", {{"class", "track"}});
  for (int first = 0, end = 0; first < kColumns && columns.at(first) != nullptr; first = end) {
    const Period& period = *columns.at(first);
    while (end < kColumns && columns.at(end) != nullptr && columns.at(end)->state == period.state &&
           columns.at(end)->intermittent == period.intermittent)
      ++end;
    const std::string title = fmt::format("{}: {} – {}", StateText(period.state, page), ReportTime(period.start),
                                          ReportTime(columns.at(end - 1)->end));
    page.Element("i", "",
                 {{"class", StyleOf(period)}, {"style", fmt::format("flex:{}", end - first)}, {"title", title}});
  }
}

// "40 s", "3 h 5 min", "12 d 4 h"
std::string LengthText(Duration length, api::Language language) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(length).count();
  if (seconds < 60) return fmt::format("{} s", seconds);
  if (seconds < 3600) return fmt::format("{} min", seconds / 60);
  if (seconds < 86400) return fmt::format("{} h {} min", seconds / 3600, seconds / 60 % 60);
  return api::Say(language, "{} d {} h", "{} j {} h", seconds / 86400, seconds / 3600 % 24);
}

// To the last unit that LengthText prints.
Duration RoundedUp(Duration length) {
  if (length > std::chrono::days(1)) return std::chrono::ceil<std::chrono::hours>(length);
  return length > std::chrono::minutes(1) ? std::chrono::ceil<std::chrono::minutes>(length) : length;
}

// The same in words, for those who cannot tell the colours apart.
std::string Summarize(const history::Timeline& timeline, const std::string& check, const ReportPage& page) {
  std::map<history::State, std::pair<Duration, bool>, std::greater<>> totals;
  for (const Period& one : timeline.checks.at(check)) {
    totals[one.state].first += one.end - one.start;
    totals[one.state].second |= one.intermittent;
  }
  std::vector<std::string> parts;
  parts.reserve(totals.size());
  for (const auto& [state, total] : totals)
    parts.push_back(fmt::format("{} {}{}", StateText(state, page), total.second ? "≤ " : "",
                                LengthText(total.second ? RoundedUp(total.first) : total.first, page.language())));
  if (const auto brief = timeline.brief_unknown.find(check); brief != timeline.brief_unknown.end())
    parts.push_back(page.Say("briefly unknown in between: {}", "brièvement inconnu entre-temps : {}",
                             LengthText(brief->second, page.language())));
  return fmt::format("{}", fmt::join(parts, " · "));
}

std::string DescribeGap(std::string_view reason, api::Language language) {
  if (reason == history::kRestart)
    return api::Say(language, "The operator was down or restarted, or etcd was restored from a backup.",
                    "L'opérateur était arrêté ou a redémarré, ou etcd a été restauré d'une sauvegarde.");
  if (reason == history::kRestore)
    return api::Say(language, "The stored history went back in time, as after a restore of etcd.",
                    "L'historique enregistré est revenu en arrière, comme après une restauration d'etcd.");
  if (reason == history::kDamage)
    return api::Say(language, "Entries of the history were changed or removed.",
                    "Des entrées de l'historique ont été modifiées ou retirées.");
  if (reason == history::kNotRecorded)
    return api::Say(language, "The history begins later.", "L'historique commence plus tard.");
  return api::Say(language, "The operator did not run the checks, or could not store their results.",
                  "L'opérateur n'a pas exécuté les contrôles, ou n'a pas pu enregistrer leurs résultats.");
}

std::string CauseOf(const Event& event, api::Language language) {
  switch (event.kind) {
    case Event::Kind::kUnobserved:
      return DescribeGap(event.name, language);
    case Event::Kind::kNotEnforced:
      return fmt::format("{}: {}", event.name, event.value);
    case Event::Kind::kPause:
      return api::Say(language, "Planned until {}. {}", "Prévue jusqu'au {}. {}", event.value, event.message);
    case Event::Kind::kException:
      if (event.name.empty())
        return api::Say(
            language, "An admin accepted an RBAC binding that can reach every namespace. The region's report names it.",
            "Un administrateur a accepté une liaison RBAC qui peut atteindre tous les espaces de noms. Le "
            "rapport de la région la nomme.");
      return fmt::format("{} ({}): {}", event.name, event.value, event.message);
    case Event::Kind::kNamespaceLeft:
      return api::Say(language, "The region no longer selects the namespace, or exempts it.",
                      "La région ne sélectionne plus l'espace de noms, ou l'exempte.");
    case Event::Kind::kRegionDeleted:
      return api::Say(language, "The SovereignRegion was deleted.", "La SovereignRegion a été supprimée.");
    case Event::Kind::kViolation:
    case Event::Kind::kUnknown:
      if (!event.message.empty()) return event.message;
      return api::Say(language, "It concerns the whole region. The region's report has the cause.",
                      "Cela concerne toute la région. Le rapport de la région en donne la cause.");
    default:
      return event.message;
  }
}

std::string TitleOf(const Event& event, const ReportPage& page) {
  const std::array titles = {page.Say("Violation", "Infraction"),
                             page.Say("Unknown result", "Résultat inconnu"),
                             page.Say("Switched off", "Désactivé"),
                             page.Say("Not enforced", "Non imposé"),
                             page.Say("Pause", "Pause"),
                             page.Say("Exception", "Exception"),
                             page.Say("Namespace left", "Espace de noms sorti"),
                             page.Say("Region deleted", "Région supprimée"),
                             page.Say("Not observed", "Non observé")};
  const std::string& title = titles.at(static_cast<std::size_t>(event.kind));
  return event.checks.empty() ? title : fmt::format("{}: {}", title, fmt::join(event.checks, ", "));
}

}  // namespace

std::string StateText(history::State state, const ReportPage& page) {
  const std::array texts = {page.Say("Holds", "Satisfait"), page.Say("Not configured", "Non configuré"),
                            page.Say("Unknown", "Inconnu"), page.Say("Violated", "Enfreint"),
                            page.Say("Not observed", "Non observé")};
  return texts.at(static_cast<std::size_t>(state));
}

void WriteTimeline(const history::Timeline& timeline, const ReportHistory& history, ReportPage& page) {
  page.Section(page.Say("Timeline", "Chronologie"));
  if (!history.error.empty())
    return page.Text(
        page.Say("The history could not be read: {}", "L'historique n'a pas pu être lu : {}", history.error));
  if (!history.record.problems.empty())
    page.Verdict(false, page.Say("The history is damaged.", "L'historique est endommagé."),
                 checks::Examples(history.record.problems));
  std::vector<std::pair<std::string, std::string>> rows = {
      {"placement", page.Say("Data residency", "Localisation des données")},
      {"local-keys", page.Say("Local keys", "Clés locales")},
      {"staged-updates", page.Say("Staged updates", "Mises à jour par étapes")}};
  for (const auto& [id, periods] : timeline.checks)
    if (std::ranges::count(periods, history::State::kViolated, &Period::state) > 0 &&
        std::ranges::count(rows, id, [](const auto& row) { return row.first; }) == 0)
      rows.emplace_back(id, id);
  const auto grid = page.Open("div", {{"class", "tracks"}});
  for (const auto& [id, title] : rows) {
    page.Element(id == title ? "span" : "b", title);
    const auto cell = page.Open("div");
    WriteTrack(timeline.checks.at(id), timeline, page);
    page.Note(Summarize(timeline, id, page));
  }
  page.Element("span", "");
  const auto axis = page.Open("div", {{"class", "title note"}});
  page.Element("span", ReportTime(timeline.since));
  page.Element("span", ReportTime(timeline.until));
}

void WriteEvents(const history::Timeline& timeline, const std::string& id, ReportPage& page) {
  page.Section(page.Say("History", "Historique"), id);
  std::vector<Row> rows;
  std::map<std::pair<Event::Kind, std::string>, std::size_t> rows_of;
  for (const Event& one : timeline.events) {
    if (++rows_of[{one.kind, one.ns}] > kMaxRowsOfOneSource) continue;
    std::string length = one.end ? LengthText(*one.end - one.start, page.language()) : "";
    if (one.count > 1)
      length =
          page.Say("{} times, {} in all", "{} fois, {} en tout", one.count, LengthText(one.active, page.language()));
    rows.push_back({ReportTime(one.start), one.end ? ReportTime(one.end) : page.Say("not ended", "en cours"), length,
                    TitleOf(one, page), one.ns, CauseOf(one, page.language())});
  }
  page.Table({page.Say("Start", "Début"), page.Say("End", "Fin"), page.Say("Length", "Durée"), page.Say("What", "Quoi"),
              page.Say("Namespace", "Espace de noms"), page.Say("Cause", "Cause")},
             rows, timeline.events.size() - rows.size());
  page.Note(page.Say(
      "The history does not show what happens between two runs of the checks. An unknown result is listed if it "
      "lasted five minutes. “report -o json” has every row.",
      "L'historique ne montre pas ce qui se passe entre deux exécutions des contrôles. Un résultat inconnu est "
      "listé s'il a duré cinq minutes. « report -o json » contient toutes les lignes."));
}

nlohmann::ordered_json TimelineJson(const history::Timeline& timeline, api::Language language) {
  using OrderedJson = nlohmann::ordered_json;
  OrderedJson events = OrderedJson::array(), checks = OrderedJson::object(), brief = OrderedJson::object();
  for (const Event& one : timeline.events) {
    events.push_back({{"kind", NameOf(one.kind)},
                      {"start", FormatTime(one.start)},
                      {"end", one.end ? OrderedJson(FormatTime(*one.end)) : OrderedJson()},
                      {"checks", one.checks},
                      {"namespace", one.ns},
                      {"name", one.name},
                      {"cause", CauseOf(one, language)},
                      {"count", one.count}});
    if (one.count > 1) events.back()["seconds"] = std::chrono::ceil<std::chrono::seconds>(one.active).count();
  }
  for (const auto& [id, periods] : timeline.checks) {
    OrderedJson& list = checks[id] = OrderedJson::array();
    for (const Period& one : periods) {
      list.push_back({{"start", FormatTime(one.start)}, {"end", FormatTime(one.end)}, {"result", NameOf(one.state)}});
      if (one.intermittent) list.back()["intermittent"] = true;
    }
  }
  for (const auto& [id, length] : timeline.brief_unknown)
    brief[id] = std::chrono::ceil<std::chrono::seconds>(length).count();
  return {{"since", FormatTime(timeline.since)},
          {"until", FormatTime(timeline.until)},
          {"events", std::move(events)},
          {"timeline", std::move(checks)},
          {"briefUnknownSeconds", std::move(brief)}};
}

}  // namespace rempart::cli
