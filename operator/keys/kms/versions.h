// The versions of the key that protects a cluster's Secrets, read from the labels of keys in the HSM. Pure functions.
//
//   rempart-kms/KEY_ID                the AES key of one version
//   rempart-kms/KEY_ID/retired/N      marker keys, numbered in the order of the changes: the highest N counts
//   rempart-kms/KEY_ID/unretired/N
//
// Labels are only ever added. So all plugins on one HSM agree without a lock, a crash cannot lose a key that is being
// renamed, and a token that lacks a label which was seen before is another token, or an older copy.
#pragma once

#include <compare>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rempart::keys::kms {

inline constexpr char kLabelPrefix[] = "rempart-kms/";

using Labels = std::set<std::string>;

// KMS v2's key_id, "rempart-v3-9f86d081884c7d65". The random part keeps it from ever naming another key, and orders two
// versions that were created with one number at the same time.
struct KeyId {
  int version = 0;
  std::string random;  // 16 lower-case hex digits
  auto operator<=>(const KeyId&) const = default;
  std::string text() const;
};
std::optional<KeyId> ParseKeyId(std::string_view text);

struct Label {
  enum class Kind { kKey, kRetired, kUnretired };
  KeyId id;
  Kind kind = Kind::kKey;
  int change = 0;  // a marker's N
  std::string text() const;
};
std::optional<Label> ParseLabel(std::string_view text);

struct Version {
  KeyId id;
  bool present = false;  // the token has its key
  bool retired = false;
  int changes = 0;  // the highest N of its markers
};

// Oldest first: the last one is the current version. `known` are the labels that were seen before.
std::vector<Version> ReadVersions(const Labels& token, const Labels& known);

// A new version's random part begins like that of the first. So a node can tell a version that it has missed from the
// key of another token.
std::string ContinueLineage(const std::vector<Version>& versions, std::string random);
bool IsSuccessor(const KeyId& id, const std::vector<Version>& versions);

}  // namespace rempart::keys::kms
