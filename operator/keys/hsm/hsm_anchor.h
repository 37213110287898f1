// The ledger's anchor, kept in the labels of two marker keys: every HSM can store a key, not every one a data object.
// Each save renames the older marker, so a crash that loses the object being renamed leaves the anchor before. The
// first save creates both markers, so that later ones work on a full HSM.
//
//   rempart-anchor/REGION/REPLICA/SEQUENCE/open|closed/NUMBER:HASH
//
// SEQUENCE grows with each save, and is at least the time in milliseconds. So the markers of a lost cluster, which a
// restore tool adds to a new one, are the older ones. They are left alone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/keys/ledger/ledger_anchor.h"
#include "src/base/result.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

// Owned by the ledger's options. One thread at a time, and one process for each replica. The token must outlive it.
// The HSM is searched once, and again only after an error.
class HsmAnchor final : public AnchorStore {
 public:
  HsmAnchor(pkcs11::Token& token, const std::string& region, int replica);

  Result<std::optional<Anchor>> Load() override;
  Status Save(const Anchor& anchor) override;

 private:
  struct Marker {
    std::uint64_t sequence = 0;
    Anchor anchor;
    std::string label;
  };
  Status FindMarkers();
  Status WriteMarker(const Anchor& anchor);
  std::optional<Marker> ReadMarker(const std::string& label) const;
  Result<std::string> StageMarker();

  pkcs11::Token& token_;
  const std::string prefix_;
  std::vector<Marker> markers_;  // oldest first
  bool known_ = false;           // markers_ is what the HSM has
};

}  // namespace rempart::keys
