// Images in one file: an OCI image layout (OCI image specification 1.1) in an uncompressed tar. libarchive stays behind
// this header. An archive is never unpacked to disk.
//
// A layout has no repositories, so each entry of index.json names its repository and tag in annotations.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>

#include "src/oci/image_graph.h"
#include "src/oci/store.h"

namespace rempart::oci {

struct ArchivedImage {
  ImageGraph graph;
  std::string tag;   // in its repository
  std::string name;  // unique in the archive, and a valid tag: oras and skopeo select the image by it
};

// The file appears only when it is complete. Returns its blobs' bytes. Errors: the source's, and the disk's.
Result<std::uint64_t> WriteLayoutArchive(const std::string& path, Source& source, std::span<const ArchivedImage> images,
                                         const std::stop_token& stop);

// Writes one image without its attachments as an OCI layout in `folder`, which must not exist. For scanners. `image` is
// not an index. Errors: the source's, and the disk's.
Status WriteLayoutFolder(const std::string& folder, Source& source, const std::string& repository,
                         const GraphNode& image, const std::stop_token& stop);

// Reads the table of contents and the index. Errors: kNotFound; kInvalid for a file that is damaged or no such archive,
// or has links or paths that lead out of it.
Result<std::unique_ptr<Source>> OpenLayoutArchive(const std::string& path);

}  // namespace rempart::oci
