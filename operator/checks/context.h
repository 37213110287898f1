// The input of a check, and the preconditions that checks share. Pure; any thread.
#pragma once

#include <expected>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/api/language.h"
#include "operator/checks/facts/region_view.h"
#include "operator/checks/facts/standing_access.h"
#include "operator/checks/verdict.h"

namespace rempart::checks {

// How long the operator has to remove a pause or an exception that has ended.
inline constexpr Duration kOverdueAfter = std::chrono::seconds(30);

// The evidence, or the verdict that its absence forces.
using Required = std::expected<Evidence, Verdict>;

// `view` outlives it.
class Context {
 public:
  Context(const RegionView& view, api::Language in, WallTime at)
      : region(view), status(view.status), rules(view.spec.rules), facts(*view.facts), language(in), now(at) {}

  template <class... Args>
  std::string Say(fmt::format_string<Args...> english, fmt::format_string<Args...> french, Args&&... args) const {
    return api::Say<Args...>(language, english, french, std::forward<Args>(args)...);
  }

  // These lists were read to their end, and recently.
  Required RequireLists(std::initializer_list<kube::Resource> lists) const;
  Required RequireRbac() const;
  // The API server's metrics show that the KMS plugin encrypts all Secrets.
  std::optional<Evidence> SecretsEvidence() const;
  // The operator is alive, so the region's status can be trusted.
  Required RequireOperator() const;
  // The audit is recent and complete, and covers the current spec and namespaces.
  Required RequireAudit() const;
  // The rules that cite `clause` ("" for all) are enforced, no object violates them, and `lists` were read.
  Required RequireRules(std::string_view clause, std::initializer_list<kube::Resource> lists = {}) const;

  // Describes the region's pause; "" if it has none. It reads the spec, so it needs no operator.
  std::string DescribePause() const;
  // Returns when the operator was last seen, if that is too long ago.
  std::optional<WallTime> OperatorSilentSince() const;
  // The verdict for a feature that is off. A violation of the clause's other rules takes precedence.
  Verdict NotConfigured(std::string_view clause, std::string message) const;
  // Like Verdict::Holds, and names the namespaces where no rule applies.
  Verdict HoldsWhereGoverned(const Evidence& evidence, std::string message) const;

  // Whether findings in this namespace count.
  bool Counts(const std::string& ns) const { return !ignored.contains(ns); }
  // Removes the findings that do not count, or that a current exception accepts for `check`.
  AccessFindings Unaccepted(std::string_view check, AccessFindings findings) const;
  // Returns the findings whose binding is in a governed namespace.
  std::vector<TenantFinding> OfTenants(const AccessFindings& findings) const;
  // Names the current exceptions of `check` in the verdict.
  Verdict NameAccepted(std::string_view check, Verdict verdict) const;

  // Evaluating a check without the namespaces of its findings gives its verdict for all other tenants.
  std::set<std::string> ignored;
  const RegionView& region;
  const RegionStatus& status;
  const api::RegionRules& rules;
  const Facts& facts;
  const api::Language language;
  const WallTime now;

 private:
  std::optional<Verdict> FindViolations(std::string_view clause) const;
  std::string DescribeExceptions(std::string_view clause) const;
};

// Returns "a, b, c, +4".
std::string Examples(const std::vector<std::string>& all, std::size_t most = 3);

// How long a heartbeat of this interval shows that the operator is running.
Duration HeartbeatLifetime(Duration interval);

bool IsInEu(std::string_view country);

}  // namespace rempart::checks
