// Connects the plugin's commands about keys, releases, access and reports to the real cluster, clock, files and
// terminal. Main thread.
#pragma once

#include "operator/cli/access/access_log_command.h"
#include "operator/cli/images/images_command.h"
#include "operator/cli/keys/destruction_command.h"
#include "operator/cli/keys/ledger_command.h"
#include "operator/cli/release/release_command.h"
#include "operator/cli/report/report_command.h"
#include "operator/cli/support/support_command.h"
#include "operator/cli/verify/collect.h"
#include "operator/main/plugin/plugin_context.h"

namespace rempart::plugin {

cli::CommandResult RunDestructionCommand(cli::DestructionArguments arguments, PluginContext& context);
cli::CommandResult RunImagesCommand(const cli::ImagesArguments& arguments, PluginContext& context);
cli::CommandResult RunReleaseCommand(cli::ReleaseArguments arguments, PluginContext& context);
cli::CommandResult RunSupportCommand(cli::SupportArguments arguments, PluginContext& context);
cli::CommandResult RunAccessLogCommand(cli::AccessLogArguments arguments, PluginContext& context);
cli::CommandResult RunLedgerCommand(const cli::LedgerArguments& arguments, PluginContext& context);

struct ReportAndEvidenceArguments {
  cli::ReportArguments report;
  cli::CollectArguments collect;
};
void AddReportAndEvidenceCommand(CLI::App& app, ReportAndEvidenceArguments& arguments);
cli::CommandResult RunReportCommand(const ReportAndEvidenceArguments& both, PluginContext& context);

}  // namespace rempart::plugin
