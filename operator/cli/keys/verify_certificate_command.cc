// `kubectl rempart key verify-certificate` (declared in destruction_command.h). The checks are in
// operator/keys/certificate/certificate_verify.h.
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "operator/cli/keys/destruction_command.h"
#include "operator/cli/keys/ledger_command.h"
#include "operator/cli/keys/ledger_inputs.h"
#include "operator/keys/certificate/certificate_verify.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/base/printable.h"

namespace rempart::cli {
namespace {

std::string WaitingPeriodText(std::chrono::seconds period) {
  const auto days = std::chrono::floor<std::chrono::days>(period);
  return days.count() > 0 && days == period ? fmt::format("{}d", days.count()) : FormatDuration(period);
}

std::string CertificateText(const keys::CertificateVerdict& verdict) {
  const std::string answer = LedgerAnswerText(verdict.answer);
  if (!verdict.certificate) return fmt::format("{}: {}\n", answer, Printable(verdict.problem, 2048));
  const keys::ParsedCertificate& certificate = *verdict.certificate;
  const keys::DestroyedKey& key = certificate.key;
  const std::string claim = fmt::format("the key service of the region {} signed that it destroyed the key {}/{}",
                                        key.region, key.ns, key.name);
  std::string text =
      fmt::format("{}: {}\n", answer, Printable(verdict.problem.empty() ? claim : verdict.problem, 2048));
  const auto line = [&](std::string_view name, const std::string& value) {
    text += fmt::format("  {:<11}{}\n", name, Printable(value, 1024));
  };
  line("signature", "valid, by key " + certificate.key_id);
  if (!verdict.ledger) {
    line("ledger", fmt::format("not checked: add --ledger to look for record {} of replica {}",
                               certificate.record.number, key.replica));
  } else if (verdict.ledger == keys::LedgerVerdict::Answer::kProven) {
    line("ledger", "verified, and has the record " + keys::ToText(certificate.record));
  } else {
    line("ledger", answer);
  }
  line("key", fmt::format("{}/{}, {}, {} version{}, UID {}", key.ns, key.name, key.algorithm, key.versions.size(),
                          key.versions.size() == 1 ? "" : "s", key.key_uid));
  line("requested", FormatTime(key.requested_at) + " by " + key.requested_by);
  line("approved", fmt::format("{} by {}, with a waiting period of {}", FormatTime(key.approved_at), key.approved_by,
                               WaitingPeriodText(key.waiting_period)));
  line("destroyed", FormatTime(key.destroyed_at) + " in the HSM token " + key.token);
  return text + Printable(key.limits, 2048) + "\n";
}

std::string CertificateJson(const keys::CertificateVerdict& verdict) {
  Json json = {{"version", 1},
               {"answer", LedgerAnswerText(verdict.answer)},
               {"signature", verdict.certificate ? "proven" : "not proven"},
               {"ledger", verdict.ledger ? LedgerAnswerText(*verdict.ledger) : "not checked"},
               {"problem", verdict.problem},
               {"keyID", nullptr},
               {"record", nullptr},
               {"certificate", nullptr}};
  if (const auto& certificate = verdict.certificate) {
    json["keyID"] = certificate->key_id;
    json["record"] = {{"number", certificate->record.number}, {"hash", certificate->record.hash}};
    json["certificate"] = keys::DestructionPredicate(certificate->key);
  }
  return json.dump(2, ' ', true, Json::error_handler_t::replace) + "\n";
}

}  // namespace

CommandResult RunVerifyCertificateCommand(const VerifyCertificateArguments& arguments, CommandContext& /*context*/) {
  const auto public_keys = ReadLedgerKeys(arguments.keys);
  if (!public_keys) return Unusable(public_keys.error().message);
  const auto text = ReadCertificateFile(arguments.file);
  if (!text) return Unusable(text.error().message);
  std::optional<std::vector<keys::LedgerCopy>> ledger;
  if (std::ranges::contains(arguments.ledger, "-"))
    return Unusable("--ledger: give files or a folder, because the ledger is read twice");
  if (!arguments.ledger.empty()) {
    auto copies = FindLedgerCopies(arguments.ledger, {});
    if (!copies) return Unusable("--ledger " + copies.error().message);
    ledger = *std::move(copies);
  }
  const keys::CertificateVerdict verdict = keys::AuditCertificate(*text, *public_keys, ledger);
  return {arguments.format == "json" ? CertificateJson(verdict) : CertificateText(verdict), "",
          LedgerExitCode(verdict.answer)};
}

}  // namespace rempart::cli
