// A line of the ledger is a record: a JSON object whose first members are always the same, in the same order, so that
// the chain is followed without reading the rest. docs/ledger.md has the format. Functions may be called from any
// thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "operator/keys/ledger/ledger.h"
#include "src/base/result.h"

namespace rempart::keys {

// Bytes of a line, with its newline. The longest that AddMembers writes has about half as many.
inline constexpr std::size_t kMaxLedgerLine = 64 * 1024;

using LedgerHash = std::array<char, 64>;  // SHA-256 of a whole line, with its newline, in lower-case hex
inline std::string_view View(const LedgerHash& hash) { return {hash.data(), hash.size()}; }
bool IsLedgerHash(std::string_view text);
LedgerHash NoHash();  // 64 zeros: what the first record has in the place of the one before

inline constexpr std::string_view kCheckpointEvent = "checkpoint", kCutEvent = "cut", kLostEvent = "lost";

struct LineStart {  // views into the line
  std::uint64_t number = 0;
  std::string_view time;  // as long as a time is
  std::string_view prev;  // as long as a hash is: whoever follows the chain compares it with one
  std::string_view event;
  std::string_view rest;  // what follows the event's text
};
// Errors: kInvalid, what was expected.
Result<LineStart> ReadLineStart(std::string_view line);

// A line is begun, given its members, and ended.
void BeginLine(std::string& out, std::uint64_t number, std::string_view time, const LedgerHash& prev,
               std::string_view event);
void AddMembers(std::string& out, const LedgerEntry& entry);  // all but the event
void AddText(std::string& out, std::string_view name, std::string_view text, std::size_t max_bytes);  // not where empty
void AddNumber(std::string& out, std::string_view name, std::uint64_t number);
void EndLine(std::string& out, int replica = 0);
// Whose record a whole line is: its last member says so, unless it is replica 0's.
int ReplicaOfLine(std::string_view line);

// "1234:" and 64 hex digits: how a record is named in the log, in checkpoints, and for --checkpoint.
std::string ToText(const LedgerHead& head);
Result<LedgerHead> ParseLedgerHead(std::string_view text);

}  // namespace rempart::keys
