// Opens the ledger in a state folder. If that ledger is refused and an admin has decided so, it is set aside and a new
// one begins. Called by one thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "operator/keys/ledger/ledger.h"
#include "src/base/clock.h"
#include "src/base/metrics.h"
#include "src/base/result.h"

namespace rempart::keys {

struct LedgerRefusal {
  std::string name;  // the value for --new-ledger
  std::string why;
};

// Says why, and what to do. `where`: how this program is given --new-ledger.
std::string DescribeRefusal(const LedgerRefusal& refusal, const std::string& where);

struct LedgerStart {
  std::string state_dir;
  std::string region;
  std::vector<std::string> new_ledger;  // values of --new-ledger
  LedgerRefusal* refusal = nullptr;     // if not null, is filled in when a ledger is refused and stays in place
};

// Opens STATE/ledger and records `start`. `options` must have an anchor; its folder is set here. A refused ledger
// becomes STATE/former-ledger-TIME if `new_ledger` names it, or if a restore has left the file STATE/restored.
// Otherwise the error says which value to give. May be called again after any error or crash.
Result<std::unique_ptr<Ledger>> StartLedger(const LedgerStart& start, LedgerOptions options, Clock& clock,
                                            Metrics& metrics);

}  // namespace rempart::keys
