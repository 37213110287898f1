// Copies releases of one channel from a supplier's registry, or an archive, into the quarantine, and creates their
// Releases. It keeps no state, and verifies digests only: the evaluator checks what has arrived. Any thread; calls
// block.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "operator/airlock/reception/selection.h"
#include "operator/api/airlock.h"
#include "src/kube/api.h"
#include "src/oci/copy.h"
#include "src/oci/store.h"

namespace rempart::reception {

struct ChannelOffer {
  std::vector<OfferedVersion> versions;  // the newest first
  std::string why_none;                  // if there are none
};
Result<ChannelOffer> ListVersions(oci::Source& source, const api::SourceChannel& channel, const std::stop_token& stop);
// The digests under a version's tags.
Result<std::vector<api::ReleaseImage>> ResolveVersion(oci::Source& source, const api::SourceChannel& channel,
                                                      const OfferedVersion& version, const std::stop_token& stop);

struct ChannelOutcome {
  std::vector<api::ReceptionProblem> problems;
  std::vector<std::string> created;  // names of Releases
  std::uint64_t fetched = 0;         // bytes
  Duration retry_after{0};           // the longest that a registry asked for
};

// Everything that this object refers to must outlive it.
struct Receiver {
  const api::Airlock& airlock;
  const api::SourceChannel& channel;
  const ChannelState& state;
  oci::Source& source;
  oci::Store& quarantine;
  kube::Api& api;
  std::stop_token stop;

  // Receives the newest new version, and the signatures and attestations that were added to active releases.
  ChannelOutcome Poll() const;
  // Requires a version that WhyNotNew allows.
  Status ReceiveNew(const OfferedVersion& version, ChannelOutcome& outcome) const;
  // Errors: also those with the reasons api::kTagMoved and api::kWithdrawnBySupplier.
  Status Refresh(const api::Release& release, ChannelOutcome& outcome) const;
};

// The commands that copy a chart from the HTTP repository at `url` to `repository` of a registry.
std::string ClassicRepositoryAdvice(const std::string& url, const std::string& repository);

// A condition's reason for an error of a registry: Unavailable, Denied, NotFound or Invalid.
std::string ReasonOf(const Error& error);

// Returns the receiver's last report of a problem that blocks this release's promotion, or null. The result points into
// `airlock`.
const api::ReceptionProblem* FindSourceProblem(const api::Release& release, const api::Airlock& airlock);

}  // namespace rempart::reception
