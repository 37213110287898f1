#include "operator/cli/check/check_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "operator/cli/check/dry_run_client.h"
#include "operator/cli/cluster/read_regions.h"
#include "operator/cli/common/flag_values.h"
#include "operator/cli/common/flags.h"
#include "operator/crds/manifest_validator.h"
#include "operator/offline/manifests/check_formats.h"
#include "operator/offline/regions/jurisdiction.h"
#include "operator/rules/pod_security.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxNote = 2000;

// Reports the namespaces that could end up in several regions. Their objects neither pass nor fail.
void AddUnknown(const Jurisdiction& regions, CheckReport& report) {
  for (const std::string& ns : regions.Unknown()) {
    report.problems.push_back(
        {CheckProblem::kNoFile, 0, 0,
         "namespace " + ns +
             ": its region is unknown: label the Namespace in the cluster or in the manifests, or pass --region FILE"});
  }
}

// Turns Pod Security violations into notes, for a region file that leaves the level to the server.
void OnlyNotePodSecurity(CheckReport& report) {
  std::set<std::string> fields;
  std::set<std::size_t> objects;
  const auto notes = [&](const Finding& finding) {
    if (finding.rule != rules::kPodSecurityRule) return false;
    const auto dot = finding.field.rfind('.');
    if (fields.size() < 8) fields.insert(finding.field.substr(dot == finding.field.npos ? 0 : dot + 1));
    objects.insert(finding.object);
    return true;
  };
  std::erase_if(report.findings, notes);
  if (objects.empty()) return;
  std::string names;
  for (const std::string& field : fields) names += (names.empty() ? "" : ", ") + field;
  report.notes.push_back({CheckProblem::kNoFile, 0, 0,
                          "Pod Security will deny pods of " + std::to_string(objects.size()) +
                              " of these objects, because of their " + names +
                              ": a region's default level is restricted; set spec.podSecurity in the region's file to "
                              "report this as a violation, and see kubectl rempart explain rule " +
                              rules::kPodSecurityRule});
}

std::vector<Violation> InvalidFieldsOf(const Json& object, crds::ManifestValidator& validator) {
  std::vector<Violation> violations;
  for (auto& [path, why] : validator.Validate(object))
    violations.push_back({std::string(kInvalidRule), std::move(path), std::move(why)});
  return violations;
}

// The API server admits such a TenantWorkload, and then none of its pods: they select another region's nodes.
std::optional<Violation> OtherRegionOf(const Json& object, const Jurisdiction& regions) {
  const std::string ns = PointerText(object, "/metadata/namespace"), named = PointerText(object, "/spec/region");
  if (object.at("kind") != api::kWorkloads.kind || named.empty()) return std::nullopt;
  const std::string& region = regions.RegionOf(ns).meta.key.name;
  if (named == region) return std::nullopt;
  return Violation{
      rules::kSelectorRule, "spec.region",
      fmt::format("{} is not the region of namespace {}: write {}, or remove the field", named, ns, region)};
}

RegionMode ModeOf(const std::string& ns, Jurisdiction& regions) {
  using Enforcement = api::RegionRules::Enforcement;
  if (regions.EvaluatorOf(ns) == nullptr) return RegionMode::kNoRegion;
  const Enforcement enforcement = regions.RegionOf(ns).rules.enforcement;
  if (enforcement == Enforcement::kAudit) return RegionMode::kAudit;
  return enforcement == Enforcement::kEnforce ? RegionMode::kEnforce : RegionMode::kWarn;
}

CheckReport CheckWithRegions(CheckInput input, Jurisdiction& by) {
  crds::ManifestValidator validator;
  input.default_namespace = by.default_namespace();
  input.judge_of = [&](const std::string& ns) { return by.EvaluatorOf(ns); };
  input.is_exempt = [&](const std::string& ns) { return by.IsExempt(ns); };
  input.denies_inbound = [&](const std::string& ns) { return by.DeniesInbound(ns); };
  input.expect_namespace = [&](const std::string& ns, kube::Labels labels) { by.Expect(ns, std::move(labels)); };
  input.knows_cluster_for = [&](const std::string& ns, std::string_view rule) { return by.KnowsClusterFor(ns, rule); };
  input.mode_of = [&](const std::string& ns) { return ModeOf(ns, by); };
  input.validate = [&](const Json& object) {
    std::vector<Violation> violations = InvalidFieldsOf(object, validator);
    if (auto other = OtherRegionOf(object, by)) violations.push_back(*std::move(other));
    return violations;
  };
  CheckReport report = RunCheck(input);
  if (!by.states_pod_security()) OnlyNotePodSecurity(report);
  AddUnknown(by, report);
  return report;
}

// For a caller who may not read regions. `denial` says so, and what helps.
CheckReport CheckWithServerAlone(CheckInput input, const Error& denial) {
  crds::ManifestValidator validator;
  const Judge no_rules = [](const Json& /*object*/) { return std::vector<Violation>(); };
  input.judge_of = [&](const std::string& /*ns*/) { return &no_rules; };
  input.mode_of = [](const std::string& /*ns*/) { return RegionMode::kUnknown; };
  input.validate = [&](const Json& object) { return InvalidFieldsOf(object, validator); };
  CheckReport report = RunCheck(input);
  if (report.server_verdicts == 0)
    report.problems.push_back(
        {CheckProblem::kNoFile, 0, 0, "the API server evaluated nothing, and: " + denial.message});
  else
    report.notes.push_back({CheckProblem::kNoFile, 0, 0,
                            "you may not read the region, so this is only the API server's verdict: it denies nothing "
                            "in Audit mode, or in a namespace of no region"});
  return report;
}

