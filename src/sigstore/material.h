// Reads what comes with a keyless signature: its certificate, transparency log entries and timestamps. Verifies
// nothing. Pure; any thread. Errors: kInvalid.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/json.h"
#include "src/base/result.h"

namespace rempart::sigstore {

inline constexpr std::size_t kMaxMaterialBytes = 8 * 1024 * 1024;

// RFC 6962, section 2.1.1.
struct InclusionProof {
  std::uint64_t index = 0, tree_size = 0;
  std::string root_hash;
  std::vector<std::string> hashes;
  std::string checkpoint;
};

// All binary members are decoded from base64.
struct LogEntry {
  std::string log_id, body;
  std::uint64_t index = 0, integrated_time = 0;
  std::string promise;  // Rekor v1's signed entry timestamp; "" for none
  std::optional<InclusionProof> proof;
};

struct Material {
  std::vector<std::string> certificates;  // in DER; not empty. Only the first, the leaf, is used
  std::vector<LogEntry> entries;
  std::vector<std::string> timestamps;  // RFC 3161 responses
  bool needs_proof = false;             // its format requires an inclusion proof
};

// Whether a Sigstore bundle has a certificate. One that was signed with a key has none.
bool IsKeylessBundle(const Json& bundle);
// Reads `mediaType` and `verificationMaterial` of a bundle of version 0.1 to 0.3.
Result<Material> ReadBundleMaterial(const Json& bundle);

// Reads the annotations of a layer in cosign's older format: dev.sigstore.cosign/certificate, /bundle and
// /rfc3161timestamp. The last two may be empty.
Result<Material> ReadAnnotationMaterial(std::string_view certificate, std::string_view log_entry,
                                        std::string_view timestamp);

}  // namespace rempart::sigstore
