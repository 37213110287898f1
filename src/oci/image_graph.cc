#include "src/oci/image_graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/base/json_values.h"
#include "src/base/printable.h"

namespace rempart::oci {
namespace {

using Role = GraphNode::Role;

// Values of Error::reason. A manifest above a limit may hold real attestations, so it is never passed over.
constexpr const char *kMalformed = "Malformed", *kAboveLimit = "AboveLimit";
constexpr int kMaxGraphDepth = 4;
constexpr int kMaxReferrerLevels = 2;  // an SBOM, and its signature
constexpr const char* kDockerList = "application/vnd.docker.distribution.manifest.list.v2+json";
constexpr const char* kDockerManifest = "application/vnd.docker.distribution.manifest.v2+json";

Result<Descriptor> ParseDescriptor(const Json& json) {
  Descriptor descriptor{.blob = {MemberText(json, "digest")}, .media_type = MemberText(json, "mediaType")};
  if (!IsSha256Digest(descriptor.blob.digest)) return Fail(Error::Invalid("an entry has no sha256 digest"));
  const Json& size = ValueAt(json, {"size"});
  if (!size.is_number_unsigned() || size.get<std::uint64_t>() > kMaxBlobBytes)
    return Fail(Error::Invalid(fmt::format("an entry's size is missing, or above {} GiB", kMaxBlobBytes >> 30U)));
  descriptor.blob.size = size.get<std::uint64_t>();
  for (const char* member : {"os", "architecture", "variant"})
    if (const std::string part = Printable(TextOrEmpty(ValueAt(json, {"platform", member})), 32); !part.empty())
      descriptor.platform += (descriptor.platform.empty() ? "" : "/") + part;
  descriptor.signature = TextOrEmpty(ValueAt(json, {"annotations", "dev.cosignproject.cosign/signature"}));
  descriptor.keyless = ReadKeylessAnnotations(json);
  // A runtime selects by platform alone, so an entry with a real platform is an image whatever it is annotated as.
  descriptor.is_attestation = descriptor.platform == "unknown/unknown" &&
                              ValueAt(json, {"annotations", "vnd.docker.reference.type"}) == "attestation-manifest";
  return descriptor;
}

// Windows' base layers, which registries do not hold.
bool IsForeign(const Descriptor& layer) {
  return layer.media_type.contains(".foreign.") || layer.media_type.contains(".nondistributable.");
}

// A fall-back tag can still list what was deleted, and anybody who can push can attach something malformed.
bool IsNoAttachment(const Error& error) {
  return error.kind == ErrorKind::kNotFound || (error.kind == ErrorKind::kInvalid && error.reason == kMalformed);
}

class GraphReader {
 public:
  GraphReader(Registry& registry, ImageGraph& graph, const std::stop_token& stop)
      : registry_(registry), graph_(graph), stop_(stop), repository_(graph.repository) {}

  Status Read(const std::vector<std::string>& signature_repositories) {
    auto root = Fetch(graph_.digest, Role::kImage);
    if (!root) return Fail(std::move(root).error());
    if (auto added = Add(*std::move(root), 0); !added) return added;
    std::set<std::string> images;
    for (const GraphNode& node : graph_.nodes)
      if (node.role == Role::kImage) images.insert(node.manifest.digest);
    Status added = AddAttachments(images);
    for (const std::string& other : signature_repositories) {
      repository_ = other;
      if (added) added = AddAttachments(images);
    }
    return added;
  }

 private:
  Status AddAttachments(const std::set<std::string>& images) {
    for (const std::string& digest : images) {
      if (auto tagged = AddTagged(digest); !tagged) return tagged;
      if (auto referrers = AddReferrers(digest, 1); !referrers) return referrers;
    }
    return {};
  }

  Result<GraphNode> Fetch(const std::string& reference, Role role) {
    auto manifest = registry_.GetManifest(repository_, reference, stop_);
    if (manifest) graph_.manifest_bytes += manifest->bytes.size();
    if (++fetched_ > kMaxGraphManifests || graph_.manifest_bytes > kMaxGraphBytes) {
      return Fail(
          Error::Invalid(fmt::format("the image and its attestations have more than {} manifests, or {} MiB of them",
                                     kMaxGraphManifests, kMaxGraphBytes >> 20U)));
    }
    if (!manifest) return Fail(std::move(manifest).error());
    auto parsed = ParseManifest(*manifest);
    if (!parsed) {
      if (parsed.error().reason != kAboveLimit) parsed.error().reason = kMalformed;
      return Fail(std::move(parsed).error().While("the manifest " + manifest->digest));
    }
    for (const Blob& blob : parsed->blobs) blob_bytes_ += blob.size;
    if (blob_bytes_ > kMaxImageBytes)
      return Fail(Error::Invalid(fmt::format("the image is larger than {} GiB", kMaxImageBytes >> 30U)));
    manifest->media_type = parsed->media_type;
    return GraphNode{.role = role,
                     .manifest = *std::move(manifest),
                     .parsed = *std::move(parsed),
                     .repository = repository_ == graph_.repository ? "" : repository_};
  }

  // NOLINTNEXTLINE(misc-no-recursion): at most kMaxGraphDepth deep
  Status Add(GraphNode node, int depth) {
    if (node.parsed.is_index) {
      if (depth == kMaxGraphDepth) return Fail(Error::Invalid("the image's indexes are nested too deeply"));
      for (const Descriptor& entry : node.parsed.entries) {
        // One manifest may be listed for several platforms, and must be evaluated as each of them.
        const Role role = node.role == Role::kImage && entry.is_attestation ? Role::kAttestation : node.role;
        if (!seen_.emplace(entry.blob.digest, role, entry.platform).second) continue;
        auto child = Fetch(entry.blob.digest, role);
        if (!child) return Fail(std::move(child).error());
        child->platform = entry.platform;
        if (auto added = Add(*std::move(child), depth + 1); !added) return added;
      }
    }
    graph_.nodes.push_back(std::move(node));
    return {};
  }

