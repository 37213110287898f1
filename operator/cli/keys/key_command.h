// `kubectl rempart key backup`, `key restore` and `key uses`: their arguments, and what they print. One thread.
#pragma once

#include <string>

#include "operator/cli/command_result.h"
#include "operator/cli/keys/key_service_client.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct KeyArguments {
  std::string action;  // "backup", "restore" or "uses"
  ServiceArguments service;
  std::string file;
  bool force = false;
  std::string ns, key, since = "1h", format = "table";
};
CLI::App* AddKeyCommand(CLI::App& app, KeyArguments& arguments);

// Exit code 0: done. 1: `uses` lacks a replica's records. 2: not done.
CommandResult RunKeyCommand(const KeyArguments& arguments, const KeyCommandDeps& deps);

}  // namespace rempart::cli
