#include "src/http/server/worker_pool.h"

#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "src/base/log.h"

namespace rempart::http {
namespace {

constexpr int kIdleThreadTimeout = 10'000;  // ms
constexpr int kLowPriorityThreads = 16, kMaxDoublings = 12;
constexpr std::int64_t kLowPriorityWork = 2'000'000;  // ns of CPU that a pool's threads have to do together

#ifdef REMPART_SANITIZED
constexpr std::size_t kStack = 16 * kServiceStack;
#else
constexpr std::size_t kStack = kServiceStack;
#endif

int CountCpus() {
  cpu_set_t cpus;
  return sched_getaffinity(0, sizeof cpus, &cpus) == 0 ? CPU_COUNT(&cpus) : 1;
}

// Each event is delivered once, to one thread.
bool Control(int epoll, int what, int fd, void* connection) {
  epoll_event event{.events = EPOLLIN | EPOLLRDHUP | EPOLLONESHOT, .data = {.ptr = connection}};
  return epoll_ctl(epoll, what, fd, &event) == 0;
}

}  // namespace

WorkerPool::WorkerPool(Serve serve, Priority priority)
    : serve_(std::move(serve)),
      priority_(priority),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      end_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  epoll_event event{.events = EPOLLIN, .data = {.ptr = nullptr}};
  ready_ = epoll_ctl(epoll_, EPOLL_CTL_ADD, end_, &event) == 0 && AddThread();
}

WorkerPool::~WorkerPool() {
  const std::uint64_t once = 1;
  if (write(end_, &once, sizeof once) != sizeof once) log::Error("cannot signal the HTTPS worker threads to stop");
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return threads_ == 0; });
  const auto last = left_;
  lock.unlock();
  if (last) pthread_join(*last, nullptr);
  close(end_);
  close(epoll_);
}

bool WorkerPool::Await(int fd, void* connection) const { return Control(epoll_, EPOLL_CTL_ADD, fd, connection); }
bool WorkerPool::AwaitAgain(int fd, void* connection) const { return Control(epoll_, EPOLL_CTL_MOD, fd, connection); }
void WorkerPool::Forget(int fd) const { epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr); }

void WorkerPool::CheckProgress() {
  if (priority_ != Priority::kLow) return;
  const std::uint64_t served = served_;
  // Threads that got no CPU look the same, so the limit grows in steps.
  const bool blocked = std::exchange(served_before_, served) == served && waiting_ == 0;
  blocked_ = blocked ? std::min(blocked_ + 1, kMaxDoublings) : 0;
  if (blocked) AddThread();
}

int WorkerPool::ThreadLimit() const {
  if (priority_ == Priority::kNormal) return std::numeric_limits<int>::max();
  static const int cpus = CountCpus();
  const std::int64_t by_cost = kLowPriorityWork / std::max<std::int64_t>(cost_, 1);
  return std::max(cpus, static_cast<int>(std::min<std::int64_t>(by_cost, kLowPriorityThreads))) * (1 << blocked_);
}

// std::thread cannot set the stack size.
bool WorkerPool::AddThread() {
  {
    const std::scoped_lock lock(mutex_);
    if (threads_ >= ThreadLimit()) return false;
    ++threads_;
  }
  const auto run = [](void* pool) -> void* {
    static_cast<WorkerPool*>(pool)->Run();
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

void WorkerPool::Run() {
  // Needs no privilege, and cannot be undone without one. Where it fails, the limit of threads still helps.
  if (const sched_param none{}; priority_ == Priority::kLow) pthread_setschedparam(pthread_self(), SCHED_IDLE, &none);
  ThreadBuffers buffers;
  for (;;) {
    epoll_event event{};
    ++waiting_;
    const int ready = epoll_wait(epoll_, &event, 1, kIdleThreadTimeout);
    const int others = --waiting_;
    if (ready == 0 && others > 0) break;
    if (ready <= 0) continue;
    if (event.data.ptr == nullptr) break;
    if (others == 0) AddThread();
    const std::chrono::nanoseconds cost = serve_(event.data.ptr, buffers);
    if (priority_ == Priority::kNormal) continue;
    ++served_;
    cost_ += (cost.count() - cost_) / 8;
    if (Leave(true)) return;
  }
  Leave(false);
}

// Each thread that ends joins the one that ended before; the last is left to the destructor.
bool WorkerPool::Leave(bool only_if_surplus) {
  std::optional<pthread_t> before;
  {
    const std::scoped_lock lock(mutex_);
    // The limit follows the cost of requests, and a new thread's first one costs several times more. Without this
    // margin, threads would end and start all the time.
    if (const int limit = ThreadLimit(); only_if_surplus && threads_ - limit <= limit / 2) return false;
    before = std::exchange(left_, pthread_self());
    --threads_;
    changed_.notify_all();
  }
  if (before) pthread_join(*before, nullptr);
  return true;
}

}  // namespace rempart::http
