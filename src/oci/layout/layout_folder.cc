#include <fcntl.h>

#include <cerrno>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "src/base/json_members.h"
#include "src/base/unique_fd.h"
#include "src/base/write_file.h"
#include "src/oci/copy.h"
#include "src/oci/layout/layout_archive.h"
#include "src/oci/layout/layout_format.h"

namespace rempart::oci {
namespace {

Status CopyToFile(Reader& bytes, const std::string& path) {
  const auto failure = [&] {
    return Fail(Error::Transient("write " + path + ": " + std::generic_category().message(errno)));
  };
  const UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() < 0) return failure();
  std::vector<char> piece(256 * 1024);
  for (;;) {
    const auto size = bytes.Read(piece);
    if (!size) return Fail(size.error());
    if (*size == 0) return {};
    if (!WriteAll(file.get(), {piece.data(), *size})) return failure();
  }
}

}  // namespace

Status WriteLayoutFolder(const std::string& folder, Source& source, const std::string& repository,
                         const GraphNode& image, const std::stop_token& stop) {
  if (std::error_code error; !std::filesystem::create_directories(folder + "/blobs/sha256", error))
    return Fail(Error::Transient("create " + folder + ": " + error.message()));
  std::set<std::string> written;
  for (const Blob& blob : image.parsed.blobs) {
    if (!written.insert(blob.digest).second) continue;
    auto bytes = source.OpenBlob(repository, blob, stop);
    if (!bytes) return Fail(std::move(bytes).error());
    if (auto copied = CopyToFile(**bytes, folder + "/" + BlobPath(blob.digest)); !copied) return copied;
  }
  const Json index = {
      {"schemaVersion", 2}, {"mediaType", kIndexType}, {"manifests", Json::array({DescribeManifest(image.manifest)})}};
  Status done = CopyToFile(*ReaderOf(image.manifest.bytes), folder + "/" + BlobPath(image.manifest.digest));
  if (done) done = CopyToFile(*ReaderOf(R"({"imageLayoutVersion":"1.0.0"})"), folder + "/oci-layout");
  if (done) done = CopyToFile(*ReaderOf(CompactJson(index)), folder + "/index.json");
  return done;
}

}  // namespace rempart::oci
