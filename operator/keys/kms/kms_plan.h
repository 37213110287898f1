// The KMS plugin's decisions: whether the token is the right one, and which keys a command creates. Pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/keys/kms/node_state.h"
#include "operator/keys/kms/versions.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys::kms {

// Error::reason of CheckToken.
inline constexpr char kNotInitialized[] = "NotInitialized", kEmptyToken[] = "EmptyToken", kWrongToken[] = "WrongToken",
                      kOlderToken[] = "OlderToken";

// After a rotation, plugins find the new version within a minute, and an API server keeps its seed for 3 more.
// Kubernetes' guide to KMS providers adds 5 as a margin.
inline constexpr std::chrono::minutes kRotationSpreads{9};

// OK if the token has a usable current version, all that was `known`, and the `expected` version. Only the key of a
// retired version may be gone. Errors: kConflict, with one of the reasons above.
Status CheckToken(const Labels& token, const Labels& known, const std::optional<KeyId>& expected = std::nullopt);

// What one node can tell about the token and its use.
struct NodeFacts {
  Labels token;
  NodeState state;
  std::optional<KeyId> expected;  // --expect-key
  std::set<KeyId> refused;        // keys that an API server has recently asked for in vain
  std::string node;
  std::vector<std::string> other_nodes;  // nodes that have used this token, or the one that it was copied from
  bool shared_token = true;              // false if each node has a copy of its own, as with SoftHSM
  WallTime now;
};

// Returns the versions of the token and of this node's state, and those that must exist although this node has never
// seen them: a refused key, or a number that the token skips. The random part of the latter is all zeros.
std::vector<Version> AllVersions(const NodeFacts& facts);

// OK unless data may need a key that does not decrypt, although CheckToken passes. Errors: kConflict.
Status CheckNeededKeys(const NodeFacts& facts);

// Says what to do about a request for this retired version.
std::string DescribeRetired(const Version& version);

struct Command {
  std::string verb;  // init, rotate, list, retire, unretire or recover
  // retire, unretire: one version, by number or key ID. recover: the key IDs that are given up.
  std::vector<std::string> arguments;
  bool force = false;  // rotate, retire, recover: overrides the refusals that name --force
};

struct Plan {
  std::vector<Label> create;  // in this order; a crash between two leaves a state that the same command completes
  std::string message;        // for the admin, once they are created
};

// `random` is the random part of a new version's key ID. Errors say why the command is refused, and what to do.
Result<Plan> PlanCommand(const Command& command, const NodeFacts& facts, const std::string& random);

}  // namespace rempart::keys::kms
