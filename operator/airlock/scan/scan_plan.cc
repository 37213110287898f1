#include "operator/airlock/scan/scan_plan.h"

#include <algorithm>
#include <set>

#include "operator/airlock/reception/selection.h"
#include "operator/airlock/release/release_status.h"

namespace rempart::scan {

std::string SignerNameOf(const api::Airlock& airlock, const std::string& key_id) {
  if (!airlock.Usable() || !airlock.reception || !airlock.reception->evidence.vulnerabilities) return {};
  for (const api::EvidenceSigner& one : airlock.reception->evidence.vulnerabilities->signers)
    if (one.identity.id() == key_id) return one.name;
  return {};
}

std::vector<api::ReleasePtr> ReleasesToScan(const api::Airlock& airlock, const std::vector<api::ReleasePtr>& releases) {
  std::set<std::string> channels;
  for (const api::ReleasePtr& release : releases) channels.insert(release->channel);
  std::vector<api::ReleasePtr> selected;
  for (const std::string& channel : channels) {
    for (const api::ReleasePtr& release :
         reception::SelectActive(reception::ReleasesOfChannel(airlock.meta.key.name, channel, releases)))
      // A release that rolled out before the airlock had a quarantine was never in it.
      if (!airlock::HasEnded(*release) || !release->promoted_under.empty()) selected.push_back(release);
  }
  return selected;
}

std::vector<evidence::Platform> PlatformsToScan(const evidence::ImageEvidence& image, const api::EvidencePolicy& policy,
                                                const ScanSchedule& schedule) {
  // Before maxAge, so that a waiting release always has a report that approvers can pin.
  const Duration every =
      std::min(schedule.every, policy.vulnerabilities.value_or(api::VulnerabilityPolicy()).max_age / 2);
  const auto is_current = [&](const evidence::Document& document, const evidence::Platform& platform) {
    const evidence::Statement& report = document.statement;
    return report.kind == evidence::Kind::kReport && report.error.empty() && report.format == schedule.format &&
           std::ranges::count(document.scanners, schedule.signer) > 0 &&
           std::ranges::count(report.subjects, platform.digest) > 0 && report.scanned > schedule.now - every &&
           report.scanned <= schedule.now + evidence::kClockSkew &&
           report.database_built >= std::chrono::floor<std::chrono::seconds>(schedule.database);
  };
  std::vector<evidence::Platform> due;
  for (const evidence::Platform& platform : evidence::PlatformsToCheck(image, policy))
    if (std::ranges::count(due, platform.digest, &evidence::Platform::digest) == 0 &&
        std::ranges::none_of(image.documents, [&](const auto& one) { return is_current(one, platform); }))
      due.push_back(platform);
  return due;
}

}  // namespace rempart::scan
