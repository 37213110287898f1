#include "operator/perimeter/gate/gate_proof.h"

#include <utility>

namespace rempart::perimeter {

void GateProofs::NoteWrite(const std::string& region, MonoTime at) {
  std::scoped_lock lock(mutex_);
  entries_[region].written_at = at;
}

bool GateProofs::NoteStored(const std::string& region, PolicyState state) {
  std::scoped_lock lock(mutex_);
  Entry& entry = entries_[region];
  if (!entry.written_at) entry.written_at.emplace();
  if (entry.stored && *entry.stored == state) return false;
  if (entry.stored && entry.stored->uid != state.uid) entry.loaded = {};
  entry.stored = std::make_shared<const PolicyState>(std::move(state));
  return true;
}

PolicyStatePtr GateProofs::Stored(const std::string& region) const {
  std::scoped_lock lock(mutex_);
  const auto entry = entries_.find(region);
  return entry == entries_.end() ? nullptr : entry->second.stored;
}

void GateProofs::NoteLoaded(const std::string& region, const PolicyStatePtr& state, WallTime now) {
  std::scoped_lock lock(mutex_);
  const auto found = entries_.find(region);
  if (found == entries_.end() || !found->second.stored || found->second.stored->uid != state->uid) return;
  Entry& entry = found->second;
  entry.loaded.state = state;
  if (state->generation == 0 || state->generation == entry.loaded.generation) return;
  entry.loaded.generation = state->generation;
  entry.loaded.since = now;
}

LoadedPolicies GateProofs::Loaded(const std::string& region) const {
  std::scoped_lock lock(mutex_);
  const auto entry = entries_.find(region);
  return entry == entries_.end() ? LoadedPolicies() : entry->second.loaded;
}

std::optional<GateWritten> GateProofs::Written(const std::string& region) const {
  std::scoped_lock lock(mutex_);
  const auto entry = entries_.find(region);
  if (entry == entries_.end()) return std::nullopt;
  const LoadedPolicies& loaded = entry->second.loaded;
  return entry->second.written_at.transform([&](MonoTime at) {
    return GateWritten{loaded.generation == 0 ? "" : loaded.state->uid, loaded.generation, at};
  });
}

void GateProofs::Put(const std::string& region, GateProof proof) {
  std::scoped_lock lock(mutex_);
  entries_[region].proof = std::move(proof);
}

std::optional<GateProof> GateProofs::Get(const std::string& region) const {
  std::scoped_lock lock(mutex_);
  const auto entry = entries_.find(region);
  return entry == entries_.end() ? std::nullopt : entry->second.proof;
}

void GateProofs::ForgetProof(const std::string& region) {
  std::scoped_lock lock(mutex_);
  if (const auto entry = entries_.find(region); entry != entries_.end()) entry->second.proof.reset();
  DropEmpty(region);
}

void GateProofs::ForgetWritten(const std::string& region) {
  std::scoped_lock lock(mutex_);
  if (const auto entry = entries_.find(region); entry != entries_.end())
    entry->second = {.proof = std::move(entry->second.proof)};
  DropEmpty(region);
}

void GateProofs::DropEmpty(const std::string& region) {
  const auto entry = entries_.find(region);
  if (entry != entries_.end() && !entry->second.written_at && !entry->second.proof) entries_.erase(entry);
}

}  // namespace rempart::perimeter
