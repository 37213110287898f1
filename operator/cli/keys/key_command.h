// `kubectl rempart key`: the arguments of its subcommands. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "operator/cli/keys/key_service_client.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct KeyArguments {
  enum class Action : std::uint8_t {
    kList,
    kDescribe,
    kRotate,
    kRetire,
    kDisable,
    kEnable,
    kBackup,
    kRestore,
    kStores,
    kRemoveStore,
    kUses
  };
  Action action = Action::kList;
  ServiceArguments service;
  std::string file;
  std::string verify;                     // `backup --verify`
  std::vector<std::string> certificates;  // `restore --destroyed`
  bool force = false, undo = false, replaced = false, deleted = false, dry_run = false;
  std::string store;
  std::string ns, key, since = "1h", format = "table", timeout = "60s";
  bool all_namespaces = false;
  std::int64_t version = 0;
};
CLI::App* AddKeyCommand(CLI::App& app, KeyArguments& arguments);

// Exit code 0: done. 1: `uses` lacks a replica's records, a backup lacks keys, or a change is not
// confirmed. 2: not done.
CommandResult RunKeyCommand(const KeyArguments& arguments, const KeyCommandDeps& deps);
CommandResult RunTenantKeyCommand(KeyArguments arguments, CommandContext& context);

}  // namespace rempart::cli
