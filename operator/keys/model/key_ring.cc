#include "operator/keys/model/key_ring.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "src/base/log.h"

namespace rempart::keys {

namespace {

bool Fits(const Returning& entry, const api::TenantKey& key) {
  return (entry.ns.empty() || entry.ns == key.meta.key.ns) && (entry.name.empty() || entry.name == key.meta.key.name) &&
         key.meta.created <= entry.created_until;
}

pkcs11::KeyType TypeOf(api::KeyAlgorithm algorithm) {
  return algorithm == api::KeyAlgorithm::kAes256Gcm ? pkcs11::KeyType::kAes256 : pkcs11::KeyType::kEcP256;
}

}  // namespace

const StoredVersion* Line::Find(std::int64_t version) const {
  if (version == 0) return &versions.back();
  const auto found = std::ranges::lower_bound(versions, version, {}, &StoredVersion::version);
  return found == versions.end() || found->version != version ? nullptr : &*found;
}

LineChoice ChooseLine(const api::TenantKey& key, const std::vector<LinePtr>& lines, const Region* region) {
  using Answer = LineChoice::Answer;
  for (const LinePtr& line : lines)
    if (line->id == key.meta.uid) return {Answer::kHas, line};
  if (lines.empty()) return {Answer::kMakes, nullptr};
  if (region == nullptr) return {Answer::kWaits, nullptr};
  const auto decision =
      std::ranges::find_if(region->returning, [&](const Returning& entry) { return Fits(entry, key); });
  if (decision == region->returning.end()) return {Answer::kWaits, nullptr};
  return decision->former ? LineChoice{Answer::kHas, lines.back()} : LineChoice{Answer::kMakes, nullptr};
}

KeyRing::KeyRing(pkcs11::Token& token, std::string region, Clock& clock)
    : token_(token), region_(std::move(region)), clock_(clock) {}

Status KeyRing::Load() {
  const auto labels = token_.List(LabelPrefix(region_));
  if (!labels) return Fail(labels.error());
  const std::scoped_lock lock(mutex_);
  lines_.clear();
  for (const std::string& text : *labels) {
    if (const auto label = ReadKeyLabel(text)) {
      Put(*label, text);
    } else {
      log::Warn("the HSM has a key whose label says nothing; it is left alone", {{"label", text}});
    }
  }
  loaded_ = true;
  return {};
}

bool KeyRing::loaded() const {
  const std::scoped_lock lock(mutex_);
  return loaded_;
}

void KeyRing::Put(const KeyLabel& label, const std::string& text) {
  Lines_& lines = lines_[{label.ns, label.name}];
  auto found = std::ranges::find(lines, label.line, [](const LinePtr& line) { return line->id; });
  Line line;
  if (found != lines.end()) {
    line = **found;
  } else {
    line.id = label.line;
    line.algorithm = label.algorithm;
  }
  StoredVersion version{label.version, label.created, text};
  const auto place = std::ranges::lower_bound(line.versions, label.version, {}, &StoredVersion::version);
  if (line.algorithm != label.algorithm || (place != line.versions.end() && place->version == label.version)) {
    log::Error("the HSM has two keys for one version: the first one counts", {{"label", text}});
    return;
  }
  line.versions.insert(place, std::move(version));
  auto put = std::make_shared<const Line>(std::move(line));
  if (found != lines.end()) {
    *found = std::move(put);
  } else {
    lines.push_back(std::move(put));
  }
  std::ranges::sort(lines, {}, [](const LinePtr& one) { return std::pair(one->versions.front().created, one->id); });
}

std::vector<LinePtr> KeyRing::Lines(const kube::ObjectKey& key) const {
  const std::scoped_lock lock(mutex_);
  const auto found = lines_.find(key);
  return found == lines_.end() ? Lines_() : found->second;
}

Result<LinePtr> KeyRing::MakeVersion(const kube::ObjectKey& key, const std::string& id, api::KeyAlgorithm algorithm) {
  KeyLabel label{region_, key.ns, key.name, id, algorithm, 1, std::chrono::floor<std::chrono::seconds>(clock_.Now())};
  std::string text;
  {
    const std::scoped_lock lock(mutex_);
    if (!loaded_) return Fail(Error::Transient("which keys the HSM has is not known yet"));
    for (const LinePtr& line : lines_[key])
      if (line->id == id) label.version = line->latest().version + 1;
    if (label.version > static_cast<std::int64_t>(kMostVersions)) {
      return Fail(Error::Invalid(
          fmt::format("the key has {} versions, and more are not made: make another TenantKey", kMostVersions)));
    }
    if (!making_.insert(id).second) return Fail(Error::Conflict("another version is being made: try again"));
    text = ToText(label);
    if (const auto uncertain = uncertain_.find(id); uncertain != uncertain_.end()) {
      text = uncertain->second;
      label = ReadKeyLabel(text).value_or(label);
    }
  }
  Status made = token_.Make(text, TypeOf(algorithm));
  if (!made && made.error().kind == ErrorKind::kConflict) made = {};  // by the call that did not say so
  const std::scoped_lock lock(mutex_);
  making_.erase(id);
  if (!made) {
    uncertain_[id] = text;
    return Fail(std::move(made).error());
  }
  uncertain_.erase(id);
  Put(label, text);
  for (const LinePtr& line : lines_[key])
    if (line->id == id) return line;
  return Fail(Error::Internal("a key was made and is not there"));
}

Result<std::shared_ptr<const crypto::PublicKey>> KeyRing::PublicKeyOf(const std::string& label) {
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = public_keys_.find(label); known != public_keys_.end()) return known->second;
  }
  const auto der = token_.PublicKey(label);
  if (!der) return Fail(der.error());
  auto key = crypto::PublicKey::FromDer(*der);
  if (!key) return Fail(std::move(key).error());
  auto made = std::make_shared<const crypto::PublicKey>(*std::move(key));
  const std::scoped_lock lock(mutex_);
  return public_keys_[label] = std::move(made);
}

}  // namespace rempart::keys
