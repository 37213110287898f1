// The answer of `kubectl rempart ledger verify` for all that it was given. Functions may be called from any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/cli/keys/ledger_inventory.h"
#include "operator/keys/ledger/ledger_verify.h"
#include "src/crypto/public_key.h"

namespace rempart::cli {

struct LedgerAudit {
  struct Former {
    std::string folder;
    std::optional<int> replica;
    keys::LedgerVerdict verdict;
  };

  keys::LedgerVerdict::Answer answer = keys::LedgerVerdict::Answer::kUnknown;  // the worst of all below
  keys::RegionVerdict current;
  std::vector<Former> former;
  std::vector<OtherFile> others;
};

// `kept` applies to the current ledgers. With `only`, what belongs to other replicas is skipped.
LedgerAudit AuditLedgers(const LedgerInventory& inventory, const std::vector<crypto::PublicKey>& public_keys,
                         const std::vector<keys::LedgerHead>& kept, std::optional<int> only);

// kProven if the file does not affect the answer.
keys::LedgerVerdict::Answer AnswerOf(const OtherFile& file);

}  // namespace rempart::cli
