// cosign's vulnerability predicate, with the JSON of Trivy or Grype in it. That JSON is also taken as the predicate
// itself.
#include <algorithm>
#include <utility>

#include "operator/airlock/evidence/predicates.h"
#include "operator/airlock/evidence/scan_gaps.h"
#include "src/base/hex.h"
#include "src/http/header_text.h"

namespace rempart::evidence {
namespace {

using api::Severity;

Severity SeverityAt(kube::View value) {
  for (const Severity severity : {Severity::kLow, Severity::kMedium, Severity::kHigh, Severity::kCritical})
    if (http::SameIgnoringCase(value.Str(), ToString(severity))) return severity;
  return value.Str() == "Negligible" ? Severity::kLow : Severity::kUnknown;
}

// Go writes a time that nobody set as the year 1.
std::optional<WallTime> ScanTimeAt(kube::View value) {
  if (!value.Str().starts_with("2")) return std::nullopt;
  const auto time = ParseTime(value.Str());
  return time ? std::optional(*time) : std::nullopt;
}

bool IsListOrAbsent(kube::View value) { return value.IsArray() || !value.exists(); }

void NoteTarget(kube::View image, kube::View repo_digests, Statement& statement) {
  if (!image["architecture"].Str().empty()) {
    statement.scanned_platform = NameAt(image["os"]) + "/" + NameAt(image["architecture"]);
    for (const char* member : {"variant", "architectureVariant"})
      if (!image[member].Str().empty()) statement.scanned_platform += "/" + NameAt(image[member]);
  }
  repo_digests.ForEachElement([&](kube::View one) {
    const std::string reference = UrlAt(one);
    if (statement.scanned_digests.size() < 64)
      statement.scanned_digests.push_back(reference.substr(reference.find('@') + 1));
  });
}

void NoteImageId(kube::View id, Statement& statement) {
  if (IsSha256Digest(id.Str())) statement.scanned_ids.emplace_back(id.Str());
}

// Returns the package URL of the program that a result of Trivy is about; "" if it is not about one.
std::string ProgramOf(kube::View result) {
  std::string program;
  if (result["Type"].Str() != "gobinary" && result["Type"].Str() != "rustbinary") return program;
  result["Packages"].ForEachElement([&](kube::View package) {
    if (package["Relationship"].Str() == "root") program = UrlAt(package["Identifier"]["PURL"]);
  });
  return program;
}

// False: the entry is not a finding, so the report cannot be trusted to be complete.
bool AddFinding(Finding finding, Content& content) {
  if (finding.id.empty()) return false;
  if (content.findings.size() <= kMaxEntries) content.findings.push_back(std::move(finding));
  return true;
}

Status ParseTrivy(kube::View report, Statement& statement, Content& content) {
  statement.format = "Trivy";
  if (!statement.scanned) statement.scanned = ScanTimeAt(report["CreatedAt"]);
  NoteTarget(report["Metadata"]["ImageConfig"], report["Metadata"]["RepoDigests"], statement);
  NoteImageId(report["Metadata"]["ImageID"], statement);
  FindTrivyGaps(report, statement);
  if (report["SchemaVersion"].Int() != 2) return Fail(Error::Invalid("its SchemaVersion is not 2"));
  bool readable = IsListOrAbsent(report["Results"]), has_packages = false;
  report["Results"].ForEachElement([&](kube::View result) {
    const kube::View findings = result["Vulnerabilities"];
    has_packages = has_packages || result["Class"].Str().ends_with("-pkgs") || findings.IsArray();
    readable = readable && result.IsObject() && IsListOrAbsent(findings);
    const std::string program = ProgramOf(result);
    findings.ForEachElement([&](kube::View one) {
      Finding finding{NameAt(one["VulnerabilityID"]),
                      {},
                      NameAt(one["PkgName"]),
                      NameAt(one["InstalledVersion"]),
                      UrlAt(one["PkgIdentifier"]["PURL"]),
                      NameAt(one["FixedVersion"]),
                      SeverityAt(one["Severity"]),
                      program};
      readable = AddFinding(std::move(finding), content) && readable;
    });
  });
  if (!readable) return Fail(Error::Invalid("its Results cannot be read"));
  // An image without packages is a gap, which approvers can accept.
  if (has_packages || !statement.scanned_ids.empty()) return {};
  return Fail(Error::Invalid("it has no Results for packages: nothing was scanned"));
}

Status ParseGrype(kube::View report, Statement& statement, Content& content) {
  statement.format = "Grype";
  if (!statement.scanned) statement.scanned = ScanTimeAt(report["descriptor"]["timestamp"]);
  const kube::View target = report["source"]["target"];
  NoteTarget(target, target["repoDigests"], statement);
  NoteImageId(target["imageID"], statement);
  NoteImageId(target["manifestDigest"], statement);
  for (const kube::View database = report["descriptor"]["db"]; const kube::View at : {database, database["status"]})
    if (const auto built = ScanTimeAt(at["built"])) statement.database_built = built;
  bool readable = report["matches"].IsArray();
  report["matches"].ForEachElement([&](kube::View match) {
    const kube::View vulnerability = match["vulnerability"], artifact = match["artifact"];
    Finding finding{NameAt(vulnerability["id"]),
                    {},
                    NameAt(artifact["name"]),
                    NameAt(artifact["version"]),
                    UrlAt(artifact["purl"]),
                    "",
                    SeverityAt(vulnerability["severity"])};
    if (const std::string module = UrlAt(artifact["metadata"]["mainModule"]); !module.empty())
      finding.program = "pkg:golang/" + module;
    vulnerability["fix"]["versions"].ForEachElement([&](kube::View one) { finding.fixed_in = NameAt(one); });
    // A distribution's advisory can bundle several vulnerabilities, and none of them alone is another name for it.
    if (const kube::View related = match["relatedVulnerabilities"]; related.Size() == 1)
      related.ForEachElement([&](kube::View one) { finding.aliases.push_back(NameAt(one["id"])); });
    readable = AddFinding(std::move(finding), content) && readable;
  });
  return readable ? Status() : Fail(Error::Invalid("its matches cannot be read"));
}

}  // namespace

Status ParseScan(kube::View predicate, Statement& statement, Content& content) {
  statement.scanned = ScanTimeAt(predicate["metadata"]["scanFinishedOn"]);
  const kube::View report = predicate["scanner"].exists() ? predicate["scanner"]["result"] : predicate;
  const bool is_trivy = report["SchemaVersion"].exists();
  if (!is_trivy && report["descriptor"]["name"].Str() != "grype")
    return Fail(Error::Invalid("its scanner.result is not the JSON of Trivy or Grype"));
  // Trivy's report does not say how old its database is, so whoever attests it can add that.
  statement.database_built = ScanTimeAt(predicate["scanner"]["db"]["lastUpdate"]);
  if (!is_trivy) FindGrypeGaps(report, predicate["metadata"]["packages"], statement);
  if (Status parsed = (is_trivy ? ParseTrivy : ParseGrype)(report, statement, content); !parsed) return parsed;
  return statement.scanned ? Status() : Fail(Error::Invalid("it has no scan time"));
}

}  // namespace rempart::evidence
