#include "operator/main/keys/kms_socket.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "src/base/unique_fd.h"

namespace rempart {
namespace {

constexpr int kFirstActivatedFd = 3;

std::unexpected<Error> SystemFailure(const std::string& doing) {
  return Fail(Error::Transient(doing + ": " + std::generic_category().message(errno)));
}

Result<sockaddr_un> AddressOf(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.empty() || path.size() >= sizeof(address.sun_path))
    return Fail(Error::Invalid("the socket's path " + path + " must have 1 to 107 bytes"));
  path.copy(address.sun_path, path.size());
  return address;
}

UniqueFd NewSocket() { return UniqueFd(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)); }

Result<UniqueFd> OpenFolder(const std::string& path) {
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return SystemFailure("create the folder " + path);
  UniqueFd folder(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return SystemFailure("open the folder " + path);
  return folder;
}

Status RemoveStaleSocket(const std::string& path) {
  struct stat file {};
  if (lstat(path.c_str(), &file) != 0) return {};
  if (!S_ISSOCK(file.st_mode)) return Fail(Error::Conflict(path + " exists and is not a socket: remove it"));
  const auto other = ConnectUnix(path);
  if (other) return Fail(Error::Conflict("another process listens on " + path + ": stop it, or use another path"));
  if (other.error().kind != ErrorKind::kNotFound) return Fail(other.error());
  if (unlink(path.c_str()) != 0) return SystemFailure("remove the stale socket " + path);
  return {};
}

int SocketOption(int fd, int name) {
  int value = -1;
  socklen_t size = sizeof(value);
  return getsockopt(fd, SOL_SOCKET, name, &value, &size) == 0 ? value : -1;
}

}  // namespace

Result<UniqueFd> LockFolder(const std::string& path) {
  auto folder = OpenFolder(path);
  if (!folder || flock(folder->get(), LOCK_EX | LOCK_NB) == 0) return folder;
  if (errno == EWOULDBLOCK) return Fail(Error::Conflict("another process uses the state folder " + path));
  return SystemFailure("lock " + path);
}

Result<UniqueFd> ConnectUnix(const std::string& path) {
  const auto address = AddressOf(path);
  if (!address) return Fail(address.error());
  UniqueFd fd = NewSocket();
  if (!fd) return SystemFailure("create a socket");
  if (connect(fd.get(), reinterpret_cast<const sockaddr*>(&*address), sizeof(*address)) == 0) return fd;
  if (errno == ENOENT || errno == ECONNREFUSED) return Fail(Error::NotFound("no process listens on " + path));
  return SystemFailure("connect to " + path);
}

Result<UniqueFd> TakeActivatedSocket() {
  const char* const pid = std::getenv("LISTEN_PID");
  const char* const count = std::getenv("LISTEN_FDS");
  if (pid == nullptr || count == nullptr || pid != std::to_string(getpid())) return UniqueFd();
  // Never TCP: the protocol has no authentication but the file's mode.
  const int fd = kFirstActivatedFd;
  if (std::string_view(count) != "1" || SocketOption(fd, SO_DOMAIN) != AF_UNIX ||
      SocketOption(fd, SO_TYPE) != SOCK_STREAM || SocketOption(fd, SO_ACCEPTCONN) != 1)
    return Fail(Error::Invalid("LISTEN_FDS: expected one unix socket: give the socket unit one ListenStream=PATH"));
  if (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)
    return SystemFailure("take over the socket from systemd");
  return UniqueFd(fd);
}

UnixListener::~UnixListener() {
  if (OwnsFile()) unlink(path_.c_str());
}

bool UnixListener::OwnsFile() const {
  struct stat file {};
  return file_ && lstat(path_.c_str(), &file) == 0 && file_ == std::pair(file.st_dev, file.st_ino);
}

Status UnixListener::Listen() {
  if (path_.empty() || OwnsFile()) return {};
  const auto address = AddressOf(path_);
  if (!address) return Fail(address.error());
  const std::string parent = std::filesystem::path(path_).parent_path();
  if (const auto folder = OpenFolder(parent.empty() ? "." : parent); !folder) return Fail(folder.error());
  // Without this lock, a second process could remove our socket as stale before we listen on it.
  const UniqueFd turn(open((path_ + ".lock").c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!turn || flock(turn.get(), LOCK_EX) != 0) return SystemFailure("lock " + path_ + ".lock");
  if (Status removed = RemoveStaleSocket(path_); !removed) return removed;
  UniqueFd fd = NewSocket();
  struct stat file {};
  // Linux gives the file the socket's mode, so it is never open to others.
  if (!fd || fchmod(fd.get(), 0600) != 0 ||
      bind(fd.get(), reinterpret_cast<const sockaddr*>(&*address), sizeof(*address)) != 0 ||
      chmod(path_.c_str(), 0600) != 0 || listen(fd.get(), SOMAXCONN) != 0 || lstat(path_.c_str(), &file) != 0)
    return SystemFailure("listen on " + path_);
  fd_ = std::move(fd);
  file_ = std::pair(file.st_dev, file.st_ino);
  return {};
}

UniqueFd UnixListener::Accept(std::chrono::milliseconds longest) {
  const int timeout = static_cast<int>(longest.count());
  pollfd waiting{.fd = fd_.get(), .events = POLLIN};  // without a socket, this only waits
  if (poll(&waiting, 1, timeout) <= 0) return UniqueFd();
  UniqueFd connection(accept4(fd_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!connection && errno != EAGAIN) poll(nullptr, 0, timeout);  // out of descriptors: do not spin
  return connection;
}

}  // namespace rempart
