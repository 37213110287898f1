#include "operator/keys/wrapped/wrapped_store.h"

#include <fmt/format.h>
#include <algorithm>
#include "operator/keys/model/key_label.h"
#include "src/base/log.h"
#include "src/crypto/base64.h"
#include "src/crypto/tokens.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kAesBytes = 32;
constexpr char kAes[] = "AES", kHmac[] = "HMAC", kEcdsa[] = "ECDSA", kRsa[] = "RSA";

Result<crypto::Secret> RandomSecret(std::size_t size) {
  auto bytes = crypto::SecretBytes(size);
  if (!bytes) return Fail(std::move(bytes).error());
  crypto::Secret secret(*bytes);
  crypto::WipeBytes(*bytes);
  return secret;
}

}  // namespace

std::string WrappedStore::Warning() {
  const std::shared_lock lock(mutex_);
  return warning_;
}

Result<WrappedStore::KeyPtr> WrappedStore::WrappingKey(const std::string& ciphertext) {
  std::unique_lock lock(mutex_);
  if (open_ && !wrapping_keys_.contains(ciphertext)) {
    lock.unlock();
    const auto bytes = root_.key->Unwrap(ciphertext, WrappingLabel(options_.region));
    if (!bytes && bytes.error().kind != ErrorKind::kInvalid) return Fail(bytes.error());
    lock.lock();
    if (open_)
      wrapping_keys_[ciphertext] = bytes ? std::make_shared<const crypto::MemoryKey>(bytes->bytes.view()) : nullptr;
  }
  if (!open_) return Fail(open_.error());
  if (KeyPtr key = wrapping_keys_.at(ciphertext)) return key;
  return Fail(Error::Invalid("the root key cannot decrypt its wrapping key"));
}

Result<WrappedStore::Unwrapped> WrappedStore::Unwrap(const WrappedKey& object) {
  const auto wrapping = WrappingKey(object.wrapping_key);
  auto bytes = wrapping ? (*wrapping)->Decrypt(crypto::DecodeBase64(object.ciphertext).value_or(""),
                                               Bound(object.label, object.algorithm, ""))
                        : Fail(wrapping.error());
  if (!bytes && bytes.error().kind == ErrorKind::kInvalid) {
    log::Warn("ignoring a WrappedKey that cannot be decrypted", {{"label", object.label}, {"error", bytes.error()}});
    bytes.error().kind = ErrorKind::kNotFound;
  }
  if (!bytes) return Fail(std::move(bytes).error());
  Unwrapped key{object.algorithm, std::make_shared<const crypto::MemoryKey>(*bytes)};
  crypto::WipeBytes(*bytes);
  const std::scoped_lock lock(mutex_);
  if (!open_) return Fail(open_.error());
  Unwrapped& cached = keys_[object.label];
  if (!cached.key || !crypto::SameSecret(cached.key->bytes(), key.key->bytes())) cached = std::move(key);
  return cached;
}

void WrappedStore::Forget(const std::string& label) {
  const std::scoped_lock lock(mutex_);
  keys_.erase(label);
}

Result<WrappedStore::Unwrapped> WrappedStore::Fetch(const std::string& label) {
  const auto object = objects_->Get(label);
  auto key = object ? Unwrap(*object) : Fail(object.error());
  if (!key && key.error().kind == ErrorKind::kNotFound) Forget(label);
  return key;
}

Result<WrappedStore::Unwrapped> WrappedStore::Cached(const std::string& label) {
  {
    const std::shared_lock lock(mutex_);
    if (!open_) return Fail(open_.error());
    if (const auto found = keys_.find(label); found != keys_.end()) return found->second;
  }
  return Fetch(label);
}

Result<WrappedStore::KeyPtr> WrappedStore::KeyFor(const std::string& label, std::string_view algorithm) {
  auto key = Cached(label);
  if (!key) return Fail(std::move(key).error());
  if (key->algorithm != algorithm)
    return Fail(Error::Invalid(fmt::format("this key is for {}, not for {}", key->algorithm, algorithm)));
  return std::move(key->key);
}

Status WrappedStore::Store(const std::string& label, const std::string& algorithm, std::string_view bytes) {
  std::shared_lock lock(mutex_);
  WrappedKey object{label, algorithm, wrapping_, ""};
  lock.unlock();
  const auto wrapping = WrappingKey(object.wrapping_key);
  const auto sealed = wrapping ? (*wrapping)->Encrypt(bytes, Bound(label, algorithm, "")) : Fail(wrapping.error());
  if (!sealed) return Fail(sealed.error());
  object.ciphertext = crypto::EncodeBase64(*sealed);
  if (Status created = objects_->Create(object); !created) return created;
  const auto key = Unwrap(object);
  return key ? Status() : Fail(key.error());
}

