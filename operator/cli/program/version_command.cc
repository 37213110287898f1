#include "operator/cli/program/version_command.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "operator/cli/common/flags.h"
#include "src/base/json.h"

namespace rempart::cli {

void AddVersionCommand(CLI::App& app, VersionArguments& arguments) {
  auto* command = app.add_subcommand("version", "Print the plugin's version");
  AddExample(*command, "version");
  AddOutputFlag(*command, arguments.format, {"text", "json"});
}

CommandResult RunVersionCommand(const VersionArguments& arguments, CommandContext& context) {
  if (arguments.format == "json") return {Json{{"version", 1}, {"clientVersion", context.version()}}.dump(2) + "\n"};
  return {"kubectl-rempart " + context.version() + "\n"};
}

}  // namespace rempart::cli
