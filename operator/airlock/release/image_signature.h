// Whether a supplier signed an image: cosign's two formats, with keys or keyless, offline.
//
// A signature is either the older payload ("simple signing", in the tag sha256-<hex>.sig) or a sigstore bundle with the
// predicate https://sigstore.dev/cosign/sign/v1 among the image's referrers. Attestations of other types, SBOMs say,
// are no signatures, whoever made them. A signature says that the image is the supplier's; not that it is the newest,
// nor which of the products it is: hence versions only grow, and keys are tied to repositories.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/airlock.h"
#include "src/base/result.h"
#include "src/oci/image_graph.h"
#include "src/oci/registry.h"

namespace rempart::airlock {

inline constexpr std::string_view kSimpleSigningType = "application/vnd.dev.cosign.simplesigning.v1+json";
inline constexpr std::string_view kBundleType = "application/vnd.dev.sigstore.bundle.v0.3+json";
bool IsBundleType(std::string_view media_type);  // of any version
// Whether a layer of this type may be an image's signature. That includes Notation's, which are only named.
bool IsSignatureType(std::string_view media_type);
// A signature of either format has a few hundred bytes. A larger layer is an attestation: an SBOM has megabytes.
inline constexpr std::size_t kMaxSignatureBytes = 256 * 1024;

// A possible signature of an image, read from its registry and not verified yet.
struct SignatureLayer {
  std::string media_type;
  std::string bytes;
  std::string signature;  // of the older format: the annotation, in base64
  oci::KeylessAnnotations keyless{};
};

struct GatheredSignatures {
  std::vector<SignatureLayer> layers;
  // Set if something that may be a signature could not be read; kNotFound if the registry lists it and does not have
  // it. A good signature among `layers` still counts, but without one the image is not known to be unsigned.
  std::optional<Error> unreadable;
};

// Reads the .sig tag and the referrers. Blocks. Errors: kCancelled.
Result<GatheredSignatures> GatherSignatures(oci::Registry& registry, const std::string& repository,
                                            const std::string& digest, std::stop_token stop);

// Returns the names of the signatories who signed this digest, each once, in their order. Ignores unreadable layers.
// Adds to `unusable` what kinds of other signatures the image has. Pure.
std::vector<std::string> SignatoriesOf(std::span<const SignatureLayer> layers, std::string_view digest,
                                       std::span<const api::Signatory> signatories,
                                       std::set<std::string>* unusable = nullptr);

// "; it has a Notation signature, …", for the end of a message; "" for none.
std::string ListUnusable(const std::set<std::string>& unusable);

}  // namespace rempart::airlock
