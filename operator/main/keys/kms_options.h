// The command line of `rempart-keys kms`. Each flag also has an environment variable, see src/daemon/command_line.h.
#pragma once

#include <optional>
#include <string>

#include "operator/keys/kms/kms_plan.h"
#include "operator/main/keys/former_stores.h"
#include "operator/main/keys/ledger_setup.h"
#include "src/daemon/command_line.h"
#include "src/pkcs11/token.h"

namespace rempart {

struct KmsOptions : DaemonOptions {
  std::optional<keys::kms::Command> command;  // none: serve
  std::string output = "text";                // of a command
  std::string socket = "/run/rempart/kms.sock";
  std::string state_dir = "/var/lib/rempart-kms";
  std::string pin_file = "/etc/rempart-kms/pin";
  std::string node;
  pkcs11::TokenOptions hsm;
  FormerFlags former;
  LedgerFlags ledger;
  bool require_ledger = false;
  std::optional<keys::kms::KeyId> expected_key;
};

// argv[0] is "kms". `hostname` is the default of --node.
Parsed<KmsOptions> ParseKmsOptions(int argc, const char* const* argv, const std::string& hostname);

}  // namespace rempart
