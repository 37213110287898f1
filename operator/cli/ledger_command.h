// `kubectl rempart ledger verify`: its arguments, and what it prints. What is proven is found in
// operator/keys/ledger/ledger_verify.h.
#pragma once

#include <string>
#include <vector>

#include "operator/cli/command_result.h"
#include "operator/keys/ledger/ledger_verify.h"
#include "src/base/result.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct LedgerArguments {
  std::vector<std::string> files;  // folders too, and - for standard input
  std::vector<std::string> keys;   // files with a public key
  std::vector<std::string> kept;   // NUMBER:HASH
  std::string format = "text";
};
CLI::App* AddLedgerCommand(CLI::App& app, LedgerArguments& arguments);

// Exit code 0: proven. 1: not. 2: it cannot be told: a file or a key cannot be read, or there is nothing in them.
// `standard_input` reads on; it is used once.
CommandResult VerifyLedger(const LedgerArguments& arguments, const keys::ReadSome& standard_input);

// The same answer in text and JSON.
std::string LedgerText(const keys::LedgerVerdict& verdict);
std::string LedgerJson(const keys::LedgerVerdict& verdict);

}  // namespace rempart::cli
