// Follows the head of the checks' history, for the key service to sign into its ledger. KeysApp owns it. Thread-safe.
#pragma once

#include <mutex>
#include <stop_token>
#include <string>

#include "src/base/clock.h"
#include "src/kube/api.h"

namespace rempart {

class HistoryHead {
 public:
  // Polls the operator's ConfigMap in `ns` until stopped. It has its own thread, so that a slow API server delays
  // nothing else.
  void Follow(kube::Api& api, const std::string& ns, Clock& clock, const std::stop_token& stop);
  // Returns NUMBER:HASH, or "" if none was read.
  std::string Get() const;

 private:
  mutable std::mutex mutex_;
  std::string head_;  // guarded by mutex_
};

}  // namespace rempart
