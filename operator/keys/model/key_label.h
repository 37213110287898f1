// The names that tenants' keys have in the HSM. They say all that the key service has to know of them, so that the HSM
// alone says which keys there are: a cluster that is lost, or a status that somebody edits, takes no key away.
// Functions may be called from any thread.
//
//   rempart/france/acme/payments/3f1c6a52-0f3e-4a77-9d55-7f0e8a1b2c3d/aes256-gcm/2/1766073600
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "operator/api/tenant_key.h"
#include "src/base/clock.h"

namespace rempart::keys {

struct KeyLabel {
  std::string region, ns, name;
  std::string line;  // uid of the TenantKey that the first version was made for
  api::KeyAlgorithm algorithm = api::KeyAlgorithm::kAes256Gcm;
  std::int64_t version = 1;
  WallTime created{};  // to the second
  bool operator==(const KeyLabel&) const = default;
};

std::string ToText(const KeyLabel& label);
std::optional<KeyLabel> ReadKeyLabel(std::string_view text);  // nothing where it is no tenant's key
std::string LabelPrefix(const std::string& region);           // of all that a region has
// Of the key that signs the region's ledger.
std::string LedgerKeyLabel(const std::string& region);

// What GCM authenticates beside the ciphertext: which key it is of, and the client's context and associated data. Each
// part has its length in front (a netstring), so that no two triples give one text.
std::string Bound(std::string_view label, std::string_view context, std::string_view associated);

}  // namespace rempart::keys
