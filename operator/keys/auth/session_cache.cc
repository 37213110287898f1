#include "operator/keys/auth/session_cache.h"

#include <algorithm>
#include <functional>

#include "src/crypto/tokens.h"

namespace rempart::keys {

SessionPtr SessionCache::Find(std::string_view token) {
  const Id id = std::hash<std::string_view>{}(token);
  const std::scoped_lock lock(mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end() || !crypto::SameSecret(found->second.session->token, token)) return nullptr;
  Entry& entry = found->second;
  entry.order->splice(entry.order->begin(), *entry.order, entry.place);
  entry.used = ++uses_;
  return entry.session;
}

void SessionCache::Put(const SessionPtr& session) {
  const Id id = std::hash<std::string_view>{}(session->token);
  const std::scoped_lock lock(mutex_);
  Erase(id);
  std::list<Id>& order = namespaces_[session->ns];
  order.push_front(id);
  entries_[id] = {session, &order, order.begin(), ++uses_};
  std::vector<Id>& of_pod = pods_[session->pod_uid];
  of_pod.push_back(id);
  if (of_pod.size() > limits_.per_pod) {
    Erase(*std::ranges::min_element(of_pod, {}, [&](Id other) { return entries_.at(other).used; }));
  } else if (entries_.size() > limits_.all) {
    Erase(std::ranges::max_element(namespaces_, {}, [](const auto& ns) { return ns.second.size(); })->second.back());
  }
}

void SessionCache::Remove(std::string_view token) {
  const std::scoped_lock lock(mutex_);
  Erase(std::hash<std::string_view>{}(token));
}

void SessionCache::RemovePod(const std::string& pod_uid) {
  const std::scoped_lock lock(mutex_);
  const auto pod = pods_.find(pod_uid);
  if (pod == pods_.end()) return;
  for (const Id id : std::vector(pod->second)) Erase(id);  // a copy, since Erase changes it
}

void SessionCache::RemoveExpired(WallTime time) {
  const std::scoped_lock lock(mutex_);
  std::vector<Id> expired;
  for (const auto& [id, entry] : entries_)
    if (entry.session->expires <= time) expired.push_back(id);
  for (const Id id : expired) Erase(id);
}

std::vector<SessionPtr> SessionCache::All() const {
  const std::scoped_lock lock(mutex_);
  std::vector<SessionPtr> all;
  all.reserve(entries_.size());
  for (const auto& [id, entry] : entries_) all.push_back(entry.session);
  return all;
}

std::size_t SessionCache::size() const {
  const std::scoped_lock lock(mutex_);
  return entries_.size();
}

void SessionCache::Erase(Id id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  const auto pod = pods_.find(entry.session->pod_uid);
  std::erase(pod->second, id);
  if (pod->second.empty()) pods_.erase(pod);
  entry.order->erase(entry.place);
  if (entry.order->empty()) namespaces_.erase(entry.session->ns);
  entries_.erase(found);
}

}  // namespace rempart::keys
