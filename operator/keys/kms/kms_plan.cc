#include "operator/keys/kms/kms_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "src/base/printable.h"

namespace rempart::keys::kms {
namespace {

constexpr std::size_t kMaxSkippedVersions = 64;  // a label can have any number
constexpr char kUnknownRandom[] = "0000000000000000";

std::unexpected<Error> TokenProblem(const char* reason, std::string message) {
  return Fail({.kind = ErrorKind::kConflict, .message = std::move(message), .reason = reason});
}

// Key IDs that are still needed, and that the token lacks.
std::set<std::string> LostKeys(const std::vector<Version>& versions) {
  std::set<std::string> lost;
  for (const Version& version : versions)
    if (!version.present && !version.retired) lost.insert(version.id.text());
  return lost;
}

std::vector<Label> LostMarkers(const Labels& token, const Labels& known) {
  std::vector<Label> lost;
  for (const std::string& text : known) {
    const auto label = ParseLabel(text);
    if (label && label->kind != Label::Kind::kKey && !token.contains(text)) lost.push_back(*label);
  }
  return lost;
}

std::string ListOf(const auto& names) { return Printable(fmt::format("{}", fmt::join(names, ", ")), 400); }

LastUse UseOf(const NodeFacts& facts, const KeyId& id) {
  const auto use = facts.state.uses.find(id.text());
  return use == facts.state.uses.end() ? LastUse{} : use->second;
}

// Numbers are consecutive, and a retired version keeps its markers. So a skipped number is a key that was deleted.
std::vector<int> SkippedNumbers(const std::vector<Version>& versions) {
  std::vector<int> skipped;
  int next = 1;
  for (const Version& version : versions) {
    for (; next < version.id.version && skipped.size() < kMaxSkippedVersions; ++next) skipped.push_back(next);
    next = version.id.version + 1;
  }
  return skipped;
}

// Fails for keys that the token lacks although this node has never seen them.
Status CheckUnseenKeys(const NodeFacts& facts) {
  const std::vector<Version> versions = ReadVersions(facts.token, facts.state.known);
  std::vector<std::string> unknown;
  for (const KeyId& id : facts.refused)
    if (!std::ranges::contains(versions, id, &Version::id)) unknown.push_back(id.text());
  if (!unknown.empty()) {
    return Fail(Error::Conflict("the token lacks " + ListOf(unknown) +
                                ", which an API server has requested. Copy the HSM token from the node or backup that "
                                "has it. If there is none, see rempart-keys kms recover"));
  }
  const std::vector<int> skipped = SkippedNumbers(versions);
  if (skipped.empty()) return {};
  return Fail(Error::Conflict("the token lacks version " + ListOf(skipped) +
                              ", which was never retired. Restore a backup that has it. If there is none, see "
                              "rempart-keys kms recover"));
}

// Copies of one token would each get a key of their own. So only one node may create keys: the one that created the
// newest, or else the one whose token no other node has used.
Status CheckMayCreateKey(const NodeFacts& facts) {
  if (facts.shared_token || facts.other_nodes.empty()) return {};
  const KeyId newest = ReadVersions(facts.token, facts.state.known).back().id;
  if (UseOf(facts, newest).created_by == facts.node) return {};
  return Fail(Error::Conflict(
      fmt::format("this SoftHSM token is a copy, also used on {}: no other node would have a key that is created here. "
                  "Run the command on the node that created {}, and copy its token to the others. If that node is "
                  "gone or was renamed, add --force on one node only",
                  ListOf(facts.other_nodes), newest.text())));
}

// The plugin never sees a Secret being rewritten. It can only tell when none can have been.
Status CheckMayRetire(const NodeFacts& facts, const std::vector<Version>& versions, const KeyId& id) {
  if (Status needed = CheckNeededKeys(facts); !needed) return needed;
  bool encrypted = false;
  WallTime rotated = WallTime::max();
  for (const Version& newer : versions) {
    if (newer.id <= id || newer.retired) continue;
    const LastUse use = UseOf(facts, newer.id);
    encrypted = encrypted || use.encrypt.has_value();
    rotated = std::min(rotated, use.first_seen.value_or(WallTime()));
  }
  if (!encrypted) {
    return Fail(Error::Conflict("no newer version has been used to encrypt on node " + facts.node +
                                " yet, so its API server has not rewritten any Secret. Wait 9 minutes after the "
                                "rotation, and rewrite all Secrets"));
  }
  if (!facts.shared_token || facts.other_nodes.empty() || facts.now >= rotated + kRotationSpreads) return {};
  return Fail(Error::Conflict(
      fmt::format("the API servers of {} may still encrypt with it until {}. Rewrite all Secrets after that time",
                  ListOf(facts.other_nodes), FormatTime(rotated + kRotationSpreads))));
}

Label NextKey(const std::vector<Version>& versions, const std::string& random) {
  return {.id = {versions.empty() ? 1 : versions.back().id.version + 1, random}};
}

Result<Version> FindVersion(const std::vector<Version>& versions, const std::vector<std::string>& arguments) {
  if (arguments.size() != 1) return Fail(Error::Invalid("give one version, as a number or a key ID"));
  const std::string& name = arguments.front();
  std::vector<Version> found;
  std::ranges::copy_if(versions, std::back_inserter(found), [&](const Version& version) {
    return name == version.id.text() || name == std::to_string(version.id.version);
  });
  if (found.empty())
    return Fail(Error::NotFound("there is no version " + Printable(name, 64) + "; see rempart-keys kms list"));
  if (found.size() > 1) return Fail(Error::Invalid("several keys have version " + name + ": give the key ID"));
  return found.front();
}

Result<Plan> PlanInit(const NodeFacts& facts, const std::string& random) {
  if (Status complete = CheckUnseenKeys(facts); !complete) return Fail(std::move(complete).error());
  const std::vector<Version> versions = ReadVersions(facts.token, facts.state.known);
  if (!versions.empty()) return Plan{.message = "the token already has the key " + versions.back().id.text()};
  const Label key = NextKey(versions, random);
  return Plan{{key},
              "created " + key.id.text() +
                  ". Back up the token before you encrypt Secrets with it. All other control plane nodes need this "
                  "token: give them this key ID as REMPART_KMS_EXPECT_KEY"};
}

Result<Plan> PlanRotate(const Command& command, const NodeFacts& facts, const std::string& random) {
  if (!command.force) {
    if (const Status complete = CheckUnseenKeys(facts); !complete)
      return Fail(Error::Conflict(complete.error().message + ". To rotate anyway, add --force"));
    if (Status allowed = CheckMayCreateKey(facts); !allowed) return Fail(std::move(allowed).error());
  }
  const Label key = NextKey(ReadVersions(facts.token, facts.state.known), random);
  return Plan{{key},
              fmt::format("created {}. Back up the token now{}. In 9 minutes, rewrite all Secrets", key.id.text(),
                          facts.shared_token ? "" : ", and copy it to all other control plane nodes")};
}

Result<Plan> PlanRetire(const Command& command, const NodeFacts& facts, const std::vector<Version>& versions,
                        const Version& version) {
  const std::string id = version.id.text();
  if (version.id == versions.back().id)
    return Fail(Error::Conflict(id + " is the current version: rotate and rewrite all Secrets before you retire it"));
  if (version.retired)
    return Plan{.message = id + " is already retired" + (version.present ? "" : ", and the token lacks its key")};
  if (const Status due = CheckMayRetire(facts, versions, version.id); !due && !command.force) {
    return Fail(Error::Conflict(
        fmt::format("it is too early to retire {}: {}. To retire it anyway, add --force", id, due.error().message)));
  }
  return Plan{{{version.id, Label::Kind::kRetired, version.changes + 1}},
              fmt::format("retired {0}. If anything still needs it, reads fail after an API server restarts or its "
                          "cache expires. To undo: rempart-keys kms unretire {0}",
                          id)};
}

Result<Plan> PlanUnretire(const Version& version) {
  const std::string id = version.id.text();
  if (!version.retired) return Plan{.message = id + " is not retired"};
  if (!version.present) return Fail(Error::Conflict("the token does not have the key " + id + ": restore it first"));
  return Plan{{{version.id, Label::Kind::kUnretired, version.changes + 1}}, id + " can decrypt again"};
}

// The markers come first, and the new key last: until it is there, the newest version is unusable and Status fails.
// So no plugin ever falls back to an older key ID.
Result<Plan> PlanRecover(const Command& command, const NodeFacts& facts, const std::string& random) {
  const std::vector<Version> versions = AllVersions(facts);
  const std::set<std::string> lost = LostKeys(versions);
  if (std::set(command.arguments.begin(), command.arguments.end()) != lost) {
    return Fail(Error::Conflict(
        lost.empty() ? "no key is lost: run rempart-keys kms recover without key IDs"
                     : fmt::format("Secrets that were encrypted with {0} cannot be read with this token. If no node "
                                   "and no backup has these keys, accept their loss: rempart-keys kms recover {0}",
                                   fmt::join(lost, " "))));
  }
  Plan plan{LostMarkers(facts.token, facts.state.known), "the token is accepted"};
  if (!lost.empty()) plan.message += " without " + ListOf(lost) + ", whose Secrets stay unreadable";
  for (const Version& version : versions)
    if (lost.contains(version.id.text()))
      plan.create.push_back({version.id, Label::Kind::kRetired, version.changes + 1});
  if (!versions.back().present || versions.back().retired) {
    if (Status allowed = CheckMayCreateKey(facts); !allowed && !command.force) return Fail(std::move(allowed).error());
    plan.create.push_back(NextKey(versions, random));
    plan.message += "; the current version is " + plan.create.back().id.text();
  }
  return plan;
}

Status CheckKnownLabels(const Labels& token, const Labels& known) {
  const std::vector<Version> found = ReadVersions(token, {}), expected = ReadVersions({}, known);
  if (found.empty() && expected.empty()) {
    return TokenProblem(kNotInitialized,
                        "the token has no key. If Secrets were encrypted before, restore the token from its backup. "
                        "If another node has a key, use that node's token. Otherwise run: rempart-keys kms init");
  }
  if (found.empty()) {
    return TokenProblem(kEmptyToken, "the token is empty, but this node has used the key " + expected.back().id.text() +
                                         ": restore the token, or check --hsm-token");
  }
  if (!expected.empty() && std::ranges::find_first_of(found, expected, {}, &Version::id, &Version::id) == found.end()) {
    return TokenProblem(kWrongToken, fmt::format("this is another token: it has the key {}, but this node has used {}: "
                                                 "restore the right token, or check --hsm-token",
                                                 found.back().id.text(), expected.back().id.text()));
  }
  const std::vector<Version> versions = ReadVersions(token, known);
  std::set<std::string> lacks = LostKeys(versions);
  for (const Label& marker : LostMarkers(token, known)) lacks.insert("the marker " + marker.text());
  if (!versions.back().present || versions.back().retired) lacks.insert(versions.back().id.text());
  if (lacks.empty()) return {};
  return TokenProblem(kOlderToken, fmt::format("the token is an older copy, or keys were deleted: it lacks {}. Restore "
                                               "the newest backup. If there is none, see rempart-keys kms recover",
                                               ListOf(lacks)));
}

}  // namespace

Status CheckToken(const Labels& token, const Labels& known, const std::optional<KeyId>& expected) {
  Status right = CheckKnownLabels(token, known);
  if (!expected || (!right && right.error().reason != kNotInitialized)) return right;
  const std::vector<Version> found = ReadVersions(token, {});
  if (std::ranges::contains(found, *expected, &Version::id)) return right;
  return TokenProblem(kWrongToken, "the token lacks the cluster's key " + expected->text() +
                                       " (REMPART_KMS_EXPECT_KEY): connect or copy the token that has it");
}

std::vector<Version> AllVersions(const NodeFacts& facts) {
  Labels known = facts.state.known;
  for (const KeyId& id : facts.refused) known.insert(Label{.id = id}.text());
  for (const int number : SkippedNumbers(ReadVersions(facts.token, facts.state.known))) {
    const bool named = std::ranges::contains(facts.refused, number, &KeyId::version);
    if (!named) known.insert(Label{.id = {number, kUnknownRandom}}.text());
  }
  return ReadVersions(facts.token, known);
}

Status CheckNeededKeys(const NodeFacts& facts) {
  if (Status complete = CheckUnseenKeys(facts); !complete) return complete;
  for (const Version& version : ReadVersions(facts.token, facts.state.known))
    if (version.retired && facts.refused.contains(version.id)) return Fail(Error::Conflict(DescribeRetired(version)));
  return {};
}

std::string DescribeRetired(const Version& version) {
  if (version.present) {
    return fmt::format("the key {0} is retired, but data in etcd still needs it: run rempart-keys kms unretire {0}",
                       version.id.text());
  }
  return "the token lacks the retired key " + version.id.text() +
         ", but data in etcd still needs it: restore the key and unretire it, or delete that data from etcd";
}

Result<Plan> PlanCommand(const Command& command, const NodeFacts& facts, const std::string& random) {
  if (command.verb == "list") return Plan{};
  const Status right = CheckToken(facts.token, facts.state.known, facts.expected);
  const std::string problem = right ? "" : right.error().reason;
  if (command.verb == "init" && (right || problem == kNotInitialized)) return PlanInit(facts, random);
  const bool incomplete = right ? !CheckUnseenKeys(facts) : problem == kEmptyToken || problem == kOlderToken;
  if (command.verb == "recover" && incomplete) return PlanRecover(command, facts, random);
  if (!right) return Fail(right.error());

  if (command.verb == "recover") return Plan{.message = "this node knows of no lost key: nothing was changed"};
  if (command.verb == "rotate") return PlanRotate(command, facts, random);
  if (command.verb != "retire" && command.verb != "unretire")
    return Fail(Error::Invalid("unknown command " + Printable(command.verb, 32)));
  const std::vector<Version> versions = ReadVersions(facts.token, facts.state.known);
  const auto version = FindVersion(versions, command.arguments);
  if (!version) {
    const Status complete = CheckUnseenKeys(facts);
    return Fail(complete || version.error().kind != ErrorKind::kNotFound ? version.error() : complete.error());
  }
  return command.verb == "retire" ? PlanRetire(command, facts, versions, *version) : PlanUnretire(*version);
}

}  // namespace rempart::keys::kms
