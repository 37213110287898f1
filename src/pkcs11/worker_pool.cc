#include "src/pkcs11/worker_pool.h"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>

#include "src/base/log.h"

namespace rempart::pkcs11 {

namespace {

constexpr std::chrono::milliseconds kFirstPause{100};
constexpr std::chrono::milliseconds kLongestPause{2'000};
constexpr std::chrono::microseconds kQuick{200};
constexpr std::chrono::milliseconds kFirstPoll{1};
constexpr std::chrono::milliseconds kStuck{100};
constexpr std::chrono::seconds kAskForMoreSessions{10};  // other processes may have closed theirs
// Longer, because callers that respect the limit cause no further refusal.
constexpr std::chrono::minutes kRefusedSessionCounts{10};
constexpr std::chrono::seconds kLockedPause{30};  // between logins, if only a login shows that the user is locked

thread_local bool may_hang = false;

// Returns the backoff after `failed` failures. The first has none, since one reconnect fixes most of them.
std::chrono::milliseconds Pause(int failed) {
  if (failed <= 1) return std::chrono::milliseconds(0);
  return std::min(kLongestPause, kFirstPause * (1 << std::min(failed - 2, 10)));
}

void WakeWorker(Event* event) {
  if (event != nullptr) event->Set();
}

}  // namespace

MayHang::MayHang() : before_(std::exchange(may_hang, true)) {}
MayHang::~MayHang() { may_hang = before_; }

WorkerPool::WorkerPool(const TokenOptions& options, TokenLogin& login, std::function<void()> opened, Clock& clock)
    : options_(options),
      most_(std::max(1, options.threads)),
      login_(login),
      opened_(std::move(opened)),
      clock_(clock),
      limit_(most_) {}

void WorkerPool::Start(const std::shared_ptr<void>& keep) {
  const Lock lock(mutex_);
  keep_ = keep;
}

void WorkerPool::Stop() {
  Lock lock(mutex_);
  stopping_ = true;
  Undo(Error::Cancelled("the HSM connection is closing"));
  for (Event* const event : std::exchange(idle_, {})) event->Set();
  CloseIfLast(lock);
  const bool all = closed_.wait_for(lock, options_.deadline, [&] { return is_closed_; });
  std::vector<std::thread> threads = std::exchange(started_, {});
  lock.unlock();
  for (std::thread& thread : threads) {
    if (all) {
      thread.join();
    } else {
      thread.detach();
    }
  }
  if (!all) log::Warn("a call to the HSM hangs; abandoning its thread");
}

Status WorkerPool::Do(const std::shared_ptr<Call>& call) {
  if (may_hang && DoHere(*call)) return {};
  const MonoTime start = clock_.Mono();
  Event* another = nullptr;
  {
    const Lock lock(mutex_);
    if (stopping_) return Fail(Error::Cancelled("the HSM connection is closing"));
    // Not `start`: a login that was lost since then would look like a backoff.
    if (state_ == State::kRefused || (state_ == State::kUnavailable && clock_.Mono() < next_try_)) return Fail(why_);
    // Fail at once if the module has been blocked for longer than the deadline.
    if (!CanWork() && start - moved_ > options_.deadline) return Fail(Hanging(options_.deadline));
    waiting_.push_back(call);
    another = Another(false);
  }
  WakeWorker(another);
  Wait(*call, start);
  if (call->over_.is_set()) return call->undone_ ? Status(Fail(*std::move(call->undone_))) : Status();
  const Lock lock(mutex_);
  std::erase(waiting_, call);  // do not start a call that has timed out
  return Fail(Hanging(call->longest_));
}

Duration WorkerPool::Stuck() {
  const Lock lock(mutex_);
  return CanWork() ? Duration(0) : clock_.Mono() - moved_;
}

int WorkerPool::SessionLimit() {
  const Lock lock(mutex_);
  return clock_.Mono() < forget_granted_at_ ? granted_sessions_ : login_.max_sessions();
}

// The caller polls whether its call has started. If the running workers are blocked in the module, it wakes another.
void WorkerPool::Wait(Call& call, MonoTime start) {
  const MonoTime deadline = start + call.longest_;
  MonoTime now = start;
  for (Duration interval = kFirstPoll; now < deadline; interval *= 4) {
    if (call.over_.Await(std::min<Duration>(interval, deadline - now))) return;
    now = clock_.Mono();
    Event* another = nullptr;
    {
      const Lock lock(mutex_);
      const bool held =
          now - moved_ > kFirstPoll || interval > kFirstPoll;  // the first poll is early on a busy machine
      if (!call.begun_ && held) another = Another(true);
    }
    WakeWorker(another);
  }
}

Error WorkerPool::Hanging(Duration longest) {
  return Error::Transient("the HSM has not answered for " + FormatDuration(longest));
}

// A login requires that no thread is inside the module.
bool WorkerPool::CanWork() const {
  return state_ == State::kUp ? inside_ < limit_ : state_ != State::kOpening && inside_ == 0;
}

// Returns the event of an idle worker, to set after mutex_ is released, or null. May start a worker instead. One
// running worker serves many callers, which saves each a wake-up. More run if calls queue up or are slow, since a
// network HSM handles many at once.
Event* WorkerPool::Another(bool in_any_case) {
  if (waiting_.empty() || !CanWork()) return nullptr;
  const std::size_t awake = static_cast<std::size_t>(threads_) - idle_.size();
  if (!in_any_case && awake > 0 && usual_ <= kQuick && waiting_.size() <= awake) return nullptr;
  if (!idle_.empty()) {
    Event* const event = idle_.back();
    idle_.pop_back();
    return event;
  }
  if (threads_ == most_) return nullptr;
  try {
    started_.emplace_back([this, keep = keep_.lock()] {
      Event event;
      Work(event);
    });
    ++threads_;
  } catch (const std::system_error& e) {
    log::Warn("cannot start an HSM worker thread", {{"error", e.what()}});
  }
  return nullptr;
}

void WorkerPool::Work(Event& event) {
  Lock lock(mutex_);
  while (!stopping_) {
    if (waiting_.empty() || !CanWork()) {
      event.Reset();
      idle_.push_back(&event);
      lock.unlock();
      while (!event.Await(Duration::max())) continue;
      lock.lock();
    } else if (state_ == State::kRefused || (state_ == State::kUnavailable && clock_.Mono() < next_try_)) {
      Undo(why_);
    } else if (state_ == State::kUnavailable) {
      OpenLogin(lock);
    } else {
      const std::shared_ptr<Call> call = std::move(waiting_.front());
      waiting_.pop_front();
      call->begun_ = true;
      const Standing standing = Enter(*call, lock);
      if (standing == Standing::kSound) continue;
      const bool again = standing == Standing::kBusy || (call->repeatable_ && !std::exchange(call->repeated_, true));
      if (again && !stopping_) {
        call->begun_ = false;
        waiting_.push_front(call);
      } else {
        call->over_.Set();
      }
    }
  }
  --threads_;
  CloseIfLast(lock);
}

// Runs the call on the caller's thread. Returns false if it did not run, or must be retried.
bool WorkerPool::DoHere(Call& call) {
  Lock lock(mutex_);
  if (state_ != State::kUp || stopping_ || !CanWork()) return false;
  if (inside_ > 0 && clock_.Mono() - moved_ > kStuck) return false;  // do not let more callers hang
  if (inside_ + std::ssize(waiting_) >= limit_) return false;        // the free sessions are for the calls that wait
  const Standing standing = Enter(call, lock);
  CloseIfLast(lock);
  Event* const another = Another(false);  // somebody may have waited for this one to leave
  lock.unlock();
  WakeWorker(another);
  if (standing == Standing::kBusy) return false;
  if (standing != Standing::kLost || !call.repeatable_) return true;
  call.repeated_ = true;
  return false;
}

// Runs the call, and notifies its caller at once, unless the login was lost or the call must wait for a session.
Standing WorkerPool::Enter(Call& call, Lock& lock) {
  std::unique_ptr<Lane> lane = TakeLane();
  ++inside_;
  const MonoTime entered = moved_ = clock_.Mono();
  lock.unlock();
  const Failure* const failure = call.Run(*lane);
  const Standing standing = failure == nullptr ? Standing::kSound : failure->standing;
  const std::optional<Error> why = standing == Standing::kLost ? std::optional(failure->error) : std::nullopt;
  if (standing == Standing::kSound) call.over_.Set();  // the caller now owns the result
  lock.lock();
  --inside_;
  moved_ = clock_.Mono();
  usual_ += (moved_ - entered - usual_) / 8;
  if (standing == Standing::kBusy) {
    if (LowerLimit()) return standing;
    call.over_.Set();
    return Standing::kSound;
  }
  lanes_.push_back(std::move(lane));
  if (moved_ >= raise_limit_at_) limit_ = AllowedCalls();
  if (standing == Standing::kLost) {
    Lose(*why);
  } else {
    failed_ = 0;
  }
  return standing;
}

std::unique_ptr<Lane> WorkerPool::TakeLane() {
  if (lanes_.empty()) return std::make_unique<Lane>(login_);
  std::unique_ptr<Lane> lane = std::move(lanes_.back());
  lanes_.pop_back();
  return lane;
}

// The HSM refused a lane its session, so calls share the other lanes. Returns false if there is none to wait for.
bool WorkerPool::LowerLimit() {
  const int others = inside_ + static_cast<int>(lanes_.size());
  limit_ = std::clamp(others, 1, limit_);
  raise_limit_at_ = moved_ + kAskForMoreSessions;
  granted_sessions_ = limit_ + 1;
  forget_granted_at_ = moved_ + kRefusedSessionCounts;
  return others > 0;
}

// One session keeps the login, and runs no call.
int WorkerPool::AllowedCalls() const {
  int calls = most_;
  for (const int sessions : {options_.sessions, login_.max_sessions()})
    if (sessions > 0) calls = std::clamp(sessions - 1, 1, calls);
  return calls;
}

void WorkerPool::Lose(const Error& why) {
  if (state_ != State::kUp) return;
  state_ = State::kUnavailable;
  next_try_ = clock_.Mono();
  if (why.reason != kReconnectRequested) next_try_ += Pause(++failed_);
  why_ = Error::Transient("lost the connection to the HSM; reconnecting: " + why.message);
  log::Warn("reconnecting to the HSM", {{"token", options_.label}, {"error", why}});
}

void WorkerPool::OpenLogin(Lock& lock) {
  state_ = State::kOpening;
  ++inside_;
  moved_ = clock_.Mono();
  lock.unlock();
  Answer<void> opened = login_.Open();
  const bool refused = !opened && opened.error().error.reason == kPinRefused;
  if (opened) opened_();
  if (refused && options_.pin_refused) options_.pin_refused(opened.error().error);
  lock.lock();
  --inside_;
  moved_ = clock_.Mono();
  if (opened) {
    state_ = State::kUp;
    lanes_.clear();  // their sessions ended with the earlier login
    limit_ = AllowedCalls();
    log::Info("connected to the HSM", {{"token", options_.label}});
    return;
  }
  why_ = std::move(opened.error().error);
  state_ = refused ? State::kRefused : State::kUnavailable;
  next_try_ = clock_.Mono() + Pause(++failed_ + 1);
  if (opened.error().value == CKR_PIN_LOCKED) next_try_ += kLockedPause;
  log::Warn("the HSM is unavailable", {{"token", options_.label}, {"error", why_}});
  Undo(why_);
}

void WorkerPool::Undo(const Error& why) {
  for (const std::shared_ptr<Call>& call : std::exchange(waiting_, {})) {
    call->undone_ = why;
    call->over_.Set();
  }
}

void WorkerPool::CloseIfLast(Lock& lock) {
  if (!stopping_ || is_closed_ || threads_ > 0 || inside_ > 0) return;
  ++inside_;
  lock.unlock();
  login_.Close();
  lock.lock();
  --inside_;
  is_closed_ = true;
  closed_.notify_all();
}

}  // namespace rempart::pkcs11
