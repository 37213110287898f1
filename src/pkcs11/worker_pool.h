// Runs PKCS#11 calls on worker threads, so that a module that hangs cannot block a caller beyond its deadline.
// Internal to this folder; a Token owns the pool.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/pkcs11/answer.h"
#include "src/pkcs11/event.h"
#include "src/pkcs11/lane.h"
#include "src/pkcs11/token_login.h"

namespace rempart::pkcs11 {

// One call into the module. The caller and the worker share it, since either may leave first. So it owns its inputs and
// its result.
class Call {
 public:
  // `repeatable`: retry once if the login is lost during the call. `longest`: the caller's timeout.
  Call(bool repeatable, Duration longest) : repeatable_(repeatable), longest_(longest) {}
  virtual ~Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

 protected:
  // Calls the module. Returns the failure, valid as long as this object, or nullptr. It never returns Standing::kOdd:
  // Run itself must find out whether the login was lost.
  virtual const Failure* Run(Lane& lane) = 0;

 private:
  friend class WorkerPool;
  const bool repeatable_;
  const Duration longest_;
  // Guarded by the pool's mutex until `over_` is set.
  bool begun_ = false, repeated_ = false;
  std::optional<Error> undone_;  // why Run was not called
  Event over_;
};

// Thread-safe. Also connects and reconnects: one thread does that, while no other is inside the module. Each running
// call has a session. If the HSM allows too few, calls wait for one in the order of their arrival.
//
// A hand-over's cost was measured (tests/bench/hsm_calls.cc; two cores, SoftHSM, callers that do other work between
// their calls). Encrypting 32 bytes takes 12 to 16 µs of CPU when callers enter the module themselves. On a worker
// thread it takes 27 to 31 µs with 16 and 64 callers, and 25 to 58 µs with one, where both threads are woken each
// time. The rest of a request takes about as long, so callers that may hang (MayHang) call the module directly.
class WorkerPool {
 public:
  // `opened` is called with each new login, before it is used.
  WorkerPool(const TokenOptions& options, TokenLogin& login, std::function<void()> opened, Clock& clock);

  // `keep` owns this object and all that the workers need, since a worker that hangs outlives the Token.
  void Start(const std::shared_ptr<void>& keep);
  // Waits up to the deadline for all calls to return and the login to close. Threads that hang are abandoned.
  void Stop();

  // Returns OK if `call` has run. Waits at most the call's timeout, unless the thread is marked with MayHang.
  Status Do(const std::shared_ptr<Call>& call);

  // See Token::Stuck.
  Duration Stuck();
  // Returns the sessions that the token names as its limit, or fewer if it has recently refused one. 0 if neither.
  int SessionLimit();

 private:
  enum class State {
    kUnavailable,  // the first call after next_try_ reconnects
    kOpening,      // a thread is connecting
    kUp,
    kRefused,  // the PIN was refused; final
  };
  using Lock = std::unique_lock<std::mutex>;

  void Wait(Call& call, MonoTime start);
  bool DoHere(Call& call);
  void Work(Event& event);
  Standing Enter(Call& call, Lock& lock);
  std::unique_ptr<Lane> TakeLane();
  bool LowerLimit();
  int AllowedCalls() const;
  void OpenLogin(Lock& lock);
  void Lose(const Error& why);
  void Undo(const Error& why);
  void CloseIfLast(Lock& lock);
  bool CanWork() const;
  Event* Another(bool in_any_case);
  static Error Hanging(Duration longest);

  const TokenOptions& options_;
  const int most_;  // the limit of concurrent calls, and of workers
  TokenLogin& login_;
  const std::function<void()> opened_;
  Clock& clock_;

  std::mutex mutex_;  // guards the members below; never held during a call into the module
  std::condition_variable closed_;
  std::weak_ptr<void> keep_;
  std::deque<std::shared_ptr<Call>> waiting_;
  std::vector<std::thread> started_;
  std::vector<Event*> idle_;                  // sleeping workers; the last one is woken first
  std::vector<std::unique_ptr<Lane>> lanes_;  // free lanes; the last one is used first
  State state_ = State::kUnavailable;
  Error why_;  // the cause of kUnavailable or kRefused
  MonoTime next_try_{};
  MonoTime moved_{};   // when somebody last entered or left the module
  Duration usual_{0};  // moving average of a call's duration
  int limit_;          // of concurrent calls: AllowedCalls, or fewer after the HSM refused a session
  MonoTime raise_limit_at_{};
  int granted_sessions_ = 0;  // when the HSM last refused one
  MonoTime forget_granted_at_{};
  int failed_ = 0;   // consecutive logins on which nothing worked
  int inside_ = 0;   // threads that are in the module
  int threads_ = 0;  // worker threads that have not exited
  bool stopping_ = false, is_closed_ = false;
};

}  // namespace rempart::pkcs11
