#include "operator/keys/kms/recorder.h"

#include <utility>

#include "src/base/log.h"

namespace rempart::keys::kms {

Recorder::Recorder(LedgerOpener open, Clock& clock, Metrics& metrics)
    : open_(std::move(open)),
      clock_(clock),
      writable_(
          metrics.GetGauge("rempart_kms_ledger_writable", "1 if the ledger is open and its last write succeeded")),
      pending_(metrics.GetGauge("rempart_kms_pending_records", "Ledger records queued in memory")),
      dropped_total_(metrics.GetCounter("rempart_kms_dropped_records_total",
                                        "Ledger records that were dropped; only their number is recorded")),
      thread_([this] { Run(); }) {}

Recorder::~Recorder() {
  {
    const Lock lock(mutex_);
    stopping_ = true;
  }
  work_.notify_all();
  thread_.join();
  if (!queue_.empty() || dropped_ > 0) {
    log::Error("exiting with ledger records that could not be written",
               {{"records", static_cast<std::int64_t>(queue_.size()) + dropped_}});
  }
}

void Recorder::Enable() {
  const Lock lock(mutex_);
  enabled_ = true;
  work_.notify_all();
}

void Recorder::Reopen() {
  const Lock lock(mutex_);
  enabled_ = reopen_ = true;
  retry_at_ = {};
  work_.notify_all();
}

Status Recorder::Write(LedgerEntry entry, Duration longest) {
  Lock lock(mutex_);
  if (!enabled_) return Fail(Error::Transient("the ledger is not open yet"));
  const auto pending = std::make_shared<Pending>(Pending{.entry = std::move(entry)});
  queue_.push_back(pending);
  retry_at_ = {};
  Await(lock, *pending, longest);
  if (pending->written) return {};
  std::erase(queue_, pending);
  return Fail(failure_.value_or(Error::Transient("the record was not written")));
}

void Recorder::WriteOrKeep(LedgerEntry entry, Duration longest) {
  const WallTime now = clock_.Now();
  Lock lock(mutex_);
  if (queue_.size() >= kMaxPendingRecords) {
    ++dropped_;
    owes_resume_ = true;
    dropped_total_.Add();
    return;
  }
  const auto pending = std::make_shared<Pending>(Pending{.entry = std::move(entry)});
  queue_.push_back(pending);
  if (enabled_ && !failure_) Await(lock, *pending, longest);
  pending->late = now;
  pending_.Set(static_cast<double>(queue_.size()));
}

Status Recorder::Check() const {
  const Lock lock(mutex_);
  return failure_ ? Status(Fail(*failure_)) : Status();
}

void Recorder::Await(Lock& lock, const Pending& pending, Duration longest) {
  work_.notify_all();
  const MonoTime deadline = clock_.Mono() + longest;
  for (const std::uint64_t before = failures_; !pending.written && failures_ == before;) {
    if (clock_.Mono() >= deadline) {
      NoteFailure(Error::Transient("the ledger write timed out after " + FormatDuration(longest)));
      return;
    }
    clock_.WaitUntil(progress_, lock, deadline);
  }
}

void Recorder::NoteFailure(const Error& error) {
  if (!failure_ || failure_->message != error.message) log::Error("the ledger is unavailable", {{"error", error}});
  failure_ = error;
  ++failures_;
  owes_resume_ = true;  // also gives the thread something to retry with
  writable_.Set(0);
  progress_.notify_all();
}

void Recorder::Run() {
  Lock lock(mutex_);
  for (;;) {
    const bool has_work = enabled_ && (!ledger_ || reopen_ || owes_resume_ || !queue_.empty());
    if (stopping_ && (!has_work || !ledger_)) break;
    if (!has_work || (!stopping_ && clock_.Mono() < retry_at_)) {
      clock_.WaitUntil(work_, lock, has_work ? retry_at_ : MonoTime::max());
      continue;
    }
    const Status done = Step(lock);
    pending_.Set(static_cast<double>(queue_.size()));
    if (done) continue;
    NoteFailure(done.error());
    if (stopping_) break;
    retry_at_ = clock_.Mono() + kLedgerRetry;
  }
  lock.unlock();
  ledger_.reset();
}

Status Recorder::OpenLedger(Lock& lock) {
  reopen_ = false;
  lock.unlock();
  ledger_.reset();
  auto opened = open_();
  lock.lock();
  if (!opened) return Fail(std::move(opened).error());
  ledger_ = *std::move(opened);
  writable_.Set(1);
  return {};
}

// Opens the ledger, or writes one record. Releases the lock meanwhile.
Status Recorder::Step(Lock& lock) {
  if (!ledger_ || reopen_) return OpenLedger(lock);
  const std::shared_ptr<Pending> pending = owes_resume_ ? nullptr : queue_.front();
  LedgerEntry entry = pending ? pending->entry : LedgerEntry{.event = "resume", .count = dropped_};
  if (pending && pending->late)
    entry.reason +=
        (entry.reason.empty() ? "" : "; ") + ("recorded late, happened at " + FormatMicroTime(*pending->late));
  lock.unlock();
  Status written = ledger_->Append(entry);
  lock.lock();
  if (!written) return written;
  if (pending) {
    pending->written = true;
    if (!queue_.empty() && queue_.front() == pending) queue_.pop_front();  // unless its caller gave up
  } else {
    dropped_ -= entry.count;
    owes_resume_ = dropped_ > 0;
    failure_.reset();
    writable_.Set(1);
    log::Info("the ledger is available", {{"pending", queue_.size()}, {"dropped", entry.count}});
  }
  progress_.notify_all();
  return {};
}

}  // namespace rempart::keys::kms
