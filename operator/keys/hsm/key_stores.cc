#include "operator/keys/hsm/key_stores.h"

#include <fmt/format.h>

#include <utility>

#include "src/base/log.h"

namespace rempart::keys {
namespace {

constexpr std::chrono::seconds kBetweenStoreOpens{10};

std::unexpected<Error> StoreUnavailable(const std::string& name, const Error& why) {
  return Fail(Error::Transient(fmt::format("the former key store {} is unavailable: {}", name, why.message)));
}

StoreContent ContentOf(pkcs11::Token& token, const std::string& prefix) {
  const auto labels = token.List(prefix);
  if (!labels) return {.labels = Fail(labels.error())};
  return {.protection = token.Limits().protection, .labels = std::set(labels->begin(), labels->end())};
}

}  // namespace

void KeyStores::Add(FormerStore store) {
  const std::scoped_lock lock(mutex_);
  former_.push_back(std::move(store));
  has_former_ = true;
  next_open_ = {};
}

std::vector<FormerStore> KeyStores::Former() const {
  const std::shared_lock lock(mutex_);
  return former_;
}

void KeyStores::Keep() {
  const bool may_open = clock_.Mono() >= next_open_;
  const std::vector<FormerStore> stores = Former();  // a token that is replaced ends with this, outside the lock
  for (std::size_t i = 0; i < stores.size(); ++i) {
    const FormerStore& store = stores[i];
    const Status works = store.token ? (*store.token)->Probe() : Fail(store.token.error());
    if (works || (!store.token && !may_open)) continue;
    Result<TokenPtr> token = store.token ? Fail(works.error()) : store.open();
    if (token) {
      log::Info("opened a former key store", {{"store", store.name}});
    } else if (store.token || token.error().message != works.error().message) {
      log::Error("a former key store is unavailable", {{"store", store.name}, {"error", token.error()}});
    }
    if (!token && !store.token) next_open_ = clock_.Mono() + kBetweenStoreOpens;
    const std::scoped_lock lock(mutex_);
    former_[i].token = std::move(token);
  }
}

Status KeyStores::CheckComplete() const {
  const std::shared_lock lock(mutex_);
  for (const FormerStore& store : former_)
    if (!store.token) return StoreUnavailable(store.name, store.token.error());
  return {};
}

std::string KeyStores::Warning() {
  if (const Status complete = CheckComplete(); !complete)
    return "key destructions are delayed, and some keys may fail, because " + complete.error().message;
  std::string warning = current_.Warning();
  for (const FormerStore& store : Former())
    if (warning.empty() && store.token) warning = (*store.token)->Warning();
  return warning;
}

std::vector<StoreContent> KeyStores::Contents(const std::string& prefix) {
  std::vector<StoreContent> contents{ContentOf(current_, prefix)};
  for (const FormerStore& store : Former()) {
    contents.push_back(store.token ? ContentOf(**store.token, prefix)
                                   : StoreContent{.labels = Fail(store.token.error())});
    contents.back().name = store.name;
    contents.back().folder = store.folder;
  }
  return contents;
}

void KeyStores::Freeze(bool frozen) {
  const std::scoped_lock lock(freezing_);
  frozen_ = frozen;
}

Status KeyStores::Make(const std::string& label, pkcs11::KeyType type) {
  Status made = current_.Make(label, type);
  const std::scoped_lock lock(mutex_);
  if (made || made.error().kind == ErrorKind::kConflict) routes_.erase(label);
  return made;
}

Status KeyStores::Rename(const std::string& from, const std::string& to) {
  const std::shared_lock lock(freezing_);
  if (frozen_) return Fail(Error::Transient("a backup is being restored"));
  return current_.Rename(from, to);
}

Status KeyStores::Destroy(const std::string& label) {
  Status gone = current_.Destroy(label);
  if ((!gone && gone.error().kind != ErrorKind::kNotFound) || label.starts_with(pkcs11::kStagedPrefix)) return gone;
  for (const FormerStore& store : Former()) {
    if (!store.token) return StoreUnavailable(store.name, store.token.error());
    const Status there = (*store.token)->Destroy(label);
    if (!there && there.error().kind != ErrorKind::kNotFound) return StoreUnavailable(store.name, there.error());
    if (there) gone = {};
  }
  if (Status erased = erase_copies_ ? erase_copies_(label) : Status(); !erased) return erased;
  const std::scoped_lock lock(mutex_);
  routes_.erase(label);
  return gone;
}

Result<bool> KeyStores::Has(const std::string& label) {
  if (auto has = current_.Has(label); !has || *has) return has;
  const std::vector<FormerStore> stores = Former();
  for (std::size_t i = 0; i < stores.size(); ++i) {
    const auto has = stores[i].token ? (*stores[i].token)->Has(label) : false;
    if (!has) return StoreUnavailable(stores[i].name, has.error());
    if (!*has) continue;
    const std::scoped_lock lock(mutex_);
    routes_[label] = i;
    return true;
  }
  return false;
}

Result<std::vector<std::string>> KeyStores::List(const std::string& prefix) {
  auto own = current_.List(prefix);
  if (!own || !has_former_) return own;
  std::set all(own->begin(), own->end());
  const std::vector<FormerStore> stores = Former();
  for (std::size_t i = 0; i < stores.size(); ++i) {
    if (!stores[i].token) continue;
    const auto labels = (*stores[i].token)->List(prefix);
    if (!labels) return StoreUnavailable(stores[i].name, labels.error());
    const std::scoped_lock lock(mutex_);
    for (const std::string& label : *labels)
      if (all.insert(label).second) routes_[label] = i;
  }
  const std::scoped_lock lock(mutex_);
  for (const std::string& label : *own) routes_.erase(label);
  return std::vector(all.begin(), all.end());
}

pkcs11::KeyPlace KeyStores::PlaceOf(const std::string& label) {
  std::shared_lock lock(mutex_);
  const auto route = routes_.find(label);
  const FormerStore store = route == routes_.end() ? FormerStore() : former_[route->second];
  lock.unlock();
  if (store.name.empty()) return {"", current_.Limits().protection};
  return {store.name, store.token ? (*store.token)->Limits().protection : ""};
}

template <class Use>
Result<std::string> KeyStores::WithStoreOf(const std::string& label, Use use) {
  TokenPtr former;
  if (has_former_) {
    const std::shared_lock lock(mutex_);
    if (const auto route = routes_.find(label); route != routes_.end()) {
      const FormerStore& store = former_[route->second];
      if (!store.token) return StoreUnavailable(store.name, store.token.error());
      former = *store.token;
    }
  }
  return use(former ? *former : current_);
}

Result<std::string> KeyStores::Encrypt(const std::string& label, std::string_view plaintext,
                                       std::string_view associated) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.Encrypt(label, plaintext, associated); });
}

Result<std::string> KeyStores::Decrypt(const std::string& label, std::string_view sealed, std::string_view associated) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.Decrypt(label, sealed, associated); });
}

Result<std::string> KeyStores::Sign(const std::string& label, std::string_view digest) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.Sign(label, digest); });
}

Result<std::string> KeyStores::SignRsa(const std::string& label, std::string_view digest,
                                       const crypto::RsaScheme& scheme) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.SignRsa(label, digest, scheme); });
}

Result<std::string> KeyStores::Hmac(const std::string& label, crypto::Hash hash, std::string_view message) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.Hmac(label, hash, message); });
}

Result<std::string> KeyStores::PublicKey(const std::string& label) {
  return WithStoreOf(label, [&](pkcs11::Token& token) { return token.PublicKey(label); });
}

}  // namespace rempart::keys
