// Connects the plugin's commands about regions, nodes and manifests to the real cluster, clock, files and terminal.
// Each function prints, and returns the exit code. Main thread.
#pragma once

#include <string>
#include <vector>

#include "operator/cli/check/check_command.h"
#include "operator/cli/emergency/emergency_commands.h"
#include "operator/cli/enforce/enforce_command.h"
#include "operator/cli/fix/fix_command.h"
#include "operator/cli/identity/identity_command.h"
#include "operator/cli/init/init_command.h"
#include "operator/cli/nodes/attest_command.h"
#include "operator/cli/rules/policies_command.h"
#include "operator/cli/status/status_command.h"
#include "operator/main/plugin/plugin_io.h"

namespace rempart::plugin {

int RunInitCommand(const cli::InitArguments& arguments, const GlobalFlags& flags);
int RunEnforceCommand(const cli::EnforceArguments& arguments, const GlobalFlags& flags);
int RunEmergencyCommand(const cli::EmergencyArguments& arguments, const GlobalFlags& flags);
int RunIdentityCommand(const cli::IdentityArguments& arguments, const GlobalFlags& flags);
int RunStatusCommand(const cli::StatusArguments& arguments, const GlobalFlags& flags);
int RunPoliciesCommand(const cli::PoliciesArguments& arguments, const GlobalFlags& flags);
int RunExplainNodeCommand(const std::string& node, const GlobalFlags& flags);
int RunExplainRuleCommand(const std::string& rule, bool cel, const std::string& region_file, const GlobalFlags& flags);
int RunRulesCommand(const std::string& format, const std::string& region_file, const GlobalFlags& flags);
int RunCheckCommand(cli::CheckArguments arguments, const GlobalFlags& flags);
int RunFixCommand(cli::FixArguments arguments, const GlobalFlags& flags);
int RunKeygenCommand(const cli::KeygenArguments& arguments);
int RunAttestCommand(const cli::AttestArguments& arguments, const GlobalFlags& flags);
int RunCompletion(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace rempart::plugin
