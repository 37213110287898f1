// Fuzzes release evidence: envelopes, SBOMs, provenance, reports and VEX. Parsed text must be printable, and an
// unreadable report must never pass.
#include <algorithm>
#include <memory>
#include <string>

#include "operator/airlock/evidence/changes.h"
#include "operator/airlock/evidence/checks.h"
#include "operator/airlock/evidence/vex.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rempart;
  using namespace rempart::evidence;
  const auto printable = [](const std::string& text) {
    fuzz::Must(std::ranges::none_of(text, [](char c) { return static_cast<unsigned char>(c) < ' '; }),
               "text is printable");
  };
  (void)ParseEnvelope(std::string(fuzz::Text(data, size)));
  const auto content = std::make_shared<Content>();
  const auto statement = ParseStatement(fuzz::Text(data, size), *content);
  if (!statement) return 0;
  for (const PackageChange& one : ComparePackages({}, content->packages).added) printable(one.name + one.after);
  VexIndex vex(WallTime::max());
  vex.Add(content->statements);
  printable(vex.Find({.id = "CVE-1", .purl = "pkg:deb/a@1"}, {"acme/web", {"sha256:ab"}, "linux/amd64", "1.0"}).text);

  const ImageEvidence image{
      "web", "acme/web", "sha256:ab", {{"", "sha256:ab"}}, {{"d", 0, true, {"k"}, {"k"}, {"k"}, *statement}}};
  const api::EvidencePolicy policy{
      .needs_sbom = true, .builders = {"b"}, .vulnerabilities = api::VulnerabilityPolicy()};
  const Evaluation evaluation =
      Evaluate(image, policy, {.at = std::chrono::sys_days(std::chrono::year(2026) / 12 / 18)},
               [&](const Document&) { return Result<std::shared_ptr<const Content>>(content); });
  for (const Check& check : evaluation.checks) printable(check.message);
  if (evaluation.checks.back().verdict == Verdict::kPassed)
    fuzz::Must(statement->kind == Kind::kReport && statement->error.empty() && content->findings.empty() &&
                   statement->gaps.empty(),
               "only a clean report passes");
  return 0;
}
