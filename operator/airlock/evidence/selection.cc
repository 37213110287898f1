#include "operator/airlock/evidence/selection.h"

#include <fmt/format.h>

#include <utility>

#include "operator/airlock/release/image_signature.h"

namespace rempart::evidence {
namespace {

bool IsSignedForItsKind(const Document& document) {
  const Kind kind = document.statement.kind;
  if (kind == Kind::kReport) return !document.scanners.empty();
  if (kind == Kind::kVex) return !document.vex_authors.empty();
  return !document.suppliers.empty() || (kind == Kind::kSbom && !document.scanners.empty()) ||
         (kind == Kind::kProvenance && !document.builders.empty());
}

// A VEX document has no single date: the caller selects its statements.
bool MayBeEarlier(const Statement& statement, WallTime time) {
  if (statement.kind == Kind::kVex) return statement.error.empty();
  return statement.kind == Kind::kReport && statement.scanned && *statement.scanned < time;
}

}  // namespace

void Cite(Check& check, const Document& document) {
  if (!Has(check.evidence, document.digest)) check.evidence.push_back(document.digest);
}

Check Reject(Check& check, Verdict verdict, const char* reason, std::string message) {
  check.message = std::move(message);
  check.verdict = verdict;
  check.reason = reason;
  return check;
}

Check RejectUnreadable(Check& check, const Document& document, const std::string& why) {
  Cite(check, document);
  return Reject(check, Verdict::kError, "Unreadable", fmt::format("{} cannot be used: {}", document.digest, why));
}

std::vector<const Document*> Selection::Find(Kind kind, const Platform& platform) const {
  std::vector<const Document*> found;
  for (const Document& one : evidence.documents) {
    const auto& subjects = one.statement.subjects;
    if (one.statement.kind == kind && IsSignedForItsKind(one) &&
        (IsPinned(one) || (terms.with_earlier_evidence && MayBeEarlier(one.statement, terms.at))) &&
        (Has(subjects, platform.digest) || Has(subjects, evidence.digest)))
      found.push_back(&one);
  }
  return found;
}

Check Selection::RejectMissing(Check& check, const char* what, const Platform& platform) const {
  std::string message = fmt::format("the image has no attested {}{}", what, ForPlatform(platform));
  if (evidence.has_chart_layer)
    message +=
        "; it is a Helm chart, which needs none if you declare it as the channel's chart or the Release's spec.chart";
  if (evidence.ignored > 0)
    message += fmt::format("; ignored as unreadable or signed by other keys: {}", evidence.ignored);
  return Reject(check, Verdict::kFailed, "Missing", message + airlock::ListUnusable(evidence.unusable_attestations));
}

}  // namespace rempart::evidence
