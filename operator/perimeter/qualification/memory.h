// State about nodes and attestations that is kept between reconciles, shared by all controllers that evaluate them.
#pragma once

#include "operator/cache/services.h"
#include "operator/perimeter/qualification/attestation_book.h"
#include "operator/perimeter/qualification/region_nodes.h"

namespace rempart::perimeter {

struct QualificationMemory {
  explicit QualificationMemory(const cache::Services& services)
      : book(services.metrics.GetCounter(
            "rempart_attestations_verified_total",
            "NodeAttestation envelopes whose signatures were checked against a region's keys.")),
        region_nodes(services.caches, services.clock, book) {}

  AttestationBook book;
  RegionNodes region_nodes;
};

}  // namespace rempart::perimeter
