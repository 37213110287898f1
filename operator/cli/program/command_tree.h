// The plugin's commands: parses the command line, runs the command that it names, and gives all commands the same
// global flags, spellings, errors and YAML output. main() owns it. Main thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"

namespace CLI {
class App;
}

namespace rempart::cli {

class CommandTree {
 public:
  // `flags` outlives it, and is filled in before a command runs.
  CommandTree(const std::string& description, const std::string& version, GlobalFlags& flags);
  ~CommandTree();
  CommandTree(const CommandTree&) = delete;
  CommandTree& operator=(const CommandTree&) = delete;

  // Adds a command that only has subcommands.
  void AddGroup(const std::string& name, const std::string& description);

  // `declare` adds commands below the top-level command `parent`, or at the top. `run` gets their parsed arguments.
  template <class Declared, class Arguments, class Run>
  void Add(Declared (*declare)(CLI::App&, Arguments&), Run run, const std::string& parent) {
    const auto arguments = std::make_shared<Arguments>();
    AddHandler(
        parent, [&](CLI::App& app) { declare(app, *arguments); }, [arguments, run] { return run(*arguments); });
  }

  const CLI::App& root() const { return *root_; }

  // `words` follow the program's name. Call it once.
  CommandResult Run(const std::vector<std::string>& words);

 private:
  using Handler = std::function<CommandResult()>;
  void AddHandler(const std::string& parent, const std::function<void(CLI::App&)>& declare, const Handler& handler);

  GlobalFlags& flags_;
  const std::unique_ptr<CLI::App> root_;
  std::map<const CLI::App*, Handler> handlers_;  // also for the subcommands that have none of their own
};

}  // namespace rempart::cli
