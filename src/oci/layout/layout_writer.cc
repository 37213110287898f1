#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "src/oci/copy.h"
#include "src/oci/layout/layout_archive.h"
#include "src/oci/layout/layout_format.h"

namespace rempart::oci {
namespace {

constexpr int kWriteBlock = 256 * 1024;

class LayoutWriter {
 public:
  LayoutWriter(Source& source, const std::stop_token& stop) : source_(source), stop_(stop) {}

  Result<std::uint64_t> Write(int fd, std::span<const ArchivedImage> images) {
    if (!tar_ || archive_write_set_format_pax_restricted(tar_.get()) != ARCHIVE_OK ||
        archive_write_set_bytes_per_block(tar_.get(), kWriteBlock) != ARCHIVE_OK ||
        archive_write_set_bytes_in_last_block(tar_.get(), 512) != ARCHIVE_OK ||
        archive_write_open_fd(tar_.get(), fd) != ARCHIVE_OK)
      return Failure();
    Json index = {{"schemaVersion", 2}, {"mediaType", kIndexType}, {"manifests", Json::array()}};
    Status written = AddText("oci-layout", R"({"imageLayoutVersion":"1.0.0"})");
    for (const ArchivedImage& image : images)
      if (written) written = AddImage(image, index["manifests"]);
    // Last, so that an archive that was cut short has no index.
    if (written) written = AddText("index.json", index.dump(-1, ' ', false, Json::error_handler_t::replace));
    if (!written) return Fail(std::move(written).error());
    if (archive_write_close(tar_.get()) != ARCHIVE_OK) return Failure();
    return bytes_;
  }

 private:
  std::unexpected<Error> Failure() const {
    const std::string why = tar_ ? std::generic_category().message(archive_errno(tar_.get())) : "out of memory";
    return Fail(Error::Transient("write the archive: " + why));
  }

  Status AddImage(const ArchivedImage& image, Json& index) {
    for (const GraphNode& node : image.graph.nodes) {
      for (const Blob& blob : node.parsed.blobs) {
        if (!added_.insert(blob.digest).second) continue;
        auto bytes = source_.OpenBlob(image.graph.RepositoryOf(node), blob, stop_);
        if (!bytes) return Fail(std::move(bytes).error());
        if (auto added = AddFile(BlobPath(blob.digest), blob.size, **bytes); !added) return added;
      }
      if (added_.insert(node.manifest.digest).second)
        if (auto added = AddText(BlobPath(node.manifest.digest), node.manifest.bytes); !added) return added;
      const bool is_root = node.role == GraphNode::Role::kImage && node.manifest.digest == image.graph.digest;
      if (!is_root && node.tag.empty() && node.parsed.subject.empty()) continue;  // an index lists it
      Json entry = DescribeManifest(node.manifest);
      entry["annotations"] = {{kRepositoryAnnotation, image.graph.RepositoryOf(node)}};
      if (is_root || !node.tag.empty()) {
        entry["annotations"][kTagAnnotation] = is_root ? image.tag : node.tag;
        entry["annotations"]["org.opencontainers.image.ref.name"] = is_root ? image.name : node.tag;
      }
      index.push_back(std::move(entry));
    }
    return {};
  }

  Status AddText(const std::string& name, const std::string& text) {
    return AddFile(name, text.size(), *ReaderOf(text));
  }

  Status AddFile(const std::string& name, std::uint64_t size, Reader& bytes) {
    const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> entry(archive_entry_new(), archive_entry_free);
    if (!entry) return Failure();
    archive_entry_set_pathname(entry.get(), name.c_str());
    archive_entry_set_size(entry.get(), static_cast<la_int64_t>(size));
    archive_entry_set_filetype(entry.get(), AE_IFREG);
    archive_entry_set_perm(entry.get(), 0644);
    if (archive_write_header(tar_.get(), entry.get()) != ARCHIVE_OK) return Failure();
    for (;;) {
      const auto read = bytes.Read(piece_);
      if (!read) return Fail(read.error());
      if (*read == 0) return {};
      if (std::cmp_not_equal(archive_write_data(tar_.get(), piece_.data(), *read), *read)) return Failure();
      bytes_ += *read;
    }
  }

  Source& source_;
  const std::stop_token& stop_;
  // Without archive_write_fail, libarchive would pad an unfinished layer to its full size.
  const std::unique_ptr<archive, void (*)(archive*)> tar_{archive_write_new(), [](archive* tar) {
                                                            archive_write_fail(tar);
                                                            archive_write_free(tar);
                                                          }};
  std::set<std::string> added_;
  std::vector<char> piece_ = std::vector<char>(kWriteBlock);
  std::uint64_t bytes_ = 0;
};

}  // namespace

Result<std::uint64_t> WriteLayoutArchive(const std::string& path, Source& source, std::span<const ArchivedImage> images,
                                         const std::stop_token& stop) {
  const std::string partial = path + ".partial";
  const auto failure = [&] {
    const std::string why = std::generic_category().message(errno);
    return Fail(Error::Transient("write " + path + ": " + why));
  };
  const int fd = open(partial.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);
  if (fd < 0) return failure();
  auto written = LayoutWriter(source, stop).Write(fd, images);
  if (written && (fsync(fd) != 0 || std::rename(partial.c_str(), path.c_str()) != 0)) written = failure();
  close(fd);
  if (!written) unlink(partial.c_str());
  return written;
}

}  // namespace rempart::oci
