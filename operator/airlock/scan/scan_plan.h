// Decides which releases and platforms are scanned. Pure; any thread.
#pragma once

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "operator/airlock/evidence/checks.h"
#include "operator/api/airlock.h"
#include "src/base/random.h"

namespace rempart::scan {

// Returns the name under which the airlock's vulnerabilities.signers lists this key; "" if it does not.
std::string SignerNameOf(const api::Airlock& airlock, const std::string& key_id);

// An image can end a whole run, as by an OOM kill. In a fixed order, nothing after it would ever be scanned.
template <typename Item>
std::vector<Item> Shuffled(std::vector<Item> items, Random& random) {
  std::ranges::shuffle(items, std::mt19937_64(random.Next()));
  return items;
}

// Returns the airlock's releases that the evaluator reads.
std::vector<api::ReleasePtr> ReleasesToScan(const api::Airlock& airlock, const std::vector<api::ReleasePtr>& releases);

struct ScanSchedule {
  std::string signer, format;  // of this scanner's reports
  WallTime database{};         // when its database was built
  Duration every{};
  WallTime now{};
};
// Returns the platforms that need evidence, unless this scanner has recently scanned them with this database. Each
// digest once.
std::vector<evidence::Platform> PlatformsToScan(const evidence::ImageEvidence& image, const api::EvidencePolicy& policy,
                                                const ScanSchedule& schedule);

}  // namespace rempart::scan
