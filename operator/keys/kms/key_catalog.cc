#include "operator/keys/kms/key_catalog.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "operator/keys/kms/kms_plan.h"
#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"

namespace rempart::keys::kms {
namespace {

constexpr std::size_t kMaxStateBytes = std::size_t{4} * 1024 * 1024;
constexpr std::size_t kMaxMissedKeys = 16;          // searched for within kSearchAgain
constexpr std::chrono::seconds kSearchAgain{10};    // for a key that was not found: the API server asks each second
constexpr std::chrono::seconds kReconnectEvery{8};  // all other calls wait for it, and it logs in
// The API server asks for a lost key for as long as it runs, so the reconnects for one key become rarer.
constexpr std::chrono::seconds kFirstMissPause{30}, kLongestMissPause{120};
constexpr std::chrono::milliseconds kLoginPoll{100};

}  // namespace

KeyCatalog::KeyCatalog(pkcs11::Token& token, std::function<Status()> connect, const std::string& state_dir,
                       std::optional<KeyId> expected, Clock& clock)
    : token_(token),
      connect_(std::move(connect)),
      file_(state_dir + "/known-keys.json"),
      expected_(std::move(expected)),
      clock_(clock),
      login_(token, clock) {
  const auto text = ReadFile(file_, kMaxStateBytes);
  auto state = text ? DecodeNodeState(*text) : Fail(text.error());
  if (state) {
    saved_ = now_.state = *std::move(state);
    now_.versions = ReadVersions({}, now_.state.known);
  } else if (state.error().kind != ErrorKind::kNotFound) {
    readable_ = Fail(std::move(state).error().While("read " + file_));
    log::Error("cannot tell which keys this node has used; trusting the HSM token", {{"error", readable_.error()}});
  }
}

KeyCatalog::Snapshot KeyCatalog::snapshot() const {
  const std::scoped_lock lock(mutex_);
  return now_;
}

Result<Version> KeyCatalog::Current() const {
  const std::scoped_lock lock(mutex_);
  if (!now_.usable) return Fail(now_.usable.error());
  return now_.versions.back();
}

Status KeyCatalog::CheckStateFile() const {
  const std::scoped_lock lock(saving_);
  std::error_code error;
  const bool deleted = !std::filesystem::exists(file_, error) && !error;  // as the refusal advises
  return deleted ? Status() : readable_;
}

void KeyCatalog::Refresh(const std::optional<KeyId>& wanted) {
  for (bool may_reconnect = true;; may_reconnect = false) {
    {
      const std::scoped_lock searching(searching_);
      Search(may_reconnect, wanted);
      if (!postponed_) return;
    }
    clock_.SleepFor(kLoginPoll, {});  // until kLoginGrace is over, at most
  }
}

void KeyCatalog::RefreshIfDue() {
  const std::unique_lock searching(searching_, std::try_to_lock);
  if (!searching) return;
  const Duration every = Current() ? kRefreshEvery : kRefreshWhileFailing;
  if (!postponed_ && searched_ && clock_.Mono() - *searched_ < every) return;
  Search(MayReconnect(), std::nullopt);
}

std::optional<Version> KeyCatalog::Lookup(const KeyId& id) const {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(now_.versions, id, &Version::id);
  return found != now_.versions.end() && (found->present || found->retired) ? std::optional(*found) : std::nullopt;
}

Result<Version> KeyCatalog::Find(const KeyId& id) {
  if (const auto version = Lookup(id)) return *version;
  const std::scoped_lock searching(searching_);
  if (!Lookup(id)) SearchForMissed(id);
  if (const auto version = Lookup(id)) return *version;
  if (postponed_) return Fail(Error::Transient("logging in to the HSM to look for " + id.text() + "; try again"));
  const auto current = Current();
  NoteMissedRotation(id);
  if (!current) return current;
  return Fail(Error::NotFound("the token has no key " + id.text() +
                              ": the data was encrypted with another token, or with a newer copy of this one"));
}

void KeyCatalog::SearchForMissed(const KeyId& id) {
  const MonoTime now = clock_.Mono();
  std::erase_if(missed_, [&](const auto& miss) { return now - miss.second.searched >= 2 * kLongestMissPause; });
  const auto is_recent = [&](const auto& miss) { return now - miss.second.searched < kSearchAgain; };
  const auto before = missed_.find(id);
  if ((before != missed_.end() && is_recent(*before)) ||
      std::cmp_greater_equal(std::ranges::count_if(missed_, is_recent), kMaxMissedKeys)) {
    if (postponed_) Search(false, id);
    return;
  }
  Miss& miss = missed_.try_emplace(id, Miss{.reconnect_at = now}).first->second;
  miss.searched = now;
  if (!Search(now >= miss.reconnect_at && MayReconnect(), id)) return;
  miss.pause = std::clamp<Duration>(2 * miss.pause, kFirstMissPause, kLongestMissPause);
  miss.reconnect_at = now + miss.pause;
}

bool KeyCatalog::MayReconnect() const { return !reconnected_ || clock_.Mono() - *reconnected_ >= kReconnectEvery; }

// Returns nothing during a login.
std::optional<Result<Labels>> KeyCatalog::ListLabels() {
  if (login_.Applies()) return std::nullopt;
  const auto listed = token_.List(kLabelPrefix);
  if (!listed && login_.Applies()) return std::nullopt;
  if (!listed) return Result<Labels>(Fail(listed.error()));
  login_.End();
  Labels labels;
  for (const std::string& label : *listed)
    if (ParseLabel(label)) labels.insert(label);
  return Result<Labels>(std::move(labels));
}

// A session may not show what another process created, or a token that was put in the place of its own.
// Returns whether it reconnected. During a login, what was published before stays.
bool KeyCatalog::Search(bool may_reconnect, const std::optional<KeyId>& wanted) {
  const auto is_complete = [&](const Labels& labels) {
    return CheckToken(labels, snapshot().state.known, expected_) &&
           (!wanted || labels.contains(Label{.id = *wanted}.text()));
  };
  const Status connected = connect_();
  auto labels = connected ? ListLabels() : std::optional(Result<Labels>(Fail(connected.error())));
  const bool reconnect = may_reconnect && labels && labels->has_value() && !is_complete(labels->value());
  if (reconnect) {
    (void)token_.Reconnect();  // a slow login outlasts this call; any other failure shows in the next
    labels = ListLabels();
  }
  searched_ = clock_.Mono();
  postponed_ = !labels.has_value();
  if (reconnect || postponed_) reconnected_ = searched_;  // the pause counts from the login's end
  if (labels) Publish(*labels);
  return reconnect;
}

void KeyCatalog::Publish(const Result<Labels>& labels) {
  const std::scoped_lock lock(mutex_);
  if (!labels) {
    now_.usable = Fail(Error::Transient("the HSM is unavailable: " + labels.error().message));
    return;
  }
  NodeState& state = now_.state;
  now_.token = *labels;
  now_.usable = CheckToken(*labels, state.known, expected_);
  for (const std::string& text : *labels) {
    if (!now_.usable || !state.known.insert(text).second) continue;
    state.unrecorded.insert(text);
    if (const auto label = ParseLabel(text); label && label->kind == Label::Kind::kKey)
      state.uses[label->id.text()].first_seen = std::chrono::floor<std::chrono::seconds>(clock_.Now());
  }
  now_.versions = ReadVersions(*labels, state.known);
  CheckMissedRotation();
}

void KeyCatalog::NoteMissedRotation(const KeyId& id) {
  const std::scoped_lock lock(mutex_);
  if (IsSuccessor(id, now_.versions)) now_.missed_rotation = std::max(now_.missed_rotation.value_or(id), id);
  CheckMissedRotation();
}

// The other nodes may have retired the version with which this one would encrypt.
void KeyCatalog::CheckMissedRotation() {
  std::optional<KeyId>& missed = now_.missed_rotation;
  if (missed && !IsSuccessor(*missed, now_.versions)) missed.reset();
  if (!missed || !now_.usable) return;
  now_.usable = Fail({.kind = ErrorKind::kConflict,
                      .message = "the token is an older copy: it lacks " + missed->text() +
                                 ", which an API server has requested. Copy the token from the node that has it. If "
                                 "there is none, see rempart-keys kms recover",
                      .reason = kOlderToken});
}

void KeyCatalog::NoteUse(const KeyId& id, bool encrypted) {
  const WallTime now = std::chrono::floor<std::chrono::seconds>(clock_.Now());
  const std::scoped_lock lock(mutex_);
  LastUse& use = now_.state.uses[id.text()];
  (encrypted ? use.encrypt : use.decrypt) = now;
}

void KeyCatalog::NoteCreator(const KeyId& id, const std::string& node) {
  const std::scoped_lock lock(mutex_);
  now_.state.uses[id.text()].created_by = node;
}

void KeyCatalog::NoteRecorded(const std::string& label) {
  const std::scoped_lock lock(mutex_);
  now_.state.unrecorded.erase(label);
}

Status KeyCatalog::Save() {
  const std::scoped_lock saving(saving_);
  NodeState state = snapshot().state;
  if (state == saved_) return {};
  if (Status written = WriteFile(file_, EncodeNodeState(state)); !written) return written;
  saved_ = std::move(state);
  readable_ = {};
  return {};
}

}  // namespace rempart::keys::kms
