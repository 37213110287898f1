#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

#include "src/base/hex.h"
#include "src/base/json_members.h"
#include "src/oci/layout/layout_archive.h"
#include "src/oci/layout/layout_format.h"

namespace rempart::oci {
namespace {

constexpr std::size_t kMaxArchiveFiles = 200'000, kMaxArchivePath = 256;
constexpr std::size_t kMaxLayoutIndex = 16 * 1024 * 1024;
constexpr std::size_t kReadBlock = 16 * 1024;

struct Extent {
  std::uint64_t offset = 0, size = 0;
};

class ExtentReader final : public Reader {
 public:
  ExtentReader(int fd, Extent extent, std::stop_token stop) : fd_(fd), left_(extent), stop_(std::move(stop)) {}
  Result<std::size_t> Read(std::span<char> room) override {
    if (stop_.stop_requested()) return Fail(Error::Cancelled("stopping"));
    const ssize_t got =
        pread(fd_, room.data(), std::min<std::uint64_t>(room.size(), left_.size), static_cast<off_t>(left_.offset));
    if (got < 0) return Fail(Error::Transient("read the archive: " + std::generic_category().message(errno)));
    const auto size = static_cast<std::size_t>(got);
    left_ = {left_.offset + size, left_.size - size};
    return size;
  }

 private:
  const int fd_;
  Extent left_;
  const std::stop_token stop_;
};

class LayoutSource final : public Source {
 public:
  explicit LayoutSource(int fd) : fd_(fd) {}
  ~LayoutSource() override { close(fd_); }
  LayoutSource(const LayoutSource&) = delete;
  LayoutSource& operator=(const LayoutSource&) = delete;

  Status Load() {
    if (auto listed = ListFiles(); !listed) return listed;
    const auto index = files_.find("index.json");
    if (index == files_.end() || !files_.contains("oci-layout"))
      return Fail(Error::Invalid("it has no index.json or oci-layout: it is incomplete, or not an OCI layout"));
    ExtentReader reader(fd_, index->second, {});
    const auto text = ReadAll(reader, kMaxLayoutIndex);
    const auto json = text ? ParseJson(*text, {.max_bytes = kMaxLayoutIndex, .max_depth = 20}) : Fail(text.error());
    if (!json) return Fail(Error(json.error()).While("index.json"));
    const Json& entries = ValueAt(*json, {"manifests"});
    if (!entries.is_array() || entries.size() > kMaxGraphManifests)
      return Fail(Error::Invalid(fmt::format("index.json must list at most {} manifests", kMaxGraphManifests)));
    for (const Json& entry : entries)
      if (auto added = AddEntry(entry); !added) return added;
    if (tags_.empty()) return Fail(Error::Invalid("it names no repository: create it with `rempart-airlock export`"));
    return {};
  }

  Result<Manifest> GetManifest(const std::string& repository, const std::string& reference,
                               std::stop_token stop) override {
    const auto digest = ResolveTag(repository, reference, stop);
    if (!digest) return Fail(digest.error());
    auto bytes = GetBlob(repository, *digest, kMaxManifest, stop);
    if (!bytes) return Fail(std::move(bytes).error());
    return Manifest{*digest, "", *std::move(bytes)};
  }

  Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                              std::stop_token stop) override {
    const auto file = files_.find(BlobPath(digest));
    auto reader = OpenBlob(repository, {digest, file == files_.end() ? 0 : file->second.size}, stop);
    return reader ? ReadAll(**reader, max_bytes) : Fail(std::move(reader).error());
  }

  Result<std::vector<std::string>> Referrers(const std::string& repository, const std::string& digest,
                                             std::stop_token /*stop*/) override {
    const auto it = referrers_.find({repository, digest});
    return it == referrers_.end() ? std::vector<std::string>() : it->second;
  }

  Result<std::vector<std::string>> ListTags(const std::string& repository, const std::stop_token& /*stop*/) override {
    std::vector<std::string> tags;
    for (const auto& [name, digest] : tags_)
      if (name.first == repository) tags.push_back(name.second);
    return tags;
  }

  Result<std::string> ResolveTag(const std::string& repository, const std::string& tag,
                                 const std::stop_token& /*stop*/) override {
    if (IsSha256Digest(tag)) return tag;
    const auto it = tags_.find({repository, tag});
    if (it == tags_.end()) return Fail(Error::NotFound(fmt::format("the archive has no {}:{}", repository, tag)));
    return it->second;
  }

