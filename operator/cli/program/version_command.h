// `kubectl rempart version`. Main thread.
#pragma once

#include <string>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct VersionArguments {
  std::string format = "text";
};
void AddVersionCommand(CLI::App& app, VersionArguments& arguments);
CommandResult RunVersionCommand(const VersionArguments& arguments, CommandContext& context);

}  // namespace rempart::cli
