// Selects the documents of an image that a check may use. Private to this folder. Pure; any thread.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "operator/airlock/evidence/checks.h"

namespace rempart::evidence {

// Scanners and indexes disagree on whether they name a variant.
inline bool SamePlatform(const std::string& a, const std::string& b) {
  return a == b || a.starts_with(b + "/") || b.starts_with(a + "/");
}
inline std::string ForPlatform(const Platform& platform) {
  return platform.name.empty() ? "" : " for " + platform.name;
}
inline bool Has(const std::vector<std::string>& list, const std::string& text) {
  return std::ranges::count(list, text) > 0;
}

void Cite(Check& check, const Document& document);
// These change `check`, and return it.
Check Reject(Check& check, Verdict verdict, const char* reason, std::string message);
Check RejectUnreadable(Check& check, const Document& document, const std::string& why);

// Refers to its arguments, which must outlive it.
struct Selection {
  const ImageEvidence& evidence;
  const Terms& terms;
  std::vector<Platform> platforms;  // that need evidence

  // Returns the documents about this platform's manifest, or about the whole index.
  std::vector<const Document*> Find(Kind kind, const Platform& platform) const;
  bool IsPinned(const Document& document) const { return !terms.pinned || terms.pinned->contains(document.digest); }
  Check Passed(const char* name) const { return {evidence.image, name, Verdict::kPassed, "Passed", ""}; }
  Check RejectMissing(Check& check, const char* what, const Platform& platform) const;
};

// vulnerability_check.cc
Check CheckVulnerabilities(const Selection& selection, const api::VulnerabilityPolicy& policy, const LoadContent& load,
                           std::vector<RatedFinding>& findings);

}  // namespace rempart::evidence
