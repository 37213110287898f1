#include "operator/keys/auth/deletions.h"

namespace rempart::keys {

void Deletions::OwnerChanged(const ControllerPtr& before, const ControllerPtr& after) {
  const MonoTime now = clock_.Mono();
  const std::scoped_lock lock(mutex_);
  if (before && (!after || after->meta.uid != before->meta.uid)) owners_[before->meta.uid] = {before, now};
  if (after) owners_[after->meta.uid] = {after, std::nullopt};
}

ControllerPtr Deletions::FindOwner(const std::string& uid, bool pod_terminates) const {
  const MonoTime now = clock_.Mono();
  const std::scoped_lock lock(mutex_);
  const auto found = owners_.find(uid);
  if (found == owners_.end()) return nullptr;
  const KnownOwner& owner = found->second;
  return pod_terminates || !owner.deleted || now - *owner.deleted <= kOwnerGrace ? owner.object : nullptr;
}

void Deletions::PodDeleted(const std::string& uid) {
  const MonoTime now = clock_.Mono();
  const std::scoped_lock lock(mutex_);
  pods_[uid] = now;
}

bool Deletions::WasPodDeleted(const std::string& uid) const {
  const std::scoped_lock lock(mutex_);
  return pods_.contains(uid);
}

void Deletions::Sweep(const std::unordered_set<std::string>& needed) {
  const MonoTime now = clock_.Mono();
  const std::scoped_lock lock(mutex_);
  std::erase_if(pods_, [&](const auto& pod) { return now - pod.second > kKept; });
  std::erase_if(owners_, [&](const auto& owner) {
    return owner.second.deleted && now - *owner.second.deleted > kKept && !needed.contains(owner.first);
  });
}

}  // namespace rempart::keys
