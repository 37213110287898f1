// Connects the plugin's commands about regions, nodes and manifests to the real cluster, clock, files and terminal.
// Main thread.
#pragma once

#include <string>
#include <vector>

#include "operator/cli/check/check_command.h"
#include "operator/cli/fix/fix_command.h"
#include "operator/cli/init/init_command.h"
#include "operator/cli/nodes/attest_command.h"
#include "operator/cli/rules/policies_command.h"
#include "operator/cli/status/status_command.h"
#include "operator/main/plugin/plugin_context.h"

namespace rempart::plugin {

struct ExplainArguments {
  std::string name;  // of a node or a rule
  std::string region_file, format = "table";
  bool cel = false;
};
void AddExplainNodeCommand(CLI::App& explain, ExplainArguments& arguments);
void AddExplainRuleCommand(CLI::App& explain, ExplainArguments& arguments);
void AddRulesCommand(CLI::App& app, ExplainArguments& arguments);
cli::CommandResult RunExplainNodeCommand(const ExplainArguments& arguments, PluginContext& context);
cli::CommandResult RunExplainRuleCommand(const ExplainArguments& arguments, PluginContext& context);
cli::CommandResult RunRulesCommand(const ExplainArguments& arguments, PluginContext& context);

cli::CommandResult RunInitCommand(const cli::InitArguments& arguments, PluginContext& context);
cli::CommandResult RunStatusCommand(const cli::StatusArguments& arguments, PluginContext& context);
cli::CommandResult RunPoliciesCommand(const cli::PoliciesArguments& arguments, PluginContext& context);
cli::CommandResult RunCheckCommand(cli::CheckArguments arguments, PluginContext& context);
cli::CommandResult RunFixCommand(cli::FixArguments arguments, PluginContext& context);
cli::CommandResult RunKeygenCommand(const cli::KeygenArguments& arguments, PluginContext& context);
cli::CommandResult RunAttestCommand(const cli::AttestArguments& arguments, PluginContext& context);

// Prints, and returns the exit code.
int RunCompletion(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace rempart::plugin
