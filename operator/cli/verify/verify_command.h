// `kubectl rempart verify FOLDER`: checks an audit evidence folder offline, against the auditor's public keys. One
// thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct VerifyArguments {
  std::string folder;
  std::vector<std::string> authority_keys, approver_keys, ledger_keys;  // PEM files, or folders with *.pub.pem
  std::vector<std::string> index_keys;                                  // likewise
  std::vector<std::string> clusters;
  std::vector<std::string> history_heads;
  std::size_t threshold = 1, quorum = 1;
  std::string at;  // "" for now
  std::string format = "table";
  bool all = false;
};
CLI::App* AddVerifyCommand(CLI::App& app, VerifyArguments& arguments);

// Exit code 0: every document was checked, and passed. 1: a check failed. 2: something could not be checked.
CommandResult VerifyEvidence(const VerifyArguments& arguments, WallTime now);
CommandResult RunVerifyCommand(const VerifyArguments& arguments, CommandContext& context);

}  // namespace rempart::cli
