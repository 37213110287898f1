// The part of WrappedStore that calls the root key.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "operator/keys/model/key_label.h"
#include "operator/keys/wrapped/wrapped_store.h"
#include "src/base/log.h"
#include "src/crypto/tokens.h"

namespace rempart::keys {
namespace {

constexpr std::chrono::seconds kBetweenRootChecks{30}, kFirstRootRetry{1}, kFirstCheckWait{4};
constexpr std::size_t kWrappingKeyBytes = 32, kMaxForeignWrappingKeys = 256;

Result<std::string> WrapNewKey(RootKey& root, const std::string& label) {
  auto bytes = crypto::SecretBytes(kWrappingKeyBytes);
  if (!bytes) return bytes;
  auto wrapped = root.Wrap(*bytes, label);
  crypto::WipeBytes(*bytes);
  return wrapped;
}

// Returns what a store must lack to take this object of another one: its label, or all anchors of its replica. Returns
// "" for an object that means something only in its own store.
std::string AdoptionKey(const std::string& label) {
  if (label.starts_with("rempart-anchor/")) {
    const std::size_t region_end = label.find('/', label.find('/') + 1);
    return label.substr(0, label.find('/', region_end + 1));
  }
  for (const char* prefix : {"rempart/", "rempart-grant/", "rempart-login/", "rempart-ledger/"})
    if (label.starts_with(prefix)) return label;
  return {};
}

}  // namespace

WrappedStore::~WrappedStore() {
  if (watcher_.joinable()) root_.key->Cancel();
}

Status WrappedStore::Probe() {
  if (!options_.creates) {
    CheckRoot();
  } else if (!watcher_.joinable()) {
    watcher_ = std::jthread([this](const std::stop_token& stop) { WatchRoot(stop); });
    std::shared_lock lock(mutex_);
    checked_.wait_for(lock, kFirstCheckWait, [this] { return was_checked_; });
  }
  const std::shared_lock lock(mutex_);
  return open_;
}

void WrappedStore::WatchRoot(const std::stop_token& stop) {
  const Duration interval = std::clamp<Duration>(options_.grace / 10, kFirstRootRetry, kBetweenRootChecks);
  Duration retry = kFirstRootRetry, pause{};
  do {
    const bool works = CheckRoot();
    pause = works ? interval : retry;
    retry = works ? kFirstRootRetry : std::min(2 * retry, interval);
  } while (clock_.SleepFor(pause, stop));
}

// Returns whether the root works.
bool WrappedStore::CheckRoot() {
  const Status works = OpenWrappingKey();
  if (works && options_.creates && !has_adopted_) {
    const Status adopted = AdoptKeys();
    has_adopted_ = adopted.has_value();
    if (!adopted)
      log::Warn("cannot look for keys under the root key's other addresses yet", {{"error", adopted.error()}});
  }
  const MonoTime now = clock_.Mono();
  const std::scoped_lock lock(mutex_);
  const bool warned = !std::exchange(warning_, "").empty();
  if (works) {
    confirmed_ = now;
    open_ = {};
  } else if (open_ && works.error().reason != kRootDisabled && now - confirmed_ < options_.grace) {
    warning_ = fmt::format("keys stop working at {}, or when this replica restarts, because {}",
                           FormatTime(clock_.Now() + (confirmed_ + options_.grace - now)), works.error().message);
    if (!warned) log::Warn("the root key is unavailable", {{"error", warning_}});
  } else {
    open_ = Fail(Error::Transient(works.error().message));
    keys_.clear();
    wrapping_keys_.clear();
  }
  was_checked_ = true;
  checked_.notify_all();
  return works.has_value();
}

Status WrappedStore::OpenWrappingKey() {
  const std::string label = WrappingLabel(options_.region);
  auto ciphertext = wrapping_.empty() ? FindOrCreateWrappingKey() : wrapping_;
  auto plaintext = ciphertext ? root_.key->Unwrap(*ciphertext, label) : Fail(ciphertext.error());
  if (!plaintext) return Fail(plaintext.error());
  // Some providers let a deactivated key decrypt. Credentials need not be allowed to read its state.
  if (Status enabled = root_.key->CheckEnabled(); !enabled && enabled.error().reason == kRootDisabled) return enabled;
  const auto use = [&] {
    const std::scoped_lock lock(mutex_);
    wrapping_ = *ciphertext;
    wrapping_keys_[wrapping_] = std::make_shared<const crypto::MemoryKey>(plaintext->bytes.view());
  };
  use();
  if (!plaintext->was_rotated || !options_.creates || !follows_rotation_) return {};
  ciphertext = ReplaceWrappingKey(wrapping_);
  plaintext = ciphertext ? root_.key->Unwrap(*ciphertext, label) : Fail(ciphertext.error());
  if (plaintext)
    use();
  else
    log::Warn("cannot follow the root key's rotation yet", {{"error", plaintext.error()}});
  return {};
}

// The API server's create decides between replicas, so none meets a wrapping key that it would have to ask the root
// for.
Result<std::string> WrappedStore::FindOrCreateWrappingKey() {
  const std::string label = WrappingLabel(options_.region);
  auto object = objects_->Get(label);
  if (object) return object->wrapping_key;
  if (object.error().kind != ErrorKind::kNotFound) return Fail(object.error());
  auto all = objects_->List("");
  if (!all) return Fail(all.error());
  std::erase_if(*all, [](const WrappedKey& one) { return one.wrapping_key.empty(); });
  if (!options_.creates) {
    if (all->empty()) return Fail(Error::Transient("no WrappedKey has the root " + root_.id));
    return all->front().wrapping_key;
  }
  auto wrapped = all->empty() ? WrapNewKey(*root_.key, label) : all->front().wrapping_key;
  if (!wrapped) return wrapped;
  const Status created = objects_->Create({.label = label, .algorithm = "AES", .wrapping_key = *wrapped});
  if (created) return wrapped;
  object = created.error().kind == ErrorKind::kConflict ? objects_->Get(label) : Fail(created.error());
  if (!object) return Fail(object.error());
  return object->wrapping_key;
}

// A provider's rotation encrypts nothing again. Each object carries its own wrapping key, so only new ones change.
Result<std::string> WrappedStore::ReplaceWrappingKey(const std::string& outdated) {
  const std::string label = WrappingLabel(options_.region);
  if (auto current = FindOrCreateWrappingKey(); !current || *current != outdated) return current;
  auto wrapped = WrapNewKey(*root_.key, label);
  const auto plaintext = wrapped ? root_.key->Unwrap(*wrapped, label) : Fail(wrapped.error());
  if (!plaintext) return Fail(plaintext.error());
  follows_rotation_ = !plaintext->was_rotated;  // else each check would create another
  if (!follows_rotation_) return outdated;
  Status replaced = objects_->Delete(label);
  if (replaced) replaced = objects_->Create({.label = label, .algorithm = "AES", .wrapping_key = *wrapped});
  if (!replaced) return Fail(replaced.error());
  log::Info("the root key was rotated; new key versions get a new wrapping key");
  return wrapped;
}

// A root key is what unwraps: its URL is only an address. So the store takes each object that was stored under another
// address, if this root key opens it.
Status WrappedStore::AdoptKeys() {
  auto others = objects_->ListOfOtherRoots();
  if (!others) return Fail(others.error());
  if (options_.unlisted != nullptr) std::ranges::move(options_.unlisted->Keys(), std::back_inserter(*others));
  if (others->empty()) return {};
  const auto own = objects_->List("");
  if (!own) return Fail(own.error());
  std::set<std::string> present{""};
  for (const WrappedKey& key : *own) present.insert(AdoptionKey(key.label));
  std::map<std::string, bool> opens;  // by wrapping key
  Status done;
  for (const WrappedKey& key : *others) {
    if (present.contains(AdoptionKey(key.label))) continue;
    if (!opens.contains(key.wrapping_key) && opens.size() < kMaxForeignWrappingKeys) {
      const auto plaintext = root_.key->Unwrap(key.wrapping_key, WrappingLabel(options_.region));
      if (!plaintext && plaintext.error().kind != ErrorKind::kInvalid) done = Fail(plaintext.error());
      opens[key.wrapping_key] = plaintext.has_value();
      if (plaintext) log::Info("found keys of this root key under another address");
    }
    if (const auto known = opens.find(key.wrapping_key); known == opens.end() || !known->second) continue;
    const auto destroyed = ReadKeyLabel(key.label) ? objects_->WasDestroyed(key.label) : false;
    if (!destroyed) return Fail(destroyed.error());
    if (Status created = *destroyed ? Status() : objects_->Create(key);
        !created && created.error().kind != ErrorKind::kConflict)
      return created;
  }
  return done;
}

}  // namespace rempart::keys
