#include "operator/keys/ledger/ledger_start.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "operator/keys/ledger/ledger_anchor.h"
#include "operator/keys/ledger/ledger_folder.h"
#include "operator/keys/ledger/ledger_line.h"
#include "operator/keys/ledger/ledger_recovery.h"
#include "src/base/log.h"
#include "src/crypto/digest.h"

namespace rempart::keys {
namespace {

namespace fs = std::filesystem;

// A new ledger is prepared in its own folder, then anchored, then moved into place. Saving the anchor is the one step
// that decides, so a crash leaves either the refused ledger or a new one that begins with `new-ledger`.
class Starter {
 public:
  Starter(const LedgerStart& start, LedgerOptions options, Clock& clock, Metrics& metrics)
      : start_(start), options_(std::move(options)), clock_(clock), metrics_(metrics) {
    options_.folder = start.state_dir + "/ledger";
    options_.start = LedgerEntry{.event = "start", .region = start.region};
  }

  Result<std::unique_ptr<Ledger>> Run() {
    const bool restored = Exists(marker_);
    if (auto finished = FinishInterrupted(); !finished) return Fail(finished.error());
    auto ledger = Ledger::Open(options_, clock_, metrics_);
    if (!ledger && ledger.error().reason == kLedgerRefused) {
      if (auto replaced = Replace(ledger.error(), restored); !replaced) return Fail(replaced.error());
      ledger = Ledger::Open(options_, clock_, metrics_);
    }
    if (!ledger || !restored) return ledger;
    const LedgerEntry entry{.event = "restore", .region = start_.region, .reason = "Applied"};
    if (auto written = (*ledger)->Append(entry); !written) return Fail(written.error());
    if (auto removed = Remove(marker_); !removed) return Fail(removed.error());
    return ledger;
  }

 private:
  static bool Exists(const std::string& path) {
    std::error_code error;
    return fs::exists(path, error);
  }

  static Result<LedgerHead> HeadIn(const std::string& path) {
    const auto folder = OpenLedgerFolder(path);
    if (!folder) return Fail(folder.error());
    const auto end = FindLedgerEnd(**folder);
    if (!end) return Fail(end.error());
    return LedgerHead{end->number, std::string(View(end->hash))};
  }

  // Reports the error of a change in the state folder, or else syncs the change to disk.
  Status Synced(const std::string& doing, const std::error_code& error) const {
    if (error) return Fail(Error::Transient(doing + ": " + error.message()));
    const auto state = OpenLedgerFolder(start_.state_dir);
    return state ? (*state)->Sync() : Fail(state.error());
  }
  Status Remove(const std::string& path) const {
    std::error_code error;
    fs::remove_all(path, error);
    return Synced("remove " + path, error);
  }
  Status Move(const std::string& from, const std::string& to) const {
    std::error_code error;
    fs::rename(from, to, error);
    return Synced("rename " + from + " to " + to, error);
  }

  Status FinishInterrupted() {
    if (!Exists(prepared_)) return {};
    const auto anchor = options_.anchor->Load();
    if (!anchor) return Fail(anchor.error());
    const auto head = HeadIn(prepared_);
    if (!head && head.error().reason != kLedgerRefused) return Fail(head.error());
    const std::optional<Anchor>& saved = *anchor;
    const bool anchored = head && head->number > 0 && saved && ToText(saved->head) == ToText(*head);
    return anchored ? MoveIntoPlace() : Remove(prepared_);
  }

  // Returns the value that --new-ledger needs. It differs for each refused ledger, so a flag that stays set allows
  // nothing more.
  Result<std::string> NameOfRefused(const Error& refusal) {
    const auto anchor = options_.anchor->Load();
    if (!anchor) return Fail(anchor.error());
    if (const std::optional<Anchor>& saved = *anchor; saved && saved->head.number > 0) return ToText(saved->head);
    const auto head = HeadIn(options_.folder);
    if (head) return ToText(*head);
    if (head.error().reason != kLedgerRefused) return Fail(head.error());
    return "0:" + crypto::Sha256Hex(refusal.message);
  }

  Status Replace(Error refusal, bool restored) {
    const auto former = NameOfRefused(refusal);
    if (!former) return Fail(former.error());
    if (!restored && !std::ranges::contains(start_.new_ledger, *former)) {
      if (start_.refusal != nullptr) *start_.refusal = {*former, refusal.message};
      refusal.message = DescribeRefusal({*former, refusal.message}, "chart value keys.ledger.startNewAfter");
      return Fail(std::move(refusal));
    }
    const LedgerEntry first{.event = "new-ledger",
                            .region = start_.region,
                            .reason = (restored ? "after a restore: " : "by --new-ledger: ") + refusal.message,
                            .former = *former};
    const auto prepared =
        Ledger::Open({.folder = prepared_, .replica = options_.replica, .start = first}, clock_, metrics_);
    if (!prepared) return Fail(prepared.error());
    if (auto saved = options_.anchor->Save({(*prepared)->head(), false, clock_.Now()}); !saved) return saved;
    return MoveIntoPlace();
  }

  Status MoveIntoPlace() {
    std::string time = FormatTime(clock_.Now());
    std::erase_if(time, [](char c) { return c == ':' || c == '-'; });
    std::string former = fmt::format("{}/former-ledger-{}", start_.state_dir, time);
    for (int i = 2; Exists(former); ++i) former = fmt::format("{}/former-ledger-{}-{}", start_.state_dir, time, i);
    if (Exists(options_.folder)) {
      if (auto moved = Move(options_.folder, former); !moved) return moved;
      log::Warn("the refused ledger was set aside; starting a new ledger", {{"former", former}});
    }
    return Move(prepared_, options_.folder);
  }

  const LedgerStart& start_;
  LedgerOptions options_;
  Clock& clock_;
  Metrics& metrics_;
  const std::string prepared_ = start_.state_dir + "/new-ledger";
  const std::string marker_ = start_.state_dir + "/restored";
};

}  // namespace

Result<std::unique_ptr<Ledger>> StartLedger(const LedgerStart& start, LedgerOptions options, Clock& clock,
                                            Metrics& metrics) {
  return Starter(start, std::move(options), clock, metrics).Run();
}

std::string DescribeRefusal(const LedgerRefusal& refusal, const std::string& where) {
  return fmt::format(
      "{}. Restore the original files with rempart-keys restore-segment, or set this ledger aside and start a new one "
      "with --new-ledger {} ({})",
      refusal.why, refusal.name, where);
}

}  // namespace rempart::keys
