#include "operator/keys/ledger/ledger.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "operator/keys/ledger/ledger_checkpoint.h"
#include "operator/keys/ledger/ledger_group.h"
#include "operator/keys/ledger/ledger_writer.h"
#include "src/base/log.h"

namespace rempart::keys {
namespace {

constexpr MonoTime kNever = MonoTime::max();

// Records of callers who append at the same time: one write, one result. The first of them writes for all, once the
// write before is done; the others sleep until then.
struct Group {
  std::vector<const LedgerEntry*> entries;
  OwnRecord* own = nullptr;
  bool done = false;
  Status result;
  std::condition_variable turn, end;
};

class GroupLedger final : public Ledger {
 public:
  GroupLedger(std::unique_ptr<LedgerFolder> folder, LedgerEnd end, LedgerOptions options, Clock& clock,
              Metrics& metrics)
      : options_(std::move(options)),
        clock_(clock),
        folder_(std::move(folder)),
        writer_(*folder_, std::move(end)),
        records_(metrics.GetGauge("rempart_ledger_records", "Number of the ledger's last record")),
        signed_(metrics.GetGauge("rempart_ledger_signed_records", "Number of the last record that was signed")),
        failures_(metrics.GetCounter("rempart_ledger_failed_appends_total", "Records that could not be written")),
        refusals_(metrics.GetCounter("rempart_ledger_failed_checkpoints_total", "Checkpoints that were not signed")) {}

  // `is_signed`: the process before left no record without a signature.
  void Start(bool is_signed) {
    // Records what was cut off. Where the disk is full, the first write that succeeds does it.
    const std::uint64_t found = writer_.number();
    if (auto cut = writer_.Write({}, nullptr, clock_.Now()); !cut)
      log::Warn("the ledger cannot be written yet", {{"error", cut.error()}});
    head_ = HeadOf(writer_);
    records_.Set(static_cast<double>(head_.number));
    if (is_signed) signed_.Set(static_cast<double>(found));
    end_segment_ = is_signed && writer_.segment_size() >= options_.segment_bytes;
    if (!options_.sign) return;
    if (!is_signed || found != head_.number) due_ = clock_.Mono();
    signer_ = std::thread([this] { SignCheckpoints(); });
  }

  ~GroupLedger() override {
    if (!signer_.joinable()) return;
    {
      std::scoped_lock lock(mutex_);
      stopping_ = true;
    }
    wake_signer_.notify_all();
    signer_.join();
  }

  Status Append(const LedgerEntry& entry) override {
    if (entry.event.empty() || entry.event == kCheckpointEvent || entry.event == kCutEvent)
      return Fail(Error::Invalid("the ledger's entry has the event \"" + entry.event + "\": want another"));
    return Write(&entry, nullptr);
  }

  LedgerHead head() const override {
    std::scoped_lock lock(mutex_);
    return head_;
  }

 private:
  static LedgerHead HeadOf(const LedgerWriter& writer) { return {writer.number(), std::string(View(writer.hash()))}; }

  Status Write(const LedgerEntry* entry, OwnRecord* own) {
    std::unique_lock lock(mutex_);
    const std::shared_ptr<Group> group = next_;
    const bool first = group->entries.empty() && group->own == nullptr;
    if (entry != nullptr) group->entries.push_back(entry);
    if (own != nullptr) group->own = own;
    if (!first) {
      group->end.wait(lock, [&] { return group->done; });
      return group->result;
    }
    group->turn.wait(lock, [&] { return !writing_; });
    writing_ = true;
    next_ = std::make_shared<Group>();
    // A checkpoint still belongs to the segment that it is about.
    if (group->own == nullptr && std::exchange(end_segment_, false)) writer_.EndSegment();
    lock.unlock();

    group->result = writer_.Write(group->entries, group->own, clock_.Now());

    lock.lock();
    writing_ = false;
    group->done = true;
    const bool wake_signer = Look(*group);
    const std::shared_ptr<Group> next = next_;
    lock.unlock();
    next->turn.notify_one();
    if (group->entries.size() > 1 || group->own != nullptr) group->end.notify_all();
    if (wake_signer) wake_signer_.notify_one();
    return group->result;
  }

