#include "operator/cli/keys/ledger_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/keys/ledger/ledger_folder.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/base/json_members.h"

namespace rempart::cli {
namespace {

// The last known record of the ledger that this replica's was started after, if record 1 names one.
std::optional<keys::LedgerHead> ReplacedHead(const std::vector<keys::LedgerCopy>& copies, int replica) {
  for (const keys::LedgerCopy& copy : copies) {
    if (!copy.name.contains(keys::SegmentName(1))) continue;
    auto read = copy.open();
    if (!read) continue;
    keys::LineReader lines(*std::move(read));
    const std::string_view line = lines.Next().value_or("");
    if (!line.ends_with('\n') || !keys::ReadLineStart(line) || keys::ReplicaOfLine(line) != replica) continue;
    if (auto head = keys::ParseLedgerHead(MemberText(ParseJson(line).value_or(Json()), "former")))
      return *std::move(head);
  }
  return std::nullopt;
}

// Only a note: after a lost volume, nobody has that ledger.
void NoteMissingFormer(const std::vector<keys::LedgerCopy>& copies, int replica,
                       const std::vector<LedgerAudit::Former>& former, keys::LedgerVerdict& verdict) {
  const auto head = ReplacedHead(copies, replica);
  if (!head) return;
  const bool reached = std::ranges::any_of(former, [&](const LedgerAudit::Former& one) {
    return &one.verdict != &verdict && one.replica.value_or(replica) == replica && one.verdict.last >= head->number;
  });
  if (reached) return;
  verdict.notes.push_back(
      fmt::format("it replaced a ledger that had record {}, and no former ledger in these files has that record",
                  keys::ToText(*head)));
}

void NameOtherReplicas(const LedgerInventory& inventory, int only, LedgerAudit& audit) {
  const auto skip = [&](const std::string& path, std::optional<int> replica) {
    if (replica.value_or(only) == only) return;
    audit.others.push_back(
        {path, replica, OtherFile::State::kSkipped, fmt::format("does not belong to replica {}", only)});
  };
  keys::LedgerVerdict& verdict = audit.current.ledgers.begin()->second;
  // Records, not folders, say whose a segment is.
  const std::uint64_t left_out = inventory.copies.size() - verdict.files;
  if (left_out > 0) {
    verdict.notes.push_back(fmt::format("segments of other replicas were not verified: {}", left_out));
    for (const keys::LedgerCopy& copy : inventory.copies) skip(copy.name, copy.replica);
  }
  for (const FormerLedger& former : inventory.former) skip(former.folder, former.replica);
  for (const OtherFile& file : inventory.others) skip(file.path, file.replica);
}

}  // namespace

keys::LedgerVerdict::Answer AnswerOf(const OtherFile& file) {
  using enum keys::LedgerVerdict::Answer;
  if (file.state == OtherFile::State::kDiffers) return kNotProven;
  return file.state == OtherFile::State::kUnknown ? kUnknown : kProven;
}

LedgerAudit AuditLedgers(const LedgerInventory& inventory, const std::vector<crypto::PublicKey>& public_keys,
                         const std::vector<keys::LedgerHead>& kept, std::optional<int> only) {
  using Answer = keys::LedgerVerdict::Answer;
  LedgerAudit audit{.current = keys::VerifyReplicas(inventory.copies, public_keys, kept, only)};
  // Only replica 0's ledger has the endorsements of a restore: those of other replicas, and of a ledger that ran
  // between the loss of a volume and the restore.
  std::vector<crypto::PublicKey> trusted = public_keys;
  for (const auto& [replica, verdict] : audit.current.ledgers)
    if (verdict.signed_up_to) std::ranges::copy(verdict.signed_up_to->endorsed, std::back_inserter(trusted));
  if (audit.current.answer != Answer::kProven && audit.current.ledgers.size() > 1 &&
      trusted.size() > public_keys.size())
    audit.current = keys::VerifyReplicas(inventory.copies, trusted, kept, only);
  for (std::size_t i = public_keys.size(); i < trusted.size(); ++i)
    audit.current.ledgers.begin()->second.notes.push_back("the given key endorses the ledger key " + trusted[i].id());
  audit.answer = audit.current.answer;
  const auto add = [&](Answer answer) {
    if (answer != Answer::kProven && audit.answer != Answer::kNotProven) audit.answer = answer;
  };
  const auto is_wanted = [&](std::optional<int> replica) { return !only || !replica || replica == only; };
  for (const FormerLedger& former : inventory.former) {
    if (!is_wanted(former.replica)) continue;
    audit.former.push_back({former.folder, former.replica, keys::VerifyLedger(former.copies, trusted, {})});
    add(audit.former.back().verdict.answer);
  }
  for (const OtherFile& file : inventory.others) {
    if (!is_wanted(file.replica)) continue;
    audit.others.push_back(file);
    add(AnswerOf(file));
  }
  for (auto& [replica, verdict] : audit.current.ledgers)
    NoteMissingFormer(inventory.copies, replica, audit.former, verdict);
  for (LedgerAudit::Former& one : audit.former) {
    const auto former = std::ranges::find(inventory.former, one.folder, &FormerLedger::folder);
    NoteMissingFormer(former->copies, one.replica.value_or(0), audit.former, one.verdict);
  }
  if (only) NameOtherReplicas(inventory, *only, audit);
  return audit;
}

}  // namespace rempart::cli