CommandResult ResultOfReport(const CheckReport& report, const CheckOutput& output) {
  CommandResult result{PrintCheck(report, output), "", ExitCode(report)};
  for (const CheckProblem& note : report.notes) {
    const std::string where = formats::Location(report, note.file, note.line);
    result.error += Wrapped("warning: ", (where.empty() ? "" : where + ": ") + Printable(note.message, kMaxNote), 2,
                            output.page.width);
  }
  return result;
}

Result<DryRunTarget> ConnectForDryRuns(CommandContext& context) {
  const auto api = context.Connect();
  if (!api) return Fail(api.error());
  return DryRunTarget{[client = std::make_shared<DryRunClient>(**api)](const Json& object, DryRunVerb verb) {
                        return client->Send(object, verb);
                      },
                      context.Namespace("")};
}

}  // namespace

CLI::App* AddCheckCommand(CLI::App& app, CheckArguments& arguments) {
  auto* check = app.add_subcommand("check", "Validate manifests against a region's rules before they are applied");
  check->footer(
      "Reads YAML and JSON: multiple documents, Lists, kustomize folders, and the output of `helm template`.\n"
      "Without --region, it also sends each object to the API server as a dry run, which changes nothing.\n"
      "What only a cluster could tell is listed as not decided, and fails nothing.\n"
      "Exit status: 0 no violations, 1 violations, 2 some input, or all of it, was not evaluated.\n"
      "\n"
      "  kubectl rempart check --region france.yaml manifests/\n"
      "  helm template chart | kubectl rempart check -n acme -\n"
      "  kubectl rempart check -o sarif overlays/prod > check.sarif");
  const auto one = [&](const char* flag, std::string& value, const char* help) {
    return check->add_option(flag, value, help)->transform(CleanFlagValue)->take_last();
  };
  check->add_option("PATH", arguments.paths,
                    "Files, directories (all .yaml, .yml and .json below them), kustomize folders, - for stdin");
  check->add_option("-f,--filename", arguments.files, "Same as PATH; can be repeated")
      ->transform(CleanFlagValue)
      ->allow_extra_args(false);
  AddOutputFlag(*check, arguments.format, {"table", "wide", "json", "sarif", "junit", "github"})
      ->description("Output format; wide has one line per violation")
      ->take_last();
  one("--region,--region-file", arguments.region_file,
      "File with the SovereignRegion and its HostingProfile, or the chart's values; needs no cluster. Default: the "
      "cluster's regions")
      ->multi_option_policy(CLI::MultiOptionPolicy::Throw);  // files are not merged
  one("-n,--namespace", arguments.ns,
      "Namespace of objects that have none; default: the context's, or `default` with --region");
  one("--kube-version", arguments.kube_version,
      "With --region: the target Kubernetes version, like 1.36. Pod Security depends on it, and from 1.36 on the "
      "server adds the region's node selector");
  return check;
}

CommandResult Check(const CheckArguments& arguments, const CheckDeps& deps) {
  CheckInput input;
  input.paths = arguments.files;
  input.paths.append_range(arguments.paths);
  if (input.paths.empty()) return Unusable("nothing to check: name files, directories, or - for standard input");
  const auto format = ParseCheckFormat(arguments.format);
  if (!format) return Unusable("-o " + arguments.format + ": expected table, wide, json, sarif, junit or github");

  input.sources = deps.sources;
  input.stated_namespace = arguments.ns;

  const auto regions = Jurisdiction::Of({arguments.region_file, arguments.ns, arguments.kube_version, true},
                                        {deps.cluster, deps.context, deps.make_judge, deps.now});
  const bool asks_server = arguments.region_file.empty() && deps.connect;
  if (!regions && !(asks_server && regions.error().http_status == 403)) return Unusable(regions.error().message);
  if (asks_server) {
    auto target = deps.connect();
    if (!target) return Unusable(target.error().message);
    input.dry_run = std::move(target->dry_run);
    input.default_namespace = arguments.ns.empty() ? target->default_namespace : arguments.ns;
  }
  CheckOutput output{*format, deps.version, {}, deps.page};
  if (!regions) {
    if (deps.rules) output.rules = deps.rules({}, {});
    return ResultOfReport(CheckWithServerAlone(std::move(input), regions.error()), output);
  }
  Jurisdiction& by = **regions;
  if (deps.rules) output.rules = deps.rules(by.regions(), by.places());
  CommandResult result = ResultOfReport(CheckWithRegions(std::move(input), by), output);
  for (const std::string& unknown : UnknownPlaces(by.regions(), by.places()))
    result.error += "warning: " + unknown + "\n";
  return result;
}

InputSources InputSourcesOf(CommandContext& context) {
  return {.read_stdin = [&context] { return context.ReadStdin(); },
          .kustomize = [&context](const std::string& folder) { return context.Kustomize(folder); }};
}

CheckDeps MakeCheckDeps(CommandContext& context, const std::string& ns) {
  return {.sources = InputSourcesOf(context),
          .cluster = [&context, ns] { return ViewCluster(context, ns); },
          .context = rules::PolicyContext::Of(kUsualOperator),
          .make_judge = JudgeBy,
          .rules = RuleTexts,
          .version = context.version(),
          .page = context.PageOf(CommandContext::Stream::kOutput, 0),
          .now = context.clock().Now(),
          .connect = [&context] { return ConnectForDryRuns(context); }};
}

CommandResult RunCheckCommand(CheckArguments arguments, CommandContext& context) {
  if (arguments.ns.empty()) arguments.ns = context.flags().ns;
  return Check(arguments, MakeCheckDeps(context, arguments.ns));
}

}  // namespace rempart::cli
