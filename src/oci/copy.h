// Copies images with their signatures and attestations. Blobs that the target has are skipped, so an interrupted copy
// resumes. Any thread; calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <stop_token>
#include <string>

#include "src/base/json.h"
#include "src/oci/image_graph.h"
#include "src/oci/store.h"

namespace rempart::oci {

struct ImageCopy {
  ImageGraph graph;
  std::string repository;  // in the target
};

struct CopyProgress {
  std::uint64_t total = 0;    // bytes of all blobs
  std::uint64_t done = 0;     // bytes copied or found in the target
  std::uint64_t fetched = 0;  // read from the source
};

struct CopyOptions {
  // Gives each manifest the tag PinTag(digest). Garbage collection removes untagged manifests, and in some registries
  // even those that a tagged index lists.
  bool pin = false;
  int parallel = 4;                                     // blobs at a time
  std::function<void(const CopyProgress&)> progress{};  // called by one thread at a time
};

// No manifest is pushed before every blob of every image is in the target. Signatures that only the target has stay.
Result<CopyProgress> CopyImages(Source& source, Store& target, std::span<const ImageCopy> images,
                                const CopyOptions& options, const std::stop_token& stop);

// Pushes `bytes` as a referrer of `subject`, with the tag PinTag.
Status Attach(Store& target, const std::string& repository, const Manifest& subject, const std::string& media_type,
              const std::string& bytes, const Json& annotations, const std::stop_token& stop);

std::string PinTag(const std::string& digest);  // "rempart-<hex>"

// The node under one of cosign's tags, with only the layers that `keep` accepts. It may then have none.
Result<GraphNode> FilterLayers(const GraphNode& node, const std::function<bool(const Descriptor&)>& keep);

// A manifest as an index lists it, with its artifactType and annotations.
Json DescribeManifest(const Manifest& manifest);
// The manifest of the graph's image itself.
const Manifest& RootOf(const ImageGraph& graph);

}  // namespace rempart::oci
