#include "src/http/service.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <exception>
#include <limits>
#include <list>
#include <mutex>
#include <thread>
#include <unordered_map>
#include <utility>

#include "src/base/log.h"
#include "src/http/listening.h"
#include "src/http/server_tls.h"
#include "src/http/service_crew.h"
#include "src/http/service_exchange.h"

namespace rempart::http {
namespace {

using std::chrono::milliseconds;

constexpr auto kGrace = milliseconds(500);      // for handlers at work when the service ends
constexpr auto kShortOfAll = milliseconds(50);  // until descriptors or memory are asked for again

std::string AddressOf(const sockaddr_storage& socket) {
  char text[INET6_ADDRSTRLEN] = "";
  if (socket.ss_family == AF_INET) {
    inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in&>(socket).sin_addr, text, sizeof text);
    return text;
  }
  const in6_addr& address = reinterpret_cast<const sockaddr_in6&>(socket).sin6_addr;
  // An IPv4 address, come to a socket for both.
  if (IN6_IS_ADDR_V4MAPPED(&address))
    inet_ntop(AF_INET, &address.s6_addr[12], text, sizeof text);
  else
    inet_ntop(AF_INET6, &address, text, sizeof text);
  return text;
}

class TlsService final : public Service {
 public:
  TlsService(ServiceOptions options, ServiceHandler handler, Metrics& metrics, const Listening& listening,
             std::unique_ptr<ServerTls> tls)
      : options_(std::move(options)),
        handler_(std::move(handler)),
        metrics_(metrics),
        tls_(std::move(tls)),
        listening_(listening),
        acceptor_([this] { Accept(); }) {}

  ~TlsService() override {
    {
      const std::scoped_lock lock(mutex_);
      stop_.request_stop();
      changed_.notify_all();
    }
    shutdown(listening_.fd, SHUT_RDWR);  // wakes the acceptor
    acceptor_.join();
    close(listening_.fd);
    std::unique_lock lock(mutex_);
    const auto all_gone = [this] { return seats_.empty(); };
    ShutAll(SHUT_RD);  // nobody is read from any more; answers still leave
    if (changed_.wait_for(lock, kGrace, all_gone)) return;
    ShutAll(SHUT_RDWR);
    changed_.wait(lock, all_gone);
  }

  int port() const override { return listening_.port; }
  bool ready() const { return crew_.ready(); }

 private:
  // What a connection takes up.
  struct Seat final : ServiceWatcher {
    Seat(TlsService& from, int socket, std::string address)
        : service(from),
          fd(socket),
          peer(std::move(address)),
          since(Now()),
          connection(fd, peer, from.ground_, *this) {}
    void Working() override { since = kAtWork; }
    // Whoever looks for a seat first says so and then looks at `since`; here it is the other way round.
    void Waiting() override {
      since = Now();
      if (service.looking_) service.Tell();
    }
    static std::int64_t Now() { return Clock::now().time_since_epoch().count(); }

    // Held by the thread that serves the connection, until epoll has it again. epoll may wake the next thread before
    // epoll_ctl returns, and that thread must not close the descriptor yet.
    std::mutex serving;
    static constexpr std::int64_t kAtWork = std::numeric_limits<std::int64_t>::max();
    TlsService& service;
    const int fd;
    const std::string peer;
    std::atomic<std::int64_t> since;  // when it began to wait for its peer, or kAtWork
    bool given_up = false;            // shut down, and soon gone
    std::list<Seat>::iterator place;
    ServedConnection connection;
  };

  void Tell() {
    const std::scoped_lock lock(mutex_);
    changed_.notify_all();
  }

  void ShutAll(int how) {
    for (const Seat& seat : seats_) shutdown(seat.fd, how);
  }

  void Accept() {
    const auto& limits = options_.limits;
    const auto between =
        std::clamp(std::min(limits.idle_time, limits.request_time) / 8, milliseconds(10), milliseconds(1000));
    while (!stop_.stop_requested()) {
      pollfd listening{.fd = listening_.fd, .events = POLLIN, .revents = 0};
      if (poll(&listening, 1, GiveUpLate() ? static_cast<int>(between.count()) : -1) != 1) continue;
      sockaddr_storage address{};
      socklen_t size = sizeof address;
      const int fd = accept4(listening_.fd, reinterpret_cast<sockaddr*>(&address), &size, SOCK_CLOEXEC);
      if (fd >= 0) {
        Admit(fd, AddressOf(address));
      } else if (errno != EINTR && errno != ECONNABORTED) {
        Pause();
      }
    }
  }

