// An airlock's checks of one image: signature, SBOM, provenance and vulnerabilities. Any thread. Decides from its
// arguments alone; the large parts of documents come through a function.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/airlock/evidence/document.h"
#include "operator/api/reception.h"

namespace rempart::evidence {

// A signature or attestation that a key of the airlock has signed.
struct Document {
  std::string digest;  // of its blob
  std::uint64_t size = 0;
  bool enveloped = true;  // else it is a plain statement in a signed index
  // The names of the keys that signed it, by the list that has them.
  std::vector<std::string> suppliers, scanners, vex_authors;
  Statement statement;
  std::vector<std::string> builders{};  // those of evidence.provenance.signers
};

struct Platform {
  std::string name;  // "linux/amd64"; "" for an image that is not an index
  std::string digest;
  std::string config{};  // the digest of its config, which scanners call the image's ID
};

struct ImageEvidence {
  std::string image;  // its name in the release
  std::string repository, digest;
  std::vector<Platform> platforms;
  std::vector<Document> documents;
  std::size_t ignored = 0;  // attestations that are unreadable, too large, or signed by no key of the airlock
  std::set<std::string> unusable_signatures{}, unusable_attestations{};  // for airlock::ListUnusable
  bool is_unsigned = false;                                              // the airlock accepts it without a signature
  std::string tag{}, registry{};                                         // see VexSubject
  bool is_chart = false;                                                 // the release's spec.chart
  bool has_chart_layer = false;
};

enum class Verdict { kPassed, kError, kFailed };  // the worst last
const char* ToString(Verdict verdict);

struct Check {
  std::string image, name;
  Verdict verdict = Verdict::kError;
  std::string reason, message;
  std::vector<std::string> evidence{};  // digests of documents
};

struct RatedFinding {
  enum class State { kBlocking, kAccepted, kTolerated, kDismissed };
  Finding finding;
  State state = State::kBlocking;
  std::string vex;  // see VexVerdict::text
};

struct Evaluation {
  std::vector<Check> checks;
  std::vector<RatedFinding> findings;  // one for each vulnerability and package, the worst first
};

struct Terms {
  WallTime at{};                                // the reports' age is measured at this time
  std::optional<std::set<std::string>> pinned;  // if set, only these documents count
  std::set<std::string> accepted;               // ids of findings
  // If set, the reports and VEX statements dated before `at` count beside the pinned ones.
  bool with_earlier_evidence = false;
  // For approvals without EvidenceTerms::covers_gaps. What was not checked when they were signed does not void them.
  bool ignores_gaps = false;
};

using LoadContent = std::function<Result<std::shared_ptr<const Content>>(const Document& document)>;

// Returns the platforms that need evidence.
std::vector<Platform> PlatformsToCheck(const ImageEvidence& evidence, const api::EvidencePolicy& policy);

Evaluation Evaluate(const ImageEvidence& evidence, const api::EvidencePolicy& policy, const Terms& terms,
                    const LoadContent& load);

// The SBOMs that describe the platforms which need evidence, also where the policy asks for none.
std::vector<const Document*> SelectSboms(const ImageEvidence& evidence, const api::EvidencePolicy& policy,
                                         const Terms& terms);

// Returns the first check with the worst verdict; null if there are no checks.
const Check* WorstOf(const std::vector<Check>& checks);

// How far in the future the time of a report or a VEX statement may be.
inline constexpr Duration kClockSkew = std::chrono::minutes(5);

// The reasons of a check that accepting findings can fix.
inline constexpr const char *kVulnerable = "Vulnerable", *kIncompleteScan = "IncompleteScan";
inline bool IsAcceptable(const Check& check) { return check.reason == kVulnerable || check.reason == kIncompleteScan; }

}  // namespace rempart::evidence
