// Finds the OpenVEX statement that applies to a finding. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/airlock/evidence/document.h"
#include "operator/airlock/evidence/vex_match.h"

namespace rempart::evidence {

struct VexVerdict {
  bool dismisses = false;
  // The status that dismisses the finding, or why a statement that was meant to does not. "" if there is neither.
  std::string text;
};

class VexIndex {
 public:
  // A dismissal dated after `latest` does not apply, because no later statement could revoke it.
  explicit VexIndex(WallTime latest) : latest_(latest) {}

  // Adds the statements of a document that was attested for the subject, or only those dated before `before`. They must
  // outlive the index.
  void Add(const std::vector<VexStatement>& statements, std::optional<WallTime> before = std::nullopt);
  // The latest statement about this vulnerability in this image or package decides.
  VexVerdict Find(const Finding& finding, const VexSubject& subject) const;

 private:
  // Appends the other names under which these vulnerabilities were dismissed.
  void AddAliases(std::vector<std::string>& ids) const;
  VexMatch Match(const VexStatement& statement, const Finding& finding, const VexSubject& subject) const;

  WallTime latest_;
  std::multimap<std::string, const VexStatement*> by_vulnerability_;
};

}  // namespace rempart::evidence
