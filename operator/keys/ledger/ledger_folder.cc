#include "operator/keys/ledger/ledger_folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "operator/keys/ledger/disk_error.h"
#include "src/base/parse_number.h"
#include "src/base/unique_fd.h"
#include "src/base/write_file.h"

namespace rempart::keys {
namespace {

constexpr std::string_view kBegin = "ledger-", kEnd = ".jsonl";
constexpr const char* kLock = "lock";
constexpr mode_t kFolderMode = 0750, kFileMode = 0640;  // a log shipper may be in the group

class Descriptor {
 public:
  Descriptor(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

  int fd() const { return fd_.get(); }
  const std::string& path() const { return path_; }
  // 0 is success, else errno says why not.
  Status Done(std::string_view doing, int result) const {
    return result == 0 ? Status() : Fail(DiskError(doing, path_, errno));
  }

  // Returns the size of the file at the path. kNotFound if that is not the open file.
  Result<std::uint64_t> SizeByPath() {
    struct stat about {};
    if (!identity_) {
      if (auto done = Done("stat", ::fstat(fd_.get(), &about)); !done) return Fail(std::move(done).error());
      identity_ = {about.st_dev, about.st_ino};
    }
    if (auto done = Done("stat", ::stat(path_.c_str(), &about)); !done) return Fail(std::move(done).error());
    if (identity_ != std::pair(about.st_dev, about.st_ino)) return Fail(Error::NotFound(path_ + " was replaced"));
    return static_cast<std::uint64_t>(about.st_size);
  }

 private:
  UniqueFd fd_;
  std::string path_;
  std::optional<std::pair<dev_t, ino_t>> identity_;
};

class DiskFile final : public LedgerFile {
 public:
  DiskFile(int fd, std::string path) : file_(fd, std::move(path)) {}

  Result<std::uint64_t> Size() override {
    struct stat about {};
    if (auto done = file_.Done("stat", ::fstat(file_.fd(), &about)); !done) return Fail(std::move(done).error());
    return static_cast<std::uint64_t>(about.st_size);
  }
  Result<std::uint64_t> SizeByPath() override { return file_.SizeByPath(); }
  Result<std::size_t> Read(std::uint64_t offset, char* to, std::size_t bytes) override {
    for (;;) {
      const ssize_t read = ::pread(file_.fd(), to, bytes, static_cast<off_t>(offset));
      if (read >= 0) return static_cast<std::size_t>(read);
      if (errno != EINTR) return Fail(DiskError("read", file_.path(), errno));
    }
  }
  Status Write(std::uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t written = ::pwrite(file_.fd(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return Fail(DiskError("write", file_.path(), errno));
      bytes.remove_prefix(static_cast<std::size_t>(written));
      offset += static_cast<std::uint64_t>(written);
    }
    return {};
  }
  Status Truncate(std::uint64_t size) override {
    return file_.Done("shorten", ::ftruncate(file_.fd(), static_cast<off_t>(size)));
  }
  Status Sync() override { return file_.Done("sync", ::fdatasync(file_.fd())); }

 private:
  Descriptor file_;
};

class DiskFolder final : public LedgerFolder {
 public:
  DiskFolder(int fd, std::string path) : folder_(fd, std::move(path)) {}

  std::string path() const override { return folder_.path(); }

  Status Lock() override {
    const int fd = ::openat(folder_.fd(), kLock, O_RDWR | O_CREAT | O_CLOEXEC, kFileMode);
    if (fd < 0) return Fail(DiskError("open", PathOf(kLock), errno));
    lock_ = UniqueFd(fd);
    if (::flock(fd, LOCK_EX | LOCK_NB) == 0) return {};
    if (errno != EWOULDBLOCK) return Fail(DiskError("lock", PathOf(kLock), errno));
    return Fail(Error::Conflict(fmt::format("lock {}: another process writes this ledger", PathOf(kLock))));
  }

  Result<std::vector<std::string>> List() override {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(folder_.path(), error), end; !error && at != end; at.increment(error))
      names.push_back(at->path().filename());
    if (error) return Fail(DiskError("list", folder_.path(), error.value()));
    return names;
  }

  Result<std::unique_ptr<LedgerFile>> Open(const std::string& name) override { return OpenFile(name, O_RDWR); }
  Result<std::unique_ptr<LedgerFile>> Create(const std::string& name) override {
    if (const auto there = folder_.SizeByPath(); !there) {
      if (there.error().kind != ErrorKind::kNotFound) return Fail(there.error());
      return Fail(Error::Transient(fmt::format(
          "the folder {} was moved, removed or replaced: move it back, or restart the service", folder_.path())));
    }
    return OpenFile(name, O_RDWR | O_CREAT | O_EXCL);
  }
  Status Sync() override { return folder_.Done("sync", ::fsync(folder_.fd())); }

 private:
  std::string PathOf(const std::string& name) const { return folder_.path() + "/" + name; }
  Result<std::unique_ptr<LedgerFile>> OpenFile(const std::string& name, int flags) {
    const int fd = ::openat(folder_.fd(), name.c_str(), flags | O_CLOEXEC | O_NOFOLLOW, kFileMode);
    if (fd < 0) return Fail(DiskError("open", PathOf(name), errno));
    return std::make_unique<DiskFile>(fd, PathOf(name));
  }

  Descriptor folder_;
  UniqueFd lock_;
};

Status MakeFolder(const std::string& path) {
  if (::mkdir(path.c_str(), kFolderMode) != 0) return errno == EEXIST ? Status() : Fail(DiskError("make", path, errno));
  // The new name is on the disk before anything in it is relied on.
  const std::string above = std::filesystem::absolute(path + "/..").lexically_normal();
  return SyncFolder(above.c_str()) ? Status() : Fail(DiskError("sync", above, errno));
}

}  // namespace

Result<std::unique_ptr<LedgerFolder>> OpenLedgerFolder(const std::string& path) {
  if (auto made = MakeFolder(path); !made) return Fail(std::move(made).error());
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return Fail(DiskError("open", path, errno));
  return std::make_unique<DiskFolder>(fd, path);
}

std::string SegmentName(std::uint64_t first) { return fmt::format("{}{:012}{}", kBegin, first, kEnd); }

std::optional<std::uint64_t> FirstOf(std::string_view name) {
  if (!name.starts_with(kBegin) || !name.ends_with(kEnd) || name.size() <= kBegin.size() + kEnd.size())
    return std::nullopt;
  const std::string_view digits = name.substr(kBegin.size(), name.size() - kBegin.size() - kEnd.size());
  const auto first = ParseNumber<std::uint64_t>(digits);
  // Accept only the canonical name, and not a copy such as ledger-1.jsonl.
  if (!first || SegmentName(*first) != name) return std::nullopt;
  return first;
}

std::vector<SegmentFile> SegmentsAmong(const std::vector<std::string>& names) {
  std::vector<SegmentFile> segments;
  for (const std::string& name : names)
    if (const auto first = FirstOf(name)) segments.push_back({*first, name});
  std::ranges::sort(segments, {}, &SegmentFile::first);
  return segments;
}

}  // namespace rempart::keys
