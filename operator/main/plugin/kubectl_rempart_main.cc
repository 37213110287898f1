// kubectl-rempart, a kubectl plugin: declares the commands, parses the command line, and runs the one that was named.
#include <signal.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "operator/cli/common/completion.h"
#include "operator/cli/common/help.h"
#include "operator/cli/keys/ledger_command.h"
#include "operator/cli/verify/collect.h"
#include "operator/cli/verify/verify_command.h"
#include "operator/main/plugin/plugin_io.h"
#include "operator/main/plugin/plugin_region_commands.h"
#include "operator/main/plugin/plugin_tenant_commands.h"
#include "src/daemon/version.h"

using namespace rempart;
using namespace rempart::cli;
using namespace rempart::plugin;

int main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);
  GlobalFlags flags;
  std::string node, rule, shell, rules_format = "table";
  bool cel = false;
  PoliciesArguments policies_arguments;
  CheckArguments check_arguments;
  FixArguments fix_arguments;
  ImagesArguments images_arguments;
  KeygenArguments keygen_arguments;
  AttestArguments attest_arguments;
  StatusArguments status_arguments;
  KeyArguments key_arguments;
  DestructionArguments destruction_arguments;
  SupportArguments support_arguments;
  LedgerArguments ledger_arguments;
  AccessLogArguments access_log_arguments;
  ExportArguments export_arguments;
  ReleaseArguments release_arguments;
  ReportArguments report_arguments;
  CollectArguments collect_arguments;
  VerifyArguments verify_arguments;
  AccessReviewArguments review_arguments;
  InitArguments init_arguments;
  EnforceArguments enforce_arguments;
  EmergencyArguments emergency_arguments;
  IdentityArguments identity_arguments;
  CLI::App app(
      "Set up and operate sovereign regions: data residency, local keys and staged updates. Start with `init`.",
      "kubectl rempart");
  app.set_version_flag("--version", "kubectl-rempart " + VersionText());
  app.require_subcommand(1);
  app.fallthrough();
  app.add_option("--kubeconfig", flags.kubeconfig, "Path to the kubeconfig file");
  app.add_option("--context", flags.context, "Kubeconfig context; default: the current one");
  // Like kubectl, accept these flags on every command. `check`, `fix` and `key` also have a -n of their own.
  app.add_option("-n,--namespace", flags.ns,
                 "Used by `access`, `check`, `fix`, `key`, `report` and `support`; the others ignore it");
  app.add_flag("-A,--all-namespaces", flags.all_namespaces, "Used by `access review` and `support list`");
  const auto* init = AddInitCommand(app, init_arguments);
  const auto* enforce = AddEnforceCommand(app, enforce_arguments);
  AddEmergencyCommands(app, emergency_arguments);
  auto* explain = app.add_subcommand("explain", "Explain why a node qualifies or not, or what a rule requires");
  explain->require_subcommand(1);
  auto* explain_node =
      explain->add_subcommand("node", "Show each source of a node's location, and each region's verdict");
  explain_node->add_option("NAME", node, "The node")->required();
  auto* explain_rule = explain->add_subcommand("rule", "Show what a rule requires, why, and how to fix a denial");
  explain_rule->add_option("ID", rule, "The rule, like RP-301")->required();
  explain_rule->add_flag("--cel", cel, "Also print the CEL expression that the API server evaluates");
  auto* list_rules = app.add_subcommand("rules", "List the regions' admission rules; without a region, all rules");
  list_rules->add_option("-o,--output", rules_format, "table or json")
      ->capture_default_str()
      ->check(CLI::IsMember({"table", "json"}));
  std::string region_file;
  for (auto* command : {explain_rule, list_rules})
    command->add_option("--region", region_file, "Read the SovereignRegion from this file instead of the cluster");
  const auto* policies = AddPoliciesCommand(app, policies_arguments);
  const auto* status = AddStatusCommand(app, status_arguments);
  const auto* check = AddCheckCommand(app, check_arguments);
  const auto* fix = AddFixCommand(app, fix_arguments);
  const auto* images = AddImagesCommand(app, images_arguments);
  const auto* keygen = AddKeygenCommand(app, keygen_arguments);
  const auto* attest = AddAttestCommand(app, attest_arguments);
  auto* key = AddKeyCommand(app, key_arguments);
  AddDestructionCommands(*key, destruction_arguments);
  const auto* support = AddSupportCommand(app, support_arguments);
  auto* ledger = AddLedgerCommand(app, ledger_arguments);
  const auto* ledger_export = AddExportCommand(*ledger, export_arguments);
  const auto* release = AddReleaseCommand(app, release_arguments);
  auto* access_command = app.add_subcommand("access", "Show who can reach a namespace's data, and who did");
  access_command->require_subcommand(1);
  const auto* access_review = AddAccessReviewCommand(*access_command, review_arguments);
  const auto* access_log_command = AddAccessLogCommand(*access_command, access_log_arguments);
  const auto* identity = AddIdentityCommand(app, identity_arguments);
  auto* report = AddReportCommand(app, report_arguments);
  AddCollectOptions(*report, collect_arguments);
  const auto* verify = AddVerifyCommand(app, verify_arguments);
  const auto* completion = AddCompletionCommand(app, shell);
  if (argc > 1 && std::string_view(argv[1]) == "__complete") return RunCompletion(app, {argv + 2, argv + argc});
  if (const auto help = HelpFor(app, {argv + std::min(argc, 1), argv + argc})) return Print(*help);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    // `key disable NAME --version 2` must not succeed and do nothing.
    if (error.get_name() == "CallForVersion" && !app.get_subcommands().empty() &&
        std::string_view(argv[argc - 1]) != "--version")
      return Print(Unusable("--version prints the plugin's version, and takes no value: see the command's --help"));
    if (const auto unknown = error.get_exit_code() == 0 ? std::nullopt : UnknownCommand(app)) return Print(*unknown);
    return app.exit(error) == 0 ? 0 : 2;
  }

  if (init->parsed()) return RunInitCommand(init_arguments, flags);
  if (enforce->parsed()) return RunEnforceCommand(enforce_arguments, flags);
  if (emergency_arguments.action != EmergencyArguments::Action::kNone)
    return RunEmergencyCommand(emergency_arguments, flags);
  if (explain_rule->parsed()) return RunExplainRuleCommand(rule, cel, region_file, flags);
  if (list_rules->parsed()) return RunRulesCommand(rules_format, region_file, flags);
  if (policies->parsed()) return RunPoliciesCommand(policies_arguments, flags);
  if (status->parsed()) return RunStatusCommand(status_arguments, flags);
  if (check->parsed()) return RunCheckCommand(check_arguments, flags);
  if (fix->parsed()) return RunFixCommand(fix_arguments, flags);
  if (images->parsed()) return RunImagesCommand(images_arguments, flags);
  if (keygen->parsed()) return RunKeygenCommand(keygen_arguments);
  if (attest->parsed()) return RunAttestCommand(attest_arguments, flags);
  if (destruction_arguments.action != DestructionArguments::Action::kNone)
    return RunDestructionCommand(destruction_arguments, flags);
  if (key->parsed()) return RunTenantKeyCommand(key_arguments, flags);
  if (support->parsed()) return RunSupportCommand(support_arguments, flags);
  if (ledger_export->parsed()) return RunExportCommand(export_arguments, flags);
  if (ledger->parsed()) return Print(VerifyLedger(ledger_arguments, ReadStdin));
  if (release->parsed()) return RunReleaseCommand(release_arguments, flags);
  if (access_review->parsed()) return RunAccessReviewCommand(review_arguments, flags);
  if (access_log_command->parsed()) return RunAccessLogCommand(access_log_arguments, flags);
  if (identity->parsed()) return RunIdentityCommand(identity_arguments, flags);
  if (report->parsed()) return RunReportCommand(report_arguments, collect_arguments, flags);
  if (verify->parsed()) return Print(VerifyEvidence(verify_arguments, SystemClock().Now()));
  if (completion->parsed()) return Print({CompletionScript(shell), "", 0});
  return RunExplainNodeCommand(node, flags);
}
