// Connects the plugin's commands about keys, releases, access and reports to the real cluster, clock, files and
// terminal. Each function prints, and returns the exit code. Main thread.
#pragma once

#include "operator/cli/access/access_log_command.h"
#include "operator/cli/access/review_command.h"
#include "operator/cli/images/images_command.h"
#include "operator/cli/keys/destruction_command.h"
#include "operator/cli/keys/export_command.h"
#include "operator/cli/keys/key_command.h"
#include "operator/cli/release/release_command.h"
#include "operator/cli/report/report_command.h"
#include "operator/cli/support/support_command.h"
#include "operator/cli/verify/collect.h"
#include "operator/main/plugin/plugin_io.h"

namespace rempart::plugin {

int RunTenantKeyCommand(cli::KeyArguments arguments, const GlobalFlags& flags);
int RunDestructionCommand(cli::DestructionArguments arguments, const GlobalFlags& flags);
int RunExportCommand(const cli::ExportArguments& arguments, const GlobalFlags& flags);
int RunImagesCommand(const cli::ImagesArguments& arguments, const GlobalFlags& flags);
int RunReleaseCommand(const cli::ReleaseArguments& arguments, const GlobalFlags& flags);
int RunSupportCommand(cli::SupportArguments arguments, const GlobalFlags& flags);
int RunAccessReviewCommand(cli::AccessReviewArguments arguments, const GlobalFlags& flags);
int RunAccessLogCommand(cli::AccessLogArguments arguments, const GlobalFlags& flags);
int RunReportCommand(cli::ReportArguments arguments, const cli::CollectArguments& collect, const GlobalFlags& flags);

}  // namespace rempart::plugin
