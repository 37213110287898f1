// Manifests, and archives of images and charts. Whatever an archive gives under a digest has that digest.
#include <sys/mman.h>
#include <unistd.h>

#include <string>
#include <utility>

#include "src/base/hex.h"
#include "src/crypto/digest.h"
#include "src/oci/layout/chart_archive.h"
#include "src/oci/layout/layout_archive.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rempart;
  if (const auto parsed = oci::ParseManifest({"", "", std::string(fuzz::Text(data, size))}))
    for (const oci::Blob& blob : parsed->blobs) fuzz::Must(IsSha256Digest(blob.digest), "a blob is named by a digest");
  if (const auto files = oci::ReadChartArchive(fuzz::Text(data, size)))
    fuzz::Must(files->size() <= size, "a chart has no more files than bytes");
  static const int fd = memfd_create("archive", MFD_CLOEXEC);
  fuzz::Must(ftruncate(fd, 0) == 0 && std::cmp_equal(pwrite(fd, data, size, 0), size), "the file is written");
  const auto source = oci::OpenLayoutArchive("/proc/self/fd/" + std::to_string(fd));
  const auto digest = source ? (*source)->ResolveTag("a", "1.0.0", {}) : Fail(source.error());
  const auto graph = digest ? oci::ReadImageGraph(**source, "a", *digest, {}) : Fail(digest.error());
  if (!graph) return 0;
  for (const oci::GraphNode& node : graph->nodes) {
    for (const oci::Blob& blob : node.parsed.blobs) {
      const auto reader = (*source)->OpenBlob("a", blob, {});
      const auto bytes = reader ? oci::ReadAll(**reader, size) : Fail(reader.error());
      fuzz::Must(!bytes || "sha256:" + crypto::Sha256Hex(*bytes) == blob.digest, "a blob has its digest");
    }
  }
  return 0;
}
