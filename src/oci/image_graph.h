// An image with all that belongs to it: its platforms, and the signatures and attestations of each, in the referrers
// and under cosign's older tags. Reading it fetches manifests only. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "src/base/json.h"
#include "src/base/result.h"
#include "src/oci/store.h"

namespace rempart::oci {

inline constexpr std::size_t kMaxGraphManifests = 5'000;
inline constexpr std::size_t kMaxGraphBytes = 32 * 1024 * 1024;  // of its manifests together
inline constexpr std::size_t kMaxManifestEntries = 1'000;        // layers of a manifest, or manifests of an index
inline constexpr std::size_t kMaxManifestValues = 200'000;       // JSON values
inline constexpr std::uint64_t kMaxBlobBytes = std::uint64_t{128} << 30U;
inline constexpr std::uint64_t kMaxImageBytes = std::uint64_t{1} << 40U;  // of its blobs together

// The annotations of a layer that cosign's older format signed keyless. "" for one that is absent.
struct KeylessAnnotations {
  std::string certificate, log_entry, timestamp;
};
KeylessAnnotations ReadKeylessAnnotations(const Json& layer);

struct Descriptor {
  Blob blob;
  std::string media_type;
  std::string platform;         // of an index's entry: "linux/arm64/v8"; "" if it names none
  std::string signature;        // the annotation of cosign's older signatures
  bool is_attestation = false;  // BuildKit's, inside an index
  KeylessAnnotations keyless{};
};

struct ParsedManifest {
  std::string media_type;
  bool is_index = false;
  std::vector<Descriptor> entries;  // manifests of an index, or layers. Not those that stay at other URLs
  std::vector<Blob> blobs;          // config and layers
  bool has_foreign_layers = false;
  std::string subject;  // "" for none
};
// Pure. Errors: kInvalid.
Result<ParsedManifest> ParseManifest(const Manifest& manifest);

struct GraphNode {
  enum class Role {
    kImage,        // the image itself, or one of its platforms
    kAttestation,  // in the image's index
    kReferrer,     // names another node as its subject, or is a part of one that does
    kTagged,       // under `tag`: sha256-<hex>.sig, .att or .sbom
  };
  Role role = Role::kImage;
  Manifest manifest;
  ParsedManifest parsed;
  std::string platform, tag;
  bool is_filtered = false;  // it lacks layers that its config lists
  std::string repository{};  // where it was read, if that is not the graph's repository
};

struct ImageGraph {
  std::string repository, digest;
  std::vector<GraphNode> nodes;  // each after those that it needs; one for each time that an index lists it
  std::size_t manifest_bytes = 0;
  const std::string& RepositoryOf(const GraphNode& node) const {
    return node.repository.empty() ? repository : node.repository;
  }
};

// Only a 404 means that an image has no signatures. Errors: the registry's; kInvalid above the limits.
// Attachments are also looked for in `signature_repositories` (cosign's COSIGN_REPOSITORY).
Result<ImageGraph> ReadImageGraph(Registry& registry, const std::string& repository, const std::string& digest,
                                  const std::stop_token& stop,
                                  const std::vector<std::string>& signature_repositories = {});

// "sha256-<hex>": the tag that lists a manifest's referrers, in a registry without the referrers API.
std::string ReferrersTag(const std::string& digest);

}  // namespace rempart::oci