  // Those from which nothing has come for too long. Whether there are others.
  bool GiveUpLate() {
    const std::scoped_lock lock(mutex_);
    const auto now = Clock::now();
    const std::int64_t idle = (now - options_.limits.idle_time).time_since_epoch().count();
    const std::int64_t mute = (now - options_.limits.request_time).time_since_epoch().count();
    const std::int64_t unread = (now - kGrace).time_since_epoch().count();
    for (Seat& seat : seats_) {
      if (seat.given_up && seat.since < unread) shutdown(seat.fd, SHUT_RDWR);
      if (!seat.given_up && seat.since < (seat.connection.has_tls() ? idle : mute)) GiveUp(seat);
    }
    return !seats_.empty();
  }

  // An answer that is being sent still leaves, unless its client does not read it within kGrace.
  void GiveUp(Seat& seat) {
    seat.given_up = true;
    ++given_up_;
    shutdown(seat.fd, SHUT_RD);  // which makes it ready: the crew sees to the rest
  }

  // Out of descriptors, most likely.
  void Pause() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kShortOfAll, [this] { return stop_.stop_requested(); });
  }

  void Admit(int fd, std::string peer) {
    std::unique_lock lock(mutex_);
    if (!FindRoom()) {
      looking_ = true;
      changed_.wait(lock, [this] { return stop_.stop_requested() || FindRoom(); });
      looking_ = false;
    }
    Seat& seat = seats_.emplace_back(*this, fd, std::move(peer));
    seat.place = std::prev(seats_.end());
    metrics_.connections.Set(static_cast<double>(seats_.size()));
    lock.unlock();
    std::unique_lock serving(seat.serving);
    if (!stop_.stop_requested() && crew_.Await(fd, &seat)) return;
    serving.unlock();
    Leave(seat);
  }

  // Gives up a connection where there are too many. False: all are at work.
  bool FindRoom() {
    if (static_cast<int>(seats_.size()) - given_up_ < options_.limits.connections) return true;
    std::unordered_map<std::string_view, int> of_peer;
    for (const Seat& seat : seats_) {
      if (!seat.given_up) ++of_peer[seat.peer];
    }
    Seat* chosen = nullptr;
    std::pair<int, std::int64_t> worst;
    for (Seat& seat : seats_) {
      const std::int64_t since = seat.since;
      if (seat.given_up || since == Seat::kAtWork) continue;
      const std::pair claim(of_peer[seat.peer], -since);
      if (chosen != nullptr && claim <= worst) continue;
      chosen = &seat;
      worst = claim;
    }
    if (chosen != nullptr) GiveUp(*chosen);
    return chosen != nullptr;
  }

  // On a thread of the crew.
  void Serve(Seat& seat, ServiceDesk& desk) {
    std::unique_lock serving(seat.serving);
    seat.since = Seat::Now();
    bool goes_on = false;
    try {
      goes_on = seat.connection.Serve(desk);
    } catch (const std::exception& e) {  // out of memory
      log::Error("a connection failed", {{"peer", seat.peer}, {"error", e.what()}});
    }
    if (goes_on && crew_.AwaitAgain(seat.fd, &seat)) return;
    serving.unlock();
    Leave(seat);
  }

  void Leave(Seat& seat) {
    const std::scoped_lock lock(mutex_);
    if (seat.given_up) --given_up_;
    const int fd = seat.fd;
    seats_.erase(seat.place);  // from here on nobody shuts this descriptor down
    close(fd);
    metrics_.connections.Set(static_cast<double>(seats_.size()));
    changed_.notify_all();
  }

  const ServiceOptions options_;
  const ServiceHandler handler_;
  ServiceMetrics metrics_;
  const std::unique_ptr<ServerTls> tls_;
  const Listening listening_;
  std::stop_source stop_;
  BodyRoom bodies_{options_.limits.bodies_bytes};
  const ServiceGround ground_{options_, *tls_, handler_, stop_.get_token(), bodies_, metrics_};

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::list<Seat> seats_;
  int given_up_ = 0;  // of them

  std::atomic<bool> looking_ = false;  // for a seat
  ServiceCrew crew_{[this](void* seat, ServiceDesk& desk) { Serve(*static_cast<Seat*>(seat), desk); }};
  std::thread acceptor_;
};

}  // namespace

Result<std::unique_ptr<Service>> Service::Listen(ServiceOptions options, ServiceHandler handler, Metrics& metrics) {
  auto tls = ServerTls::Read(options.certificate_file, options.key_file);
  if (!tls) return Fail(std::move(tls).error());
  const auto listening = ListenOn(options.address);
  if (!listening) return Fail(listening.error());
  auto service =
      std::make_unique<TlsService>(std::move(options), std::move(handler), metrics, *listening, *std::move(tls));
  if (!service->ready()) return Fail(Error::Transient("no thread for the HTTPS service"));
  return service;
}

}  // namespace rempart::http
