#include "src/pkcs11/short_labels.h"

#include <fmt/format.h>

#include "src/crypto/digest.h"

namespace rempart::pkcs11 {
namespace {

// These sizes are part of what HSMs store: they must not change.
constexpr std::size_t kDigestDigits = 24;
constexpr std::size_t kAfterDigest = kShortPrefix.size() + kDigestDigits;
constexpr std::size_t kMaxTail = kShortLabelBytes - kAfterDigest - 1;
constexpr std::size_t kPieceAt = kAfterDigest + 3;
constexpr std::size_t kMaxPiece = kShortLabelBytes - kPieceAt;
constexpr int kTailSegments = 3;

std::string DigestOfHead(std::string_view head) { return crypto::Sha256Hex(head).substr(0, kDigestDigits); }

// The whole label is the head if it has no tail that fits.
std::size_t HeadSize(std::string_view label) {
  int segments = 0;
  for (std::size_t tail = 0; tail <= kMaxTail && tail < label.size(); ++tail)
    if (label[label.size() - 1 - tail] == '/' && ++segments == kTailSegments) return label.size() - tail;
  return label.size();
}

}  // namespace

ShortForm Shorten(std::string_view label) {
  ShortForm form{.head = std::string(label.substr(0, HeadSize(label)))};
  const std::string digest = DigestOfHead(form.head);
  form.stem = fmt::format("{}{}/", kShortPrefix, digest);
  form.label = form.stem + std::string(label.substr(form.head.size()));
  for (std::size_t at = 0; at < form.head.size(); at += kMaxPiece)
    form.parts.push_back(
        fmt::format("{}{}={}/{}", kShortPrefix, digest, at / kMaxPiece, form.head.substr(at, kMaxPiece)));
  return form;
}

bool LabelExpander::IsPart(std::string_view stored) {
  return stored.starts_with(kShortPrefix) && stored.size() > kPieceAt && stored[kAfterDigest] == '=';
}

void LabelExpander::Add(std::string_view stored) {
  if (!IsPart(stored)) return;
  const std::string digest(stored.substr(kShortPrefix.size(), kDigestDigits));
  pieces_[digest][stored[kAfterDigest + 1]] = stored.substr(kPieceAt);
}

std::optional<std::string> LabelExpander::Expand(std::string_view stored) const {
  if (!stored.starts_with(kShortPrefix)) return std::string(stored);
  if (stored.size() <= kAfterDigest || stored[kAfterDigest] != '/') return std::nullopt;
  const auto found = pieces_.find(stored.substr(kShortPrefix.size(), kDigestDigits));
  if (found == pieces_.end()) return std::nullopt;
  std::string head;
  for (const auto& [number, piece] : found->second) head += piece;
  if (DigestOfHead(head) != found->first) return std::nullopt;
  return head + std::string(stored.substr(kAfterDigest + 1));
}

}  // namespace rempart::pkcs11
