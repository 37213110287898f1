// Scans a release's images in the quarantine, and attests the reports there. Owned by `rempart-airlock scan`; one
// thread at a time. Calls block.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "operator/airlock/scan/scan_plan.h"
#include "operator/airlock/scan/scanner.h"
#include "src/crypto/private_key.h"
#include "src/oci/store.h"

namespace rempart::scan {

struct ScanOutcome {
  std::string what;  // "image web, linux/amd64"
  Status attested{};
  bool is_unverified = false;  // it was not scanned, because it has no valid signature
};

// Everything that this object refers to must outlive it.
struct ReleaseScan {
  const api::AirlockPtr& airlock;  // has a vulnerability policy that lists `key`
  oci::Store& quarantine;
  const Scanner& scanner;
  const crypto::PrivateKey& key;
  const std::string& work;  // a folder of its own, which is emptied after each scan
  Clock& clock;
  Random& random;
  std::stop_token stop;

  // Returns one outcome for each platform that was due, and for each image that cannot be read or verified.
  std::vector<ScanOutcome> Run(const api::Release& release, const ScanSchedule& schedule) const;
};

}  // namespace rempart::scan