  Result<ReaderPtr> OpenBlob(const std::string& /*repository*/, const Blob& blob,
                             const std::stop_token& stop) override {
    const auto file = files_.find(BlobPath(blob.digest));
    if (file == files_.end()) return Fail(Error::NotFound("the archive lacks " + blob.digest));
    return VerifyBlob(std::make_unique<ExtentReader>(fd_, file->second, stop), blob);
  }

 private:
  Status ListFiles() {
    const std::unique_ptr<archive, decltype(&archive_read_free)> tar(archive_read_new(), archive_read_free);
    if (!tar) return Fail(Error::Transient("out of memory"));
    const auto damaged = [&] {
      return Fail(Error::Invalid("it is damaged, compressed or not a tar file: " + WhyArchiveFailed(tar.get())));
    };
    if (archive_read_support_format_tar(tar.get()) != ARCHIVE_OK ||
        archive_read_open_fd(tar.get(), fd_, kReadBlock) != ARCHIVE_OK)
      return damaged();
    for (std::size_t count = 0; count < kMaxArchiveFiles; ++count) {
      archive_entry* entry = nullptr;
      const int result = archive_read_next_header(tar.get(), &entry);
      if (result == ARCHIVE_EOF) return {};
      if (result != ARCHIVE_OK) return damaged();
      // libarchive's read position is now at the start of the file's content.
      const Extent extent{static_cast<std::uint64_t>(archive_filter_bytes(tar.get(), 0)),
                          static_cast<std::uint64_t>(archive_entry_size(entry))};
      if (auto added = AddFile(entry, extent); !added) return added;
    }
    return Fail(Error::Invalid(fmt::format("it has more than {} files", kMaxArchiveFiles)));
  }

  Status AddFile(archive_entry* entry, Extent extent) {
    const char* path = archive_entry_pathname(entry);
    std::string name = path == nullptr ? "" : path;
    const auto refuse = [&](const char* why) {
      return Fail(Error::Invalid(fmt::format("its entry \"{}\" {}", Printable(name, 100), why)));
    };
    if (name.empty() || name.size() > kMaxArchivePath) return refuse("has no usable name");
    if (name.starts_with('/') || ("/" + name + "/").contains("/../")) return refuse("points outside the archive");
    if (archive_entry_filetype(entry) == AE_IFDIR) return {};
    if (archive_entry_filetype(entry) != AE_IFREG || archive_entry_hardlink(entry) != nullptr ||
        archive_entry_sparse_count(entry) > 0)
      return refuse("is not a regular file");
    if (name.starts_with("./")) name.erase(0, 2);
    return files_.emplace(name, extent).second ? Status() : refuse("is duplicated");
  }

  Status AddEntry(const Json& entry) {
    const std::string repository = TextOrEmpty(ValueAt(entry, {"annotations", kRepositoryAnnotation}));
    const std::string tag = TextOrEmpty(ValueAt(entry, {"annotations", kTagAnnotation}));
    const std::string digest = MemberText(entry, "digest");
    if (!IsSha256Digest(digest)) return Fail(Error::Invalid("an entry of index.json has no sha256 digest"));
    if (!IsRepository(repository)) return {};
    // Also for tagged ones: a signature that is missing here must not pass for one that never existed.
    const auto manifest = GetManifest(repository, digest, {});
    const auto parsed = manifest ? ParseManifest(*manifest) : Fail(manifest.error());
    if (!parsed) return Fail(Error::Invalid(parsed.error().message));
    if (IsTag(tag)) tags_[{repository, tag}] = digest;
    if (!parsed->subject.empty()) referrers_[{repository, parsed->subject}].push_back(digest);
    return {};
  }

  const int fd_;
  // These do not change after Load.
  std::map<std::string, Extent> files_;
  std::map<std::pair<std::string, std::string>, std::string> tags_;                    // by repository and tag
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> referrers_;  // by repository and subject
};

}  // namespace

Result<std::unique_ptr<Source>> OpenLayoutArchive(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) {
    const std::string why = std::generic_category().message(errno);
    return Fail(Error::NotFound("read " + path + ": " + why));
  }
  auto source = std::make_unique<LayoutSource>(fd);
  if (struct stat file{}; fstat(fd, &file) != 0 || !S_ISREG(file.st_mode))
    return Fail(Error::Invalid(path + ": it is not a regular file"));
  if (auto loaded = source->Load(); !loaded) return Fail(std::move(loaded).error().While(path));
  return source;
}

}  // namespace rempart::oci
