#include "src/pkcs11/token_sync.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "src/base/unique_fd.h"

namespace rempart::pkcs11 {
namespace {

// The kernel writes older changes back by itself, after 30 seconds by default.
constexpr std::chrono::minutes kRecentWrite{10};

template <class F>
void ForEachEntry(const std::filesystem::path& folder, F visit) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) visit(*at);
}

// The kernel takes some 10 ms to release it when the process dies, and releases high descriptors first. So it gets one
// above those of clients: else the process outlives its connections, and strace hangs if it detaches just then.
int OpenInotify() {
  constexpr int kAboveConnections = 4096;
  const int low = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  const int high = low < 0 ? -1 : ::fcntl(low, F_DUPFD_CLOEXEC, kAboveConnections);
  if (high < 0) return low;
  ::close(low);
  return high;
}

Status SyncPath(const std::string& path) {
  const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  const int error = fd && ::fsync(fd.get()) == 0 ? 0 : errno;
  // A file that we cannot open is not of a token that this process uses.
  if (error == 0 || error == ENOENT || error == EACCES) return {};
  return Fail(Error::Transient("sync " + path + ": " + std::generic_category().message(error)));
}

}  // namespace

TokenSync::~TokenSync() {
  if (inotify_ >= 0) ::close(inotify_);
}

Status TokenSync::Sync() {
  if (folder_.empty()) return {};
  if (!ReadEvents()) {
    Watch();
    AddRecentFiles();
  }
  for (auto it = dirty_.begin(); it != dirty_.end(); it = dirty_.erase(it))
    if (Status synced = SyncPath(*it); !synced) return synced;
  return {};
}

Status TokenSync::SyncRemovals() {
  if (folder_.empty()) return {};
  ForEachEntry(folder_, [&](const std::filesystem::directory_entry& token) { dirty_.insert(token.path().string()); });
  return Sync();
}

// Without inotify (its instances are limited), each Sync looks at all files.
void TokenSync::Watch() {
  if (inotify_ < 0) inotify_ = OpenInotify();
  watched_.clear();
  bool all = true;
  ForEachEntry(folder_, [&](const std::filesystem::directory_entry& token) {
    const int watch = ::inotify_add_watch(inotify_, token.path().c_str(), IN_MODIFY | IN_ONLYDIR);
    if (watch >= 0) watched_[watch] = token.path();
    all = all && (watch >= 0 || errno == ENOTDIR || errno == EACCES);
  });
  if (!all) watched_.clear();
}

// False if changes may have been missed.
bool TokenSync::ReadEvents() {
  if (watched_.empty()) return false;
  bool complete = true;
  std::array<char, 16 * 1024> buffer;
  for (ssize_t size = 0; (size = ::read(inotify_, buffer.data(), buffer.size())) > 0;) {
    for (std::size_t at = 0; at < static_cast<std::size_t>(size);) {
      inotify_event event;
      std::memcpy(&event, &buffer[at], sizeof event);
      const std::string_view name = event.len > 0 ? &buffer[at + sizeof event] : "";
      at += sizeof event + event.len;
      const auto token = watched_.find(event.wd);
      if (token == watched_.end() || (event.mask & IN_MODIFY) == 0) {
        complete = false;
      } else if (name.ends_with(".object")) {
        dirty_.insert({token->second, token->second + "/" + std::string(name)});
      }
    }
  }
  return complete;
}

void TokenSync::AddRecentFiles() {
  const auto since = std::filesystem::file_time_type::clock::now() - kRecentWrite;
  ForEachEntry(folder_, [&](const std::filesystem::directory_entry& token) {
    ForEachEntry(token.path(), [&](const std::filesystem::directory_entry& file) {
      std::error_code error;
      if (file.path().extension() == ".object" && file.last_write_time(error) >= since)
        dirty_.insert({folder_, token.path().string(), file.path().string()});
    });
  });
}

}  // namespace rempart::pkcs11
