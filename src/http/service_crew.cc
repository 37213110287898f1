#include "src/http/service_crew.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

#include "src/base/log.h"

namespace rempart::http {
namespace {

constexpr int kPatience = 10'000;  // ms

#ifdef REMPART_SANITIZED
constexpr std::size_t kStack = 16 * kServiceStack;
#else
constexpr std::size_t kStack = kServiceStack;
#endif

// One thread is told of each event, once.
bool Control(int epoll, int what, int fd, void* connection) {
  epoll_event event{.events = EPOLLIN | EPOLLRDHUP | EPOLLONESHOT, .data = {.ptr = connection}};
  return epoll_ctl(epoll, what, fd, &event) == 0;
}

}  // namespace

ServiceCrew::ServiceCrew(Serve serve)
    : serve_(std::move(serve)), epoll_(epoll_create1(EPOLL_CLOEXEC)), end_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  epoll_event event{.events = EPOLLIN, .data = {.ptr = nullptr}};
  ready_ = epoll_ctl(epoll_, EPOLL_CTL_ADD, end_, &event) == 0 && Hire();
}

ServiceCrew::~ServiceCrew() {
  const std::uint64_t once = 1;
  if (write(end_, &once, sizeof once) != sizeof once) log::Error("the service's threads cannot be told to end");
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return threads_ == 0; });
  const auto last = left_;
  lock.unlock();
  if (last) pthread_join(*last, nullptr);
  close(end_);
  close(epoll_);
}

bool ServiceCrew::Await(int fd, void* connection) const { return Control(epoll_, EPOLL_CTL_ADD, fd, connection); }
bool ServiceCrew::AwaitAgain(int fd, void* connection) const { return Control(epoll_, EPOLL_CTL_MOD, fd, connection); }

// std::thread cannot be told how large a stack to take.
bool ServiceCrew::Hire() {
  {
    const std::scoped_lock lock(mutex_);
    ++threads_;
  }
  const auto run = [](void* crew) -> void* {
    static_cast<ServiceCrew*>(crew)->Run();
    return nullptr;
  };
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStack);
  pthread_t thread{};
  const int error = pthread_create(&thread, &attributes, run, this);
  pthread_attr_destroy(&attributes);
  if (error == 0) return true;
  log::Warn("cannot start an HTTPS worker thread", {{"errno", error}});
  const std::scoped_lock lock(mutex_);
  --threads_;
  return false;
}

void ServiceCrew::Run() {
  ServiceDesk desk;
  for (;;) {
    epoll_event event{};
    ++waiting_;
    const int ready = epoll_wait(epoll_, &event, 1, kPatience);
    const int others = --waiting_;
    if (ready == 0 && others > 0) break;
    if (ready <= 0) continue;
    if (event.data.ptr == nullptr) break;
    if (others == 0) Hire();
    serve_(event.data.ptr, desk);
  }
  Leave();
}

// Each thread that ends joins the one that ended before; the last is left to the destructor.
void ServiceCrew::Leave() {
  std::optional<pthread_t> before;
  {
    const std::scoped_lock lock(mutex_);
    before = std::exchange(left_, pthread_self());
    --threads_;
    changed_.notify_all();
  }
  if (before) pthread_join(*before, nullptr);
}

}  // namespace rempart::http
