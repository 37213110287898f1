#include "operator/airlock/scan/release_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "operator/airlock/evidence/evidence_reader.h"
#include "operator/airlock/release/approval.h"
#include "operator/airlock/release/image_signature.h"
#include "src/base/json_members.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/crypto/dsse.h"
#include "src/oci/copy.h"
#include "src/oci/layout/layout_archive.h"

namespace rempart::scan {
namespace {

constexpr const char* kScanPredicate = "https://cosign.sigstore.dev/attestation/vuln/v1";
constexpr const char* kPredicateAnnotation = "dev.sigstore.bundle.predicateType";
constexpr const char* kCreatedAnnotation = "org.opencontainers.image.created";

// A release that runs for a year has hundreds of reports. Only the recent ones tell whether a scan is due.
bool IsReportFromBefore(const oci::GraphNode& node, WallTime time) {
  const Json annotations = ValueAt(oci::DescribeManifest(node.manifest), {"annotations"});
  return MemberText(annotations, kPredicateAnnotation) == kScanPredicate &&
         ParseTime(MemberText(annotations, kCreatedAnnotation)).value_or(time) < time;
}

// Returns a Sigstore bundle, as `cosign attest --key` writes it. A report that the evaluator would not accept as this
// platform's is not signed.
Result<std::string> SignReport(const std::string& predicate, const std::string& repository,
                               const evidence::Platform& platform, const crypto::PrivateKey& key) {
  std::string statement = fmt::format(
      R"({{"_type":"{}","subject":[{{"name":"{}","digest":{{"sha256":"{}"}}}}],"predicateType":"{}","predicate":{}}})",
      airlock::kStatementType, repository, platform.digest.substr(platform.digest.find(':') + 1), kScanPredicate,
      predicate);
  evidence::Content content;
  const auto read = evidence::ParseStatement(statement, content);
  if (!read || !read->error.empty())
    return Fail(Error::Invalid("the scanner's report cannot be used: " + (read ? read->error : read.error().message)));
  if (std::ranges::count(read->scanned_ids, platform.config) == 0)
    return Fail(Error::Invalid("the scanner's report does not name this image"));
  auto envelope = crypto::SignDsse(std::string(airlock::kApprovalPayloadType), std::move(statement), key);
  if (!envelope) return Fail(envelope.error());
  envelope->signatures.front().key_id.clear();  // cosign skips a signature whose key ID is not in its own format
  const std::string hint = crypto::EncodeBase64(crypto::Sha256(key.public_key().ToDer()));
  return CompactJson({{"mediaType", airlock::kBundleType},
                      {"verificationMaterial", {{"publicKey", {{"hint", hint}}}}},
                      {"dsseEnvelope", crypto::EncodeDsse(*envelope)}});
}

Status ScanPlatform(const ReleaseScan& scan, const oci::ImageGraph& graph, const evidence::Platform& platform) {
  const oci::GraphNode& node = *std::ranges::find_if(
      graph.nodes, [&](const oci::GraphNode& one) { return one.manifest.digest == platform.digest; });
  const Status written =
      oci::WriteLayoutFolder(scan.work + "/image", scan.quarantine, graph.repository, node, scan.stop);
  const auto predicate = written ? scan.scanner.Scan(scan.work, scan.clock) : Fail(written.error());
  std::error_code ignored;
  std::filesystem::remove_all(scan.work, ignored);
  const auto bundle =
      predicate ? SignReport(*predicate, graph.repository, platform, scan.key) : Fail(predicate.error());
  if (!bundle) return Fail(bundle.error());
  return oci::Attach(scan.quarantine, graph.repository, node.manifest, std::string(airlock::kBundleType), *bundle,
                     {{"dev.sigstore.bundle.content", "dsse-envelope"},
                      {kPredicateAnnotation, kScanPredicate},
                      {kCreatedAnnotation, FormatTime(scan.clock.Now())}},
                     scan.stop);
}

}  // namespace

std::vector<ScanOutcome> ReleaseScan::Run(const api::Release& release, const ScanSchedule& schedule) const {
  const api::EvidencePolicy policy = airlock->reception.value_or(api::Reception()).evidence;
  std::vector<ScanOutcome> outcomes;
  const auto is_old = [&](const oci::GraphNode& one) { return IsReportFromBefore(one, schedule.now - schedule.every); };
  for (const api::ReleaseImage& image : Shuffled(release.images, random)) {
    evidence::EvidenceReader reader(airlock, image);
    if (auto read = reader.Read(quarantine, stop, is_old); !read) {
      outcomes.push_back({"image " + image.name, std::move(read)});
      continue;
    }
    // A scanner parses the image's files. It gets none that just anybody could have pushed.
    const evidence::Evaluation signature = evidence::Evaluate(reader.evidence(), {}, {.at = schedule.now}, {});
    if (signature.checks.front().verdict != evidence::Verdict::kPassed) {
      outcomes.push_back({.what = "image " + image.name, .is_unverified = true});
      continue;
    }
    for (const evidence::Platform& platform : PlatformsToScan(reader.evidence(), policy, schedule))
      outcomes.push_back({"image " + image.name + (platform.name.empty() ? "" : ", " + platform.name),
                          ScanPlatform(*this, reader.graph(), platform)});
  }
  return outcomes;
}

}  // namespace rempart::scan
