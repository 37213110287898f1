#include "operator/keys/auth/sessions.h"

#include <algorithm>
#include <utility>

#include "src/crypto/tokens.h"

namespace rempart::keys {

namespace {

constexpr std::string_view kTokenPrefix = "rks.";  // by which scanners for leaked secrets can tell it
constexpr std::size_t kIdBytes = 16, kSecretBytes = 32;
constexpr std::size_t kIdText = kTokenPrefix.size() + 2 * kIdBytes;

std::string IdOf(std::string_view token) { return std::string(token.substr(0, kIdText)); }

}  // namespace

Sessions::Sessions(Clock& clock, SecretBytes secret_bytes, SessionLimits limits)
    : clock_(clock), secret_bytes_(std::move(secret_bytes)), limits_(limits) {}

Result<SessionPtr> Sessions::Open(Session who) {
  const auto random = secret_bytes_(kIdBytes + kSecretBytes + kIdBytes);
  if (!random) return Fail(random.error());
  const std::string hex = crypto::ToHex(*random);
  who.created = clock_.Now();
  who.expires = std::min(who.expires, who.created + limits_.longest);
  if (who.expires <= who.created)
    return Fail(Error::Denied("the login token has expired: take the one that is mounted now"));
  who.token = std::string(kTokenPrefix) + hex.substr(0, 2 * (kIdBytes + kSecretBytes));
  who.accessor = hex.substr(2 * (kIdBytes + kSecretBytes));
  auto session = std::make_shared<const Session>(std::move(who));

  const std::scoped_lock lock(mutex_);
  MakeRoom(session->pod_uid);
  const std::string id = IdOf(session->token);
  uses_.push_front(id);
  entries_[id] = {session, uses_.begin(), ++used_};
  pods_[session->pod_uid].push_back(id);
  return session;
}

SessionPtr Sessions::Find(std::string_view token) {
  if (token.size() != kIdText + 2 * kSecretBytes) return nullptr;
  const std::scoped_lock lock(mutex_);
  const auto found = entries_.find(IdOf(token));
  if (found == entries_.end() || !crypto::SameSecret(found->second.session->token, token)) return nullptr;
  if (found->second.session->expires <= clock_.Now()) {
    Drop(found);
    return nullptr;
  }
  uses_.splice(uses_.begin(), uses_, found->second.use);
  found->second.used = ++used_;
  return found->second.session;
}

void Sessions::End(const Session& session) {
  const std::scoped_lock lock(mutex_);
  if (const auto found = entries_.find(IdOf(session.token)); found != entries_.end()) Drop(found);
}

void Sessions::EndPod(const std::string& pod_uid) {
  const std::scoped_lock lock(mutex_);
  const auto pod = pods_.find(pod_uid);
  if (pod == pods_.end()) return;
  for (const std::string& id : std::vector(pod->second)) Drop(entries_.find(id));
}

std::size_t Sessions::size() const {
  const std::scoped_lock lock(mutex_);
  return entries_.size();
}

void Sessions::Drop(Entries::iterator entry) {
  const auto pod = pods_.find(entry->second.session->pod_uid);
  std::erase(pod->second, entry->first);
  if (pod->second.empty()) pods_.erase(pod);
  uses_.erase(entry->second.use);
  entries_.erase(entry);
}

void Sessions::MakeRoom(const std::string& pod_uid) {
  const auto pod = pods_.find(pod_uid);
  if (pod != pods_.end() && pod->second.size() >= limits_.per_pod) {
    const auto idle =
        std::ranges::min_element(pod->second, {}, [&](const std::string& id) { return entries_.at(id).used; });
    Drop(entries_.find(*idle));
  }
  if (entries_.size() >= limits_.all) Drop(entries_.find(uses_.back()));
}

}  // namespace rempart::keys
