#include "operator/keys/auth/login_keys.h"

#include <algorithm>
#include <utility>

#include "operator/keys/auth/session_token.h"
#include "src/base/hex.h"
#include "src/base/log.h"

namespace rempart::keys {

namespace {

constexpr Duration kKeySearchInterval = std::chrono::seconds(1);
constexpr Duration kMaxKeySearchWait = std::chrono::seconds(2);
constexpr std::size_t kMaxMissingIds = 1024;

}  // namespace

LoginKeys::LoginKeys(pkcs11::Token& hsm, std::string region, Clock& clock, SecretSource secret_bytes)
    : hsm_(hsm),
      region_(std::move(region)),
      prefix_("rempart-login/" + region_ + "/"),
      clock_(clock),
      secret_bytes_(std::move(secret_bytes)) {}

Status LoginKeys::CheckLoaded() const {
  if (loaded_) return {};
  return Fail(Error::Transient("the login key is not loaded from the HSM yet"));
}

Status LoginKeys::Load() {
  std::unique_lock lock(mutex_);
  if (begun_ != done_) return CheckLoaded();  // another thread is listing the keys
  Status searched = Search(lock, true);
  if (searched) loaded_ = true;
  return searched;
}

std::string LoginKeys::SealingId() const {
  const std::scoped_lock lock(mutex_);
  return FirstInCurrentStore(ids_);
}

std::string LoginKeys::FirstInCurrentStore(const std::set<std::string>& ids) const {
  for (const std::string& id : ids)
    if (hsm_.PlaceOf(Label(id)).former_store.empty()) return id;
  return "";
}

Result<bool> LoginKeys::Has(const std::string& id) {
  if (Status ready = CheckLoaded(); !ready) return Fail(std::move(ready).error());
  std::unique_lock lock(mutex_);
  // A search that has begun already may have missed a key that another replica created just now.
  const std::uint64_t needed = begun_ + 1;
  const MonoTime deadline = clock_.Mono() + kMaxKeySearchWait;
  while (!ids_.contains(id)) {
    if (missing_.contains(id)) return false;
    if (done_ >= needed) {
      if (!last_search_) return Fail(last_search_.error());
      if (missing_.size() >= kMaxMissingIds) missing_.clear();
      missing_.insert(id);
      return false;
    }
    const MonoTime now = clock_.Mono();
    const bool idle = begun_ == done_;
    if (idle && now >= next_search_) {
      (void)Search(lock, false);  // the next round reads last_search_
      next_search_ = clock_.Mono() + kKeySearchInterval;
    } else if (now >= deadline) {
      return Fail(Error::Transient("the HSM lookup of the session token's login key has not finished: try again"));
    } else {
      clock_.WaitUntil(searched_, lock, idle ? std::min(deadline, next_search_) : deadline);
    }
  }
  return true;
}

void LoginKeys::Drop(const std::string& id) {
  const std::scoped_lock lock(mutex_);
  lost_ += ids_.erase(id);
}

Status LoginKeys::Search(std::unique_lock<std::mutex>& lock, bool create) {
  ++begun_;
  lock.unlock();
  auto ids = ListOrCreate(create);
  lock.lock();
  ++done_;
  searched_.notify_all();
  if (!ids) {
    last_search_ = Fail(Error::Transient("load the login keys: " + ids.error().message));
    return last_search_;
  }
  if (!std::ranges::includes(*ids, ids_)) ++lost_;
  ids_ = *std::move(ids);
  last_search_ = {};
  return {};
}

Result<std::set<std::string>> LoginKeys::ListOrCreate(bool create) {
  const auto labels = hsm_.List(prefix_);
  if (!labels) return Fail(labels.error());
  std::set<std::string> ids;
  for (const std::string& label : *labels)
    if (std::string id = label.substr(prefix_.size()); IsLoginKeyId(id)) ids.insert(std::move(id));
  if (!create || !FirstInCurrentStore(ids).empty()) return ids;

  const auto random = secret_bytes_(kLoginKeyIdBytes);
  if (!random) return Fail(random.error());
  const std::string id = ToHex(*random);
  // Under another label first, so that a crash leaves no half-written key that List would find.
  const std::string staged = "rempart-login-staged/" + region_ + "/" + id;
  Status created = hsm_.Stage(staged, pkcs11::KeyType::kAes256);
  if (created) created = hsm_.Rename(staged, Label(id));
  if (!created) {
    (void)hsm_.Destroy(staged);  // if it stays, nothing uses it
    return Fail(std::move(created).error());
  }
  log::Info("created a key for session tokens in the HSM", {{"label", Label(id)}});
  ids.insert(id);
  return ids;
}

}  // namespace rempart::keys
