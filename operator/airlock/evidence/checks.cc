#include "operator/airlock/evidence/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "operator/airlock/evidence/provenance.h"
#include "operator/airlock/evidence/selection.h"
#include "operator/airlock/release/image_signature.h"

namespace rempart::evidence {
namespace {

Check CheckSignature(const Selection& selection) {
  const ImageEvidence& evidence = selection.evidence;
  Check check = selection.Passed("signature");
  std::set<std::string> signers;
  for (const Document* document : selection.Find(Kind::kSignature, {"", evidence.digest})) {
    signers.insert(document->suppliers.begin(), document->suppliers.end());
    Cite(check, *document);
  }
  if (signers.empty() && !evidence.is_unsigned)
    return Reject(
        check, Verdict::kFailed, "NotSigned",
        "the image is not signed by a key of spec.signatures" + airlock::ListUnusable(evidence.unusable_signatures));
  if (selection.platforms.empty())
    return Reject(check, Verdict::kFailed, "NoPlatform",
                  "the image has none of the platforms in spec.evidence.platforms");
  check.message = fmt::format("signed by {}", fmt::join(signers, ", "));
  if (evidence.is_unsigned) {
    check.reason = api::kUnsignedReason;
    check.message = "not signed: spec.signatures accepts this repository by digest";
  }
  return check;
}

// Prefers an SBOM for exactly this platform, and then the most detailed one.
const Document* FindSbom(const Selection& selection, const Platform& platform) {
  const auto is_of_stage = [](const Document* one) { return one->statement.of_build_stage && !one->enveloped; };
  auto documents = selection.Find(Kind::kSbom, platform);
  if (!selection.terms.ignores_gaps) std::erase_if(documents, is_of_stage);
  const auto best = std::ranges::max_element(documents, {}, [&](const Document* one) {
    return std::tuple(one->statement.error.empty(), !is_of_stage(one), Has(one->statement.subjects, platform.digest),
                      one->statement.packages, one->digest);
  });
  return best == documents.end() ? nullptr : *best;
}

Check CheckSbom(const Selection& selection) {
  Check check = selection.Passed("sbom");
  for (const Platform& platform : selection.platforms) {
    const Document* sbom = FindSbom(selection, platform);
    if (sbom == nullptr) return selection.RejectMissing(check, "SBOM", platform);
    Cite(check, *sbom);
    if (!sbom->statement.error.empty()) return RejectUnreadable(check, *sbom, sbom->statement.error);
    check.message = fmt::format("{} with {} packages", sbom->statement.format, sbom->statement.packages);
  }
  return check;
}

Check CheckProvenance(const Selection& selection, const api::EvidencePolicy& policy) {
  std::vector<std::string> sources;
  std::ranges::transform(policy.source_repositories, std::back_inserter(sources), RepositoryOfSource);
  const auto has_builder = [&](const Document* one) {
    return MatchesAnyPattern(policy.builders, one->statement.builder);
  };
  const auto has_source = [&](const Document* one) {
    return sources.empty() || MatchesAnyPattern(sources, one->statement.source_repository);
  };
  Check check = selection.Passed("provenance");
  for (const Platform& platform : selection.platforms) {
    const auto documents = selection.Find(Kind::kProvenance, platform);
    if (documents.empty()) return selection.RejectMissing(check, "provenance", platform);
    const Document* best = std::ranges::max(
        documents, {}, [&](const Document* one) { return std::pair(has_builder(one), has_source(one)); });
    const Statement& statement = best->statement;
    Cite(check, *best);
    if (!statement.error.empty()) return RejectUnreadable(check, *best, statement.error);
    check.message = "built by " + statement.builder;
    if (!has_builder(best))
      return Reject(check, Verdict::kFailed, "WrongBuilder",
                    check.message + ", which is not in evidence.provenance.builders");
    if (!sources.empty())
      check.message +=
          " from " + (statement.source_repository.empty() ? "an unnamed source" : statement.source_repository);
    if (!has_source(best))
      return Reject(check, Verdict::kFailed, "WrongSource",
                    check.message + ", which is not in evidence.provenance.sourceRepositories");
  }
  return check;
}

}  // namespace

const char* ToString(Verdict verdict) {
  if (verdict == Verdict::kPassed) return "Passed";
  return verdict == Verdict::kFailed ? "Failed" : "Error";
}

std::vector<Platform> PlatformsToCheck(const ImageEvidence& evidence, const api::EvidencePolicy& policy) {
  std::vector<Platform> platforms;
  for (const Platform& platform : evidence.platforms) {
    const auto wanted = [&](const std::string& one) { return SamePlatform(one, platform.name); };
    if (policy.platforms.empty() || platform.name.empty() || std::ranges::any_of(policy.platforms, wanted))
      platforms.push_back(platform);
  }
  return platforms;
}

Evaluation Evaluate(const ImageEvidence& evidence, const api::EvidencePolicy& policy, const Terms& terms,
                    const LoadContent& load) {
  const Selection selection{evidence, terms, PlatformsToCheck(evidence, policy)};
  Evaluation evaluation;
  evaluation.checks.push_back(CheckSignature(selection));
  // A chart has no packages. Approvers review what it renders instead.
  if (selection.platforms.empty() || evidence.is_chart) return evaluation;
  if (policy.needs_sbom) evaluation.checks.push_back(CheckSbom(selection));
  if (!policy.builders.empty()) evaluation.checks.push_back(CheckProvenance(selection, policy));
  if (policy.vulnerabilities)
    evaluation.checks.push_back(CheckVulnerabilities(selection, *policy.vulnerabilities, load, evaluation.findings));
  return evaluation;
}

std::vector<const Document*> SelectSboms(const ImageEvidence& evidence, const api::EvidencePolicy& policy,
                                         const Terms& terms) {
  const Selection selection{evidence, terms, PlatformsToCheck(evidence, policy)};
  std::vector<const Document*> sboms;
  for (const Platform& platform : selection.platforms)
    if (const Document* sbom = FindSbom(selection, platform);
        sbom != nullptr && sbom->statement.error.empty() && std::ranges::count(sboms, sbom) == 0)
      sboms.push_back(sbom);
  return sboms;
}

const Check* WorstOf(const std::vector<Check>& checks) {
  const auto worst = std::ranges::max_element(checks, {}, &Check::verdict);
  return worst == checks.end() ? nullptr : &*worst;
}

}  // namespace rempart::evidence