  // What a write changed, under the lock. Whether the signer has to know.
  bool Look(const Group& group) {
    if (!group.result) {
      failures_.Add(static_cast<double>(group.entries.size()));
      if (!std::exchange(failing_, true)) log::Error("the ledger cannot be written", {{"error", group.result.error()}});
      return false;
    }
    if (std::exchange(failing_, false)) log::Info("the ledger can be written again");
    head_ = HeadOf(writer_);
    records_.Set(static_cast<double>(head_.number));
    const MonoTime before = due_;
    if (!group.entries.empty()) due_ = std::min(due_, clock_.Mono() + options_.checkpoint_every);
    // The last record of a segment is a checkpoint. A segment goes on until it is there, but not for ever.
    if (writer_.segment_size() < options_.segment_bytes) {
      ending_ = false;
    } else if (!options_.sign || (ending_ && group.own != nullptr) ||
               writer_.segment_size() / 2 >= options_.segment_bytes) {
      end_segment_ = true;
    } else if (!std::exchange(ending_, true)) {
      due_ = clock_.Mono();
    }
    return due_ < before;
  }

  void SignCheckpoints() {
    std::unique_lock lock(mutex_);
    Duration retry = kCheckpointRetry;
    while (!stopping_) {
      if (clock_.Mono() < due_) {
        clock_.WaitUntil(wake_signer_, lock, due_);
        continue;
      }
      if (SignHead(lock)) {
        retry = kCheckpointRetry;
      } else {
        due_ = std::min(due_, clock_.Mono() + retry);
        retry = std::min<Duration>(2 * retry, std::max<Duration>(options_.checkpoint_every, kCheckpointRetry));
      }
    }
    if (due_ != kNever) (void)SignHead(lock);
  }

  // Signs what the ledger ends with now, and writes the checkpoint. Lets go of the lock meanwhile.
  bool SignHead(std::unique_lock<std::mutex>& lock) {
    due_ = kNever;  // what is written from here on is not signed
    const Checkpoint checkpoint{head_, clock_.Now()};
    lock.unlock();
    const Status done = Sign(checkpoint);
    lock.lock();
    const std::string head = ToText(checkpoint.head);
    if (!done) {
      if (ending_) end_segment_ = true;
      refusals_.Add();
      log::Warn("a checkpoint of the ledger could not be signed: it is tried again",
                {{"checkpoint", head}, {"error", done.error()}});
      return false;
    }
    signed_.Set(static_cast<double>(checkpoint.head.number));
    log::Info("the ledger is signed", {{"checkpoint", head}});
    return true;
  }

  Status Sign(const Checkpoint& checkpoint) {
    std::string statement = CheckpointStatement(checkpoint);
    auto signature = options_.sign(CheckpointToSign(statement));
    if (!signature) return Fail(std::move(signature).error());
    OwnRecord record{
        .event = kCheckpointEvent,
        .members = CheckpointMembers(checkpoint.head, std::move(statement), *std::move(signature), options_.key_id),
        .about = checkpoint.head.number};
    if (auto written = Write(nullptr, &record); !written) return written;
    if (!record.written) return Fail(Error::Transient("too much was written meanwhile"));
    return {};
  }

  const LedgerOptions options_;
  Clock& clock_;
  const std::unique_ptr<LedgerFolder> folder_;
  LedgerWriter writer_;  // of whoever set writing_
  const Gauge records_, signed_;
  const Counter failures_, refusals_;

  mutable std::mutex mutex_;
  bool writing_ = false;
  std::shared_ptr<Group> next_ = std::make_shared<Group>();  // whoever comes now belongs to it
  LedgerHead head_;
  bool failing_ = false;

  MonoTime due_ = kNever;     // the next checkpoint; never where all is signed
  bool ending_ = false;       // the segment is long enough: it ends behind the next checkpoint
  bool end_segment_ = false;  // with the next write
  bool stopping_ = false;
  std::condition_variable_any wake_signer_;
  std::thread signer_;
};

}  // namespace

Result<std::unique_ptr<Ledger>> OpenLedger(std::unique_ptr<LedgerFolder> folder, LedgerOptions options, Clock& clock,
                                           Metrics& metrics) {
  if (auto locked = folder->Lock(); !locked) return Fail(std::move(locked).error());
  auto end = FindLedgerEnd(*folder);
  if (!end) return Fail(std::move(end).error());
  const bool is_signed = end->is_signed;
  if (!end->torn.empty()) {
    log::Warn("the ledger's last record was not written to its end, and nobody was answered for it: it is cut off",
              {{"record", end->number + 1}, {"bytes", end->torn.size()}, {"folder", folder->path()}});
  }
  auto ledger = std::make_unique<GroupLedger>(std::move(folder), *std::move(end), std::move(options), clock, metrics);
  ledger->Start(is_signed);
  return ledger;
}

Result<std::unique_ptr<Ledger>> Ledger::Open(LedgerOptions options, Clock& clock, Metrics& metrics) {
  auto folder = OpenLedgerFolder(options.folder);
  if (!folder) return Fail(std::move(folder).error());
  return OpenLedger(*std::move(folder), std::move(options), clock, metrics);
}

}  // namespace rempart::keys