  Status AddTagged(const std::string& digest) {
    for (const char* suffix : {".sig", ".att", ".sbom"}) {
      const std::string tag = ReferrersTag(digest) + suffix;
      auto node = Fetch(tag, Role::kTagged);
      if (!node && IsNoAttachment(node.error())) continue;
      if (!node) return Fail(std::move(node).error());
      node->tag = tag;
      if (!node->parsed.is_index) graph_.nodes.push_back(*std::move(node));
    }
    return {};
  }

  // NOLINTNEXTLINE(misc-no-recursion): at most kMaxReferrerLevels deep
  Status AddReferrers(const std::string& digest, int level) {
    const auto referrers = registry_.Referrers(repository_, digest, stop_);
    if (!referrers) return Fail(referrers.error());
    for (const std::string& referrer : *referrers) {
      if (seen_.contains({referrer, Role::kReferrer, ""})) continue;
      auto node = Fetch(referrer, Role::kReferrer);
      if (!node && IsNoAttachment(node.error())) continue;
      if (!node) return Fail(std::move(node).error());
      if (node->parsed.subject != digest) continue;
      seen_.emplace(referrer, Role::kReferrer, "");
      const bool is_signed = std::ranges::all_of(node->parsed.entries, [](const Descriptor& layer) {
        return layer.media_type.starts_with("application/vnd.dev.sigstore.bundle");
      });
      if (auto added = Add(*std::move(node), 0); !added) return added;
      if (is_signed || level == kMaxReferrerLevels) continue;
      if (auto added = AddReferrers(referrer, level + 1); !added) return added;
    }
    return {};
  }

  Registry& registry_;
  ImageGraph& graph_;
  const std::stop_token& stop_;
  std::string repository_;                                     // that is being read
  std::set<std::tuple<std::string, Role, std::string>> seen_;  // with the platform
  std::size_t fetched_ = 0;
  std::uint64_t blob_bytes_ = 0;
};

}  // namespace

KeylessAnnotations ReadKeylessAnnotations(const Json& layer) {
  const Json& annotations = ValueAt(layer, {"annotations"});
  return {MemberText(annotations, "dev.sigstore.cosign/certificate"),
          MemberText(annotations, "dev.sigstore.cosign/bundle"),
          MemberText(annotations, "dev.sigstore.cosign/rfc3161timestamp")};
}

Result<ParsedManifest> ParseManifest(const Manifest& manifest) {
  if (!HasAtMostValues(manifest.bytes, kMaxManifestValues))
    return Fail({ErrorKind::kInvalid, "it has too many values", kAboveLimit});
  // Reject duplicate members: a container runtime might use the other one.
  const auto json = ParseJson(manifest.bytes, {.max_bytes = kMaxManifest, .max_depth = 20, .unique_keys = true});
  if (!json) return Fail(json.error());
  const Json &manifests = ValueAt(*json, {"manifests"}), &layers = ValueAt(*json, {"layers"});
  const Json& config = ValueAt(*json, {"config"});
  ParsedManifest parsed{.media_type = MemberText(*json, "mediaType"),
                        .is_index = manifests.is_array(),
                        .subject = TextOrEmpty(ValueAt(*json, {"subject", "digest"}))};
  if (ValueAt(*json, {"schemaVersion"}) != 2 || parsed.is_index == config.is_object() ||
      (!layers.is_null() && (parsed.is_index || !layers.is_array())))
    return Fail(Error::Invalid("it is neither an image manifest nor an index"));
  const auto types = parsed.is_index ? std::array{kIndexType, kDockerList} : std::array{kManifestType, kDockerManifest};
  if (parsed.media_type.empty()) parsed.media_type = types[0];
  if (parsed.media_type != types[0] && parsed.media_type != types[1])
    return Fail(Error::Invalid("its mediaType does not match its content: " + Printable(parsed.media_type, 100)));
  const Json& entries = parsed.is_index ? manifests : layers;
  if (entries.size() > kMaxManifestEntries)
    return Fail({ErrorKind::kInvalid, fmt::format("it has more than {} entries", kMaxManifestEntries), kAboveLimit});
  if (!parsed.is_index) {
    auto descriptor = ParseDescriptor(config);
    if (!descriptor) return Fail(std::move(descriptor).error());
    parsed.blobs.push_back(std::move(descriptor->blob));
  }
  for (const Json& entry : entries) {
    auto descriptor = ParseDescriptor(entry);
    if (!descriptor) return Fail(std::move(descriptor).error());
    if (!parsed.is_index && IsForeign(*descriptor)) {
      parsed.has_foreign_layers = true;
      continue;
    }
    if (!parsed.is_index) parsed.blobs.push_back(descriptor->blob);
    parsed.entries.push_back(*std::move(descriptor));
  }
  return parsed;
}

Result<ImageGraph> ReadImageGraph(Registry& registry, const std::string& repository, const std::string& digest,
                                  const std::stop_token& stop, const std::vector<std::string>& signature_repositories) {
  ImageGraph graph{repository, digest, {}};
  if (auto read = GraphReader(registry, graph, stop).Read(signature_repositories); !read)
    return Fail(std::move(read).error());
  return graph;
}

std::string ReferrersTag(const std::string& digest) { return "sha256-" + digest.substr(digest.find(':') + 1); }

}  // namespace rempart::oci
