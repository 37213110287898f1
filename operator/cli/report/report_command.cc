#include "operator/cli/report/report_command.h"
#include "operator/cli/common/flags.h"
#include "operator/cli/report/tenant_report.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <nlohmann/json.hpp>

namespace rempart::cli {
namespace {

bool IsFrench(const Json& region) {
  const Json::json_pointer language("/spec/language");
  return region.contains(language) && region.at(language) == "fr";
}

Language LanguageOf(const std::string& asked, const std::vector<Json>& regions) {
  const bool french = asked.empty() ? !regions.empty() && std::ranges::all_of(regions, IsFrench) : asked == "fr";
  return french ? Language::kFrench : Language::kEnglish;
}

}  // namespace

CLI::App* AddReportCommand(CLI::App& app, ReportArguments& arguments) {
  auto* report =
      app.add_subcommand("report", "Write an HTML report for auditors: nodes, pods, violations, keys, releases");
  report->footer(
      "One self-contained HTML file, for a browser or for print. --evidence also collects the signed node\n"
      "attestations, release approvals, ledger checkpoints and certificates of destruction, for `verify`.\n"
      "Exit status: 0 written, 1 some evidence could not be collected, 2 an error.\n"
      "\n"
      "  kubectl rempart report --html region.html\n"
      "  kubectl rempart report --html - --language fr > rapport.html\n"
      "  kubectl rempart report --html acme.html -n acme\n"
      "  kubectl rempart report --evidence evidence");
  AddNamespaceFlag(*report, arguments.ns, "Write a tenant's report, without data from other namespaces");
  report->add_option("--html,--out", arguments.file, "The file to write; - for standard output");
  report->add_option("--evidence", arguments.evidence, "A new or empty folder for the signed documents and the report");
  report->add_option("--language", arguments.language, "en or fr; default: the regions' language")
      ->check(CLI::IsMember({"en", "fr"}));
  return report;
}

CommandResult Report(const ReportArguments& arguments, const ReportDeps& deps) {
  const bool collects = !arguments.evidence.empty();
  if (!collects && arguments.file.empty()) return Unusable("give --html FILE, --evidence FOLDER, or both");
  if (collects && !arguments.ns.empty())
    return Unusable("--evidence has every tenant's documents, so it cannot be combined with -n: use --html FILE");
  // Reading a large cluster takes a while, so a wrong folder is reported first.
  if (const Status usable = collects ? deps.check_folder(arguments.evidence, arguments.file) : Status(); !usable)
    return Unusable(usable.error().message);
  const auto facts = deps.facts();
  if (!facts) return Unusable(facts.error().message);
  const Language language = LanguageOf(arguments.language, facts->regions);
  const ReportSettings settings{language, deps.rules(language), deps.tool_version, deps.now};
  const std::string page =
      arguments.ns.empty() ? ReportHtml(*facts, settings) : TenantReportHtml(arguments.ns, *facts, settings);
  const bool writes_file = !arguments.file.empty() && arguments.file != "-";
  if (const Status written = writes_file ? deps.write(arguments.file, page) : Status(); !written)
    return Unusable(written.error().message);
  CommandResult result = collects ? deps.collect(arguments.evidence, page) : CommandResult();
  if (writes_file) result.error.insert(0, "wrote " + arguments.file + "\n");
  if (arguments.file == "-") result.output = page;
  return result;
}

}  // namespace rempart::cli
