#include "operator/keys/hsm/hsm_anchor.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "operator/keys/ledger/ledger_line.h"
#include "src/base/log.h"
#include "src/base/parse_number.h"
#include "src/crypto/digest.h"

namespace rempart::keys {
namespace {

constexpr std::string_view kStagedMarker = "staged-";
// As milliseconds, the years 2001 and 2255. Earlier releases counted from 1.
constexpr std::uint64_t kFirstTime = 1'000'000'000'000, kLastTime = 9'000'000'000'000;

std::uint64_t SequenceAt(WallTime time) {
  return std::max<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(time.time_since_epoch()).count(), 0);
}

WallTime TimeOfSequence(std::uint64_t sequence) {
  return sequence < kFirstTime ? WallTime() : WallTime(std::chrono::milliseconds(std::min(sequence, kLastTime)));
}

bool TakeLabelText(std::string_view& rest, std::string_view text) {
  if (!rest.starts_with(text)) return false;
  rest.remove_prefix(text.size());
  return true;
}

}  // namespace

HsmAnchor::HsmAnchor(pkcs11::Token& token, const std::string& region, int replica)
    : token_(token), prefix_(fmt::format("rempart-anchor/{}/{}/", region, replica)) {}

Result<std::optional<Anchor>> HsmAnchor::Load() {
  if (auto found = FindMarkers(); !found) return Fail(std::move(found).error());
  return markers_.empty() ? std::nullopt : std::optional(markers_.back().anchor);
}

Status HsmAnchor::Save(const Anchor& anchor) {
  if (auto found = FindMarkers(); !found) return found;
  if (!markers_.empty()) {
    const Anchor& saved = markers_.back().anchor;
    if (saved.closed == anchor.closed && ToText(saved.head) == ToText(anchor.head)) return {};
  }
  Status written = WriteMarker(anchor);
  if (written && markers_.size() == 1) (void)WriteMarker(anchor);  // else the next save creates it
  return written;
}

Status HsmAnchor::WriteMarker(const Anchor& anchor) {
  const std::uint64_t sequence =
      std::max(markers_.empty() ? 1 : markers_.back().sequence + 1, SequenceAt(anchor.saved));
  std::string label =
      fmt::format("{}{}/{}/{}", prefix_, sequence, anchor.closed ? "closed" : "open", ToText(anchor.head));
  known_ = false;  // a call that fails may have had its effect
  bool reuse = markers_.size() >= 2;
  const auto older = markers_.end() - std::min<std::ptrdiff_t>(std::ssize(markers_), 2);
  Result<std::string> from = reuse ? Result<std::string>(older->label) : StageMarker();
  // Only SoftHSM can lose a key during a rename, and it never reports that it is full.
  if (!from && from.error().reason == pkcs11::kHsmFull && !markers_.empty()) {
    reuse = true;
    from = older->label;
  }
  if (!from) return Fail(from.error());
  if (auto renamed = token_.Rename(*from, label); !renamed) return renamed;
  if (reuse) markers_.erase(older);
  markers_.push_back({sequence, anchor, std::move(label)});
  markers_.back().anchor.saved = TimeOfSequence(sequence);
  known_ = true;
  return {};
}

Status HsmAnchor::FindMarkers() {
  if (known_) return {};
  const auto labels = token_.List(prefix_);
  if (!labels) return Fail(labels.error());
  markers_.clear();
  for (const std::string& label : *labels) {
    if (auto marker = ReadMarker(label)) {
      markers_.push_back(*std::move(marker));
    } else if (std::string_view(label).substr(prefix_.size()).starts_with(kStagedMarker)) {
      (void)token_.Destroy(label);  // left by a crash, perhaps half created; harmless if it stays
    }
  }
  std::ranges::sort(markers_, {}, &Marker::sequence);
  if (markers_.size() > 2)
    log::Info("keeping an older anchor of the ledger, which a restore brought",
              {{"anchor", ToText(markers_[markers_.size() - 3].anchor.head)}});
  known_ = true;
  return {};
}

std::optional<HsmAnchor::Marker> HsmAnchor::ReadMarker(const std::string& label) const {
  std::string_view rest = std::string_view(label).substr(prefix_.size());
  Marker marker{.label = label};
  const auto sequence = ConsumeNumber<std::uint64_t>(rest);
  if (!sequence) return std::nullopt;
  marker.sequence = *sequence;
  marker.anchor.saved = TimeOfSequence(*sequence);
  marker.anchor.closed = TakeLabelText(rest, "/closed/");
  if (!marker.anchor.closed && !TakeLabelText(rest, "/open/")) return std::nullopt;
  const auto number = ConsumeNumber<std::uint64_t>(rest);
  if (!number || !TakeLabelText(rest, ":") || !IsLedgerHash(rest)) return std::nullopt;
  marker.anchor.head.number = *number;
  marker.anchor.head.hash = rest;
  return marker;
}

Result<std::string> HsmAnchor::StageMarker() {
  const auto random = token_.RandomBytes(16);
  if (!random) return Fail(random.error());
  // As long as an anchor's label can get, and with as many segments. An HSM that needs further objects for the short
  // form of such a label creates them now, and not when the numbers have grown and it may be full.
  const std::string digits = crypto::Sha256Hex(*random);
  std::string label = fmt::format("{}{}{}/0/{}", prefix_, kStagedMarker, digits.substr(0, 26), digits);
  if (auto staged = token_.Stage(label, pkcs11::KeyType::kAes256); !staged) return Fail(std::move(staged).error());
  return label;
}

}  // namespace rempart::keys
