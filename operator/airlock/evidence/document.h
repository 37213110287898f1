// Attestations about images, reduced to what the checks need: SBOMs (SPDX, CycloneDX), SLSA provenance, vulnerability
// reports (Trivy, Grype) and OpenVEX. Pure; any thread. All text in here is printable and bounded.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/api/reception.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::evidence {

inline constexpr std::size_t kMaxDocumentBytes = 128 * 1024 * 1024;  // an SBOM of 96 MiB, in base64

enum class Kind { kOther, kSignature, kSbom, kProvenance, kReport, kVex };

struct Package {
  std::string name, version;
  std::string type;  // of its package URL: "deb", "npm"; "" without one
  auto operator<=>(const Package&) const = default;
};

struct Finding {
  std::string id;
  std::vector<std::string> aliases;
  std::string package, version, purl, fixed_in;
  api::Severity severity = api::Severity::kUnknown;
  std::string program{};  // the package URL of the Go or Rust program that the package is compiled into; "" for none
  bool is_gap = false;    // not a vulnerability, but something that the scanner could not evaluate; `package` says what
};

// The ids of gaps. Approvers accept them by these names, so they never change.
inline constexpr const char *kEndOfLifeGap = "GAP-END-OF-LIFE", *kUnknownSystemGap = "GAP-UNKNOWN-SYSTEM",
                            *kNoPackagesGap = "GAP-NO-PACKAGES", *kUnidentifiedImageGap = "GAP-UNIDENTIFIED-IMAGE",
                            *kOldDatabaseGap = "GAP-OLD-DATABASE";
inline Finding Gap(const char* id, std::string what) { return {.id = id, .package = std::move(what), .is_gap = true}; }

struct VexProduct {
  std::vector<std::string> ids;            // package URLs or image references
  std::vector<std::string> subcomponents;  // package URLs; empty for the whole product
  std::string hash{};                      // "sha256:…"; "" for none
};

struct VexStatement {
  std::vector<std::string> vulnerabilities;  // its name and aliases
  std::vector<VexProduct> products;          // empty for the attestation's subject
  bool dismisses = false;
  std::string status;  // with its justification
  WallTime time{};
  bool lacks_justification = false;  // it says not_affected, and does not dismiss
};

// The large part of a statement.
struct Content {
  std::vector<Package> packages;
  std::vector<Finding> findings;
  std::vector<VexStatement> statements;
};

struct Statement {
  Kind kind = Kind::kOther;
  std::vector<std::string> subjects;  // "sha256:…"
  std::string error;                  // why its predicate cannot be read; "" if it can
  std::string format;                 // "SPDX-2.3", "Trivy"
  std::size_t packages = 0;
  std::string builder;
  std::optional<WallTime> scanned;
  std::string scanned_platform;              // "linux/amd64", if the report says
  std::vector<std::string> scanned_digests;  // under which the image was pulled, if the report says
  std::vector<std::string> scanned_ids{};    // digests of the scanned manifest and of its config, if the report says
  std::optional<WallTime> database_built{};  // of the scanner
  std::vector<Finding> gaps{};
  std::string source_repository{};  // of provenance: "https://github.com/acme/web"
  bool of_build_stage = false;      // an SBOM of BuildKit that does not describe the final image
};

// An in-toto statement. Errors: kInvalid, if it is none. A predicate that cannot be read sets Statement::error.
Result<Statement> ParseStatement(std::string_view json, Content& content);

// A DSSE envelope of an in-toto statement, alone or in a sigstore bundle. Not verified.
struct Envelope {
  std::string message;  // the bytes that are signed
  std::size_t payload_at = 0;
  std::vector<std::string> signatures;
  std::string bundle{};  // JSON with a bundle's mediaType and verificationMaterial; "" if it is not a bundle
  std::string_view payload() const { return std::string_view(message).substr(payload_at); }
};
Result<Envelope> ParseEnvelope(std::string json);

}  // namespace rempart::evidence