Status WrappedStore::CopyFrom(WrappedStore& other, const std::string& label) {
  const auto key = other.Cached(label);
  const Status stored = key ? Store(label, key->algorithm, key->key->bytes()) : Fail(key.error());
  return stored || stored.error().kind == ErrorKind::kConflict ? Status() : stored;
}

Status WrappedStore::Make(const std::string& label, pkcs11::KeyType type) {
  const auto store = [&](const char* algorithm, const Result<crypto::Secret>& bytes) {
    return bytes ? Store(label, algorithm, bytes->view()) : Fail(bytes.error());
  };
  if (type == pkcs11::KeyType::kAes256) return store(kAes, RandomSecret(kAesBytes));
  if (type == pkcs11::KeyType::kHmac) return store(kHmac, RandomSecret(pkcs11::kHmacKeyBytes));
  return store(type == pkcs11::KeyType::kEcP256 ? kEcdsa : kRsa,
               crypto::MemoryKey::NewPrivateKey(pkcs11::RsaBits(type)));
}

Status WrappedStore::Rename(const std::string& from, const std::string& to) {
  const auto key = Fetch(from);
  Status stored = key ? Store(to, key->algorithm, key->key->bytes()) : Fail(key.error());
  if (!stored && stored.error().kind == ErrorKind::kConflict) {  // by another replica, or before a crash
    if (const auto there = Fetch(to); there && crypto::SameSecret(there->key->bytes(), key->key->bytes())) stored = {};
  }
  if (!stored) return stored;
  Forget(from);
  return objects_->Delete(from);
}

Status WrappedStore::Destroy(const std::string& label) {
  // A crash during Rename leaves the key under its staged label too.
  if (const auto key = ReadKeyLabel(label) ? Cached(label) : Fail(Error::NotFound(""))) {
    const auto staged = List(std::string(pkcs11::kStagedPrefix));
    if (!staged) return Fail(staged.error());
    for (const std::string& other : *staged) {
      if (const auto copy = Cached(other); !copy || !crypto::SameSecret(copy->key->bytes(), key->key->bytes()))
        continue;
      if (Status deleted = objects_->Delete(other); !deleted) return deleted;
      Forget(other);
    }
  }
  Status gone = objects_->Destroy(label);
  Forget(label);
  return gone;
}

Result<bool> WrappedStore::Has(const std::string& label) {
  const auto key = Fetch(label);
  if (!key && key.error().kind != ErrorKind::kNotFound) return Fail(key.error());
  return key.has_value();
}

Result<std::vector<std::string>> WrappedStore::List(const std::string& prefix) {
  const auto objects = objects_->List(prefix);
  if (!objects) return Fail(objects.error());
  std::vector<std::string> labels;
  for (const WrappedKey& object : *objects) {
    const auto key = Unwrap(object);
    if (!key && key.error().kind != ErrorKind::kNotFound) return Fail(key.error());
    if (key) labels.push_back(object.label);
  }
  std::ranges::sort(labels);
  const std::scoped_lock lock(mutex_);
  if (!open_) return Fail(open_.error());
  // Another replica has destroyed these. One that was created meanwhile is fetched again.
  std::erase_if(keys_, [&](const auto& one) {
    return one.first.starts_with(prefix) && !std::ranges::binary_search(labels, one.first);
  });
  return labels;
}

Result<std::string> WrappedStore::Encrypt(const std::string& label, std::string_view plaintext,
                                          std::string_view associated) {
  const auto key = KeyFor(label, kAes);
  return key ? (*key)->Encrypt(plaintext, associated) : Fail(key.error());
}

Result<std::string> WrappedStore::Decrypt(const std::string& label, std::string_view sealed,
                                          std::string_view associated) {
  const auto key = KeyFor(label, kAes);
  return key ? (*key)->Decrypt(sealed, associated) : Fail(key.error());
}

Result<std::string> WrappedStore::Sign(const std::string& label, std::string_view digest) {
  const auto key = KeyFor(label, kEcdsa);
  return key ? (*key)->SignDigest(digest, nullptr) : Fail(key.error());
}

Result<std::string> WrappedStore::SignRsa(const std::string& label, std::string_view digest,
                                          const crypto::RsaScheme& scheme) {
  const auto key = KeyFor(label, kRsa);
  return key ? (*key)->SignDigest(digest, &scheme) : Fail(key.error());
}

Result<std::string> WrappedStore::Hmac(const std::string& label, crypto::Hash hash, std::string_view message) {
  const auto key = KeyFor(label, kHmac);
  return key ? (*key)->Hmac(hash, message) : Fail(key.error());
}

Result<std::string> WrappedStore::PublicKey(const std::string& label) {
  const auto key = Cached(label);
  return key ? key->key->PublicKeyDer() : Fail(key.error());
}

Result<std::string> WrappedStore::RandomBytes(std::size_t count) { return crypto::SecretBytes(count); }

}  // namespace rempart::keys
