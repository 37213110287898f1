#include "operator/keys/kms/versions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "src/base/hex.h"
#include "src/base/parse_number.h"

namespace rempart::keys::kms {
namespace {

constexpr std::size_t kRandomDigits = 16;
constexpr int kMaxNumber = 999'999'999;  // one more still fits into an int

bool TakeText(std::string_view& rest, std::string_view text) {
  if (!rest.starts_with(text)) return false;
  rest.remove_prefix(text.size());
  return true;
}

bool TakeNumber(std::string_view& rest, int& number) {
  if (rest.starts_with('0')) return false;  // one spelling for each number
  number = ConsumeNumber<int>(rest).value_or(0);
  return number > 0 && number <= kMaxNumber;
}

}  // namespace

std::string KeyId::text() const { return fmt::format("rempart-v{}-{}", version, random); }

std::optional<KeyId> ParseKeyId(std::string_view text) {
  KeyId id;
  if (!TakeText(text, "rempart-v") || !TakeNumber(text, id.version) || !TakeText(text, "-")) return std::nullopt;
  if (text.size() != kRandomDigits || !IsLowerHex(text)) return std::nullopt;
  id.random = text;
  return id;
}

std::string Label::text() const {
  if (kind == Kind::kKey) return kLabelPrefix + id.text();
  return fmt::format("{}{}/{}/{}", kLabelPrefix, id.text(), kind == Kind::kRetired ? "retired" : "unretired", change);
}

std::optional<Label> ParseLabel(std::string_view text) {
  if (!TakeText(text, kLabelPrefix)) return std::nullopt;
  const std::string_view name = text.substr(0, text.find('/'));
  const auto id = ParseKeyId(name);
  if (!id) return std::nullopt;
  text.remove_prefix(name.size());
  Label label{.id = *id};
  if (text.empty()) return label;
  if (TakeText(text, "/retired/")) {
    label.kind = Label::Kind::kRetired;
  } else if (TakeText(text, "/unretired/")) {
    label.kind = Label::Kind::kUnretired;
  } else {
    return std::nullopt;
  }
  return TakeNumber(text, label.change) && text.empty() ? std::optional(label) : std::nullopt;
}

std::vector<Version> ReadVersions(const Labels& token, const Labels& known) {
  Labels all = known;
  all.insert(token.begin(), token.end());
  std::map<KeyId, Version> found;
  for (const std::string& text : all) {
    const auto label = ParseLabel(text);
    if (!label) continue;
    Version& version = found[label->id];
    version.id = label->id;
    if (label->kind == Label::Kind::kKey) {
      version.present = token.contains(text);
    } else if (label->change >= version.changes) {  // of two with one number "unretired" comes later, and wins
      version.changes = label->change;
      version.retired = label->kind == Label::Kind::kRetired;
    }
  }
  std::vector<Version> versions;
  versions.reserve(found.size());
  for (const auto& [id, version] : found) versions.push_back(version);
  return versions;
}

std::string ContinueLineage(const std::vector<Version>& versions, std::string random) {
  constexpr std::size_t kLineageDigits = 8;
  if (!versions.empty()) random.replace(0, kLineageDigits, versions.front().id.random, 0, kLineageDigits);
  return random;
}

bool IsSuccessor(const KeyId& id, const std::vector<Version>& versions) {
  return !versions.empty() && id.version > versions.back().id.version &&
         ContinueLineage(versions, id.random) == id.random;
}

}  // namespace rempart::keys::kms
