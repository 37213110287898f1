// The state that one plugin keeps across restarts, in STATE/known-keys.json. It holds no secret. Pure functions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "operator/keys/kms/versions.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys::kms {

// What this node knows about one version.
struct LastUse {
  std::optional<WallTime> encrypt, decrypt;
  std::optional<WallTime> first_seen;  // unknown if an earlier release saw it first
  std::string created_by;              // this node's name, if it created the key: a cloned disk gets another name
  bool operator==(const LastUse&) const = default;
};

struct NodeState {
  Labels known;                         // every label seen in the right token
  Labels unrecorded;                    // known labels that are not in the ledger yet
  std::map<std::string, LastUse> uses;  // by key ID
  bool operator==(const NodeState&) const = default;
};

std::string EncodeNodeState(const NodeState& state);
Result<NodeState> DecodeNodeState(std::string_view text);  // Errors: kInvalid

// "lastEncrypt" and "lastDecrypt", where they are known.
std::map<std::string, std::string> UseFields(const LastUse& use);

}  // namespace rempart::keys::kms
