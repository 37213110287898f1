// kubectl-rempart, a kubectl plugin: registers the commands, and runs the one that was named.
#include <signal.h>

#include <algorithm>
#include <string>
#include <vector>

#include "operator/cli/access/review_command.h"
#include "operator/cli/common/completion.h"
#include "operator/cli/emergency/emergency_commands.h"
#include "operator/cli/enforce/enforce_command.h"
#include "operator/cli/exception/exception_command.h"
#include "operator/cli/identity/identity_command.h"
#include "operator/cli/keys/export_command.h"
#include "operator/cli/keys/key_command.h"
#include "operator/cli/program/command_tree.h"
#include "operator/cli/program/version_command.h"
#include "operator/cli/verify/verify_command.h"
#include "operator/main/plugin/helm_runner.h"
#include "operator/main/plugin/plugin_context.h"
#include "operator/main/plugin/plugin_region_commands.h"
#include "operator/main/plugin/plugin_tenant_commands.h"

using namespace rempart;
using namespace rempart::cli;
using namespace rempart::plugin;

int main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);
  GlobalFlags flags;
  PluginContext context(flags);
  CommandTree tree(
      "Set up and operate sovereign regions: data residency, local keys and staged updates. Start with `init`.",
      "kubectl-rempart " + context.version(), flags);
  const auto add = [&](auto declare, auto run, const char* parent = "") {
    tree.Add(
        declare, [&context, run](const auto& arguments) { return run(arguments, context); }, parent);
  };
  add(AddInitCommand, RunInitCommand);
  add(AddEnforceCommand, RunEnforceCommand);
  add(AddEmergencyCommands, RunEmergencyCommand);
  tree.AddGroup("exception", "Waive one rule for a workload or a namespace, with a reason and an end");
  add(AddExceptionCommands, RunExceptionCommand, "exception");
  tree.AddGroup("explain", "Explain why a node qualifies or not, or what a rule requires");
  add(AddExplainNodeCommand, RunExplainNodeCommand, "explain");
  add(AddExplainRuleCommand, RunExplainRuleCommand, "explain");
  add(AddRulesCommand, RunRulesCommand);
  add(AddPoliciesCommand, RunPoliciesCommand);
  add(AddStatusCommand, RunStatusCommand);
  add(AddCheckCommand, RunCheckCommand);
  add(AddFixCommand, RunFixCommand);
  add(AddImagesCommand, RunImagesCommand);
  add(AddKeygenCommand, RunKeygenCommand);
  add(AddAttestCommand, RunAttestCommand);
  add(AddKeyCommand, RunTenantKeyCommand);
  add(AddDestructionCommands, RunDestructionCommand, "key");
  add(AddSupportCommand, RunSupportCommand);
  add(AddLedgerCommand, RunLedgerCommand);
  add(AddExportCommand, RunExportCommand, "ledger");
  add(AddReleaseCommand, RunReleaseCommand);
  add(AddDeployCommand, RunDeployCommand, "release");
  tree.AddGroup("access", "Show who can access a namespace's data, and who did");
  add(AddAccessReviewCommand, RunAccessReviewCommand, "access");
  add(AddAccessLogCommand, RunAccessLogCommand, "access");
  add(AddIdentityCommand, RunIdentityCommand);
  add(AddReportAndEvidenceCommand, RunReportCommand);
  add(AddVerifyCommand, RunVerifyCommand);
  add(AddCompletionCommand,
      [](const std::string& shell, CommandContext&) { return CommandResult{CompletionScript(shell)}; });
  add(AddVersionCommand, RunVersionCommand);

  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (!words.empty() && words.front() == "__complete")
    return RunCompletion(tree.root(), {words.begin() + 1, words.end()});
  return Print(tree.Run(words));
}
