// Names that the archive's writer and reader share. Private to this folder.
#pragma once

#include <archive.h>

#include <string>

#include "src/base/printable.h"

namespace rempart::oci {

inline constexpr const char* kRepositoryAnnotation = "dev.rempart.repository";
inline constexpr const char* kTagAnnotation = "dev.rempart.tag";

inline std::string BlobPath(const std::string& digest) { return "blobs/sha256/" + digest.substr(digest.find(':') + 1); }

inline std::string WhyArchiveFailed(archive* file) {
  const char* why = archive_error_string(file);
  return why == nullptr ? "unknown error" : Printable(why, 200);
}

}  // namespace rempart::oci
