#include "operator/checks/context.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>

#include "operator/api/names.h"
#include "operator/checks/claims.h"
#include "operator/checks/facts/standing_access.h"
#include "operator/rules/catalog.h"
#include "src/base/printable.h"

namespace rempart::checks {
namespace {

constexpr Duration kMaxFactAge = std::chrono::minutes(15);
constexpr Duration kHeartbeatSlack = std::chrono::seconds(10);
constexpr int kMissedIntervals = 3;
constexpr std::size_t kExceptionsNamed = 10;

// The clauses are those that the rule's denials cite. Returns nothing for a rule that only a newer operator knows.
std::optional<bool> Cites(const std::string& rule, std::string_view clause) {
  if (clause.empty()) return true;
  static const auto kClauses = [] {
    std::map<std::string, std::string> by_rule;
    for (const rules::Rule& one : rules::EveryRule()) by_rule[one.id] += one.clauses + ",";
    return by_rule;
  }();
  const auto found = kClauses.find(rule);
  if (found == kClauses.end()) return std::nullopt;
  // A volume of a class that the region does not list may be unencrypted.
  if (clause == "10.1.a" && rule.starts_with("RP-4")) return true;
  return found->second.contains(fmt::format(" {},", clause));
}

// A pod that lacks the region's node selector may still run in the region.
bool IsSelectorRule(const std::string& rule) { return rule == "RP-103" || rule == "RP-104"; }

struct ViolationGroup {
  std::map<std::string, std::uint64_t> counts;  // by rule
  std::vector<TenantFinding> findings;

  void Add(const ViolationFacts& one) {
    counts[one.rule] += one.count;
    if (one.ns.empty()) return;
    const std::string example = one.first.empty() ? "" : ": " + one.first;
    findings.push_back({one.ns, one.rule, fmt::format("{} ({}){}", one.rule, one.count, example)});
  }
  bool IsOnlyPlacement() const {
    return std::ranges::all_of(counts, [](const auto& one) { return one.first.starts_with("RP-1"); });
  }
  // Most first.
  std::string Text() const {
    std::vector<std::pair<std::string, std::uint64_t>> sorted(counts.begin(), counts.end());
    std::ranges::stable_sort(sorted, std::greater<>(), [](const auto& one) { return one.second; });
    std::vector<std::string> texts;
    texts.reserve(sorted.size());
    for (const auto& [rule, count] : sorted) texts.push_back(fmt::format("{} ({})", rule, count));
    return Examples(texts);
  }
};

// An older operator or CRD has no heartbeat. In Enforce mode, its self-test serves as one.
std::optional<WallTime> LastSeen(const RegionStatus& status) {
  const auto tested = ParseTime(status.last_held);
  return tested && !status.heartbeat ? *tested : status.heartbeat;
}

}  // namespace

std::string Examples(const std::vector<std::string>& all, std::size_t most) {
  std::string text = fmt::format("{}", fmt::join(all | std::views::take(most), ", "));
  return all.size() > most ? fmt::format("{}, +{}", text, all.size() - most) : text;
}

Duration HeartbeatLifetime(Duration interval) { return kMissedIntervals * interval + kHeartbeatSlack; }

bool IsInEu(std::string_view country) {
  static constexpr auto kMembers = std::to_array<std::string_view>(
      {"AT", "BE", "BG", "CY", "CZ", "DE", "DK", "EE", "ES", "FI", "FR", "GR", "HR", "HU",
       "IE", "IT", "LT", "LU", "LV", "MT", "NL", "PL", "PT", "RO", "SE", "SI", "SK"});
  return std::ranges::count(kMembers, country) > 0;
}

Required Context::RequireLists(std::initializer_list<kube::Resource> lists) const {
  for (const kube::Resource& resource : lists)
    if (!facts.WasRead(resource))
      return std::unexpected(
          Verdict::Unreadable(Say("Could not list {}. Check the RBAC permissions.",
                                  "Impossible de lister : {}. Vérifiez les permissions RBAC.", resource.plural)));
  if (!facts.read_at || *facts.read_at + kMaxFactAge < now)
    return std::unexpected(
        Verdict::Unreadable(Say("The cluster was not read recently.", "Le cluster n'a pas été lu récemment.")));
  return Evidence(*facts.read_at);
}

Required Context::RequireRbac() const {
  if (IsRbacComplete(facts)) return RequireLists({api::kNamespaces});
  return std::unexpected(Verdict::Unreadable(
      Say("Could not list all roles and bindings.", "Impossible de lister tous les rôles et toutes les liaisons.")));
}

std::optional<Evidence> Context::SecretsEvidence() const {
  if (facts.secrets.state() != SecretsEncryption::State::kEncrypted) return std::nullopt;
  return Evidence(facts.read_at.value_or(now));
}

std::optional<WallTime> Context::OperatorSilentSince() const {
  const Duration limit = status.heartbeat ? HeartbeatLifetime(status.heartbeat_interval) : kMaxFactAge;
  const auto seen = LastSeen(status);
  // A time in the future would keep a dead operator green.
  return seen && (*seen < now - limit || *seen > now + limit) ? seen : std::nullopt;
}

std::string Context::DescribePause() const {
  const auto& pause = region.spec.pause;
  if (!pause) return "";
  if (now - kOverdueAfter < pause->until)
    return Say("The region is paused until {}: {}.", "La région est en pause jusqu'au {} : {}.",
               FormatTime(pause->until), pause->reason);
  return Say("The region's pause is overdue since {}: run kubectl rempart resume {}.",
             "La pause de la région a expiré le {} : lancez kubectl rempart resume {}.", FormatTime(pause->until),
             status.name);
}

Required Context::RequireOperator() const {
  const auto seen = LastSeen(status);
  if (seen && !OperatorSilentSince()) return Evidence(*seen);
  return std::unexpected(
      Verdict::Unknown(
          seen ? Say("The region's status is stale: is the operator running?",
                     "L'état de la région est périmé : l'opérateur tourne-t-il ?")
               : Say("The region's status has no heartbeat. Start the operator, or upgrade it and its CRDs.",
                     "L'état de la région n'a aucun signal de vie. Démarrez l'opérateur, ou mettez-le à jour avec ses "
                     "CRD."))
          .Because("operator"));
}

Required Context::RequireAudit() const {
  if (facts.audit_off)
    return std::unexpected(Verdict::NotConfigured(
        Say("The audit is off: see --audit-interval.", "L'audit est désactivé : voir --audit-interval.")));
  const auto audited = ParseTime(status.audited_at);
  // What an exception waived at the time of the audit is a violation now.
  const auto exception_ends = api::FirstEnd(api::ActiveExceptions(region.spec.exceptions, audited.value_or(now)));
  if (status.IsAudited() && audited && (!exception_ends || *exception_ends > now) &&
      *audited >= now - kMaxFactAge - kMissedIntervals * status.audit_interval)
    return Evidence(*audited);
  return std::unexpected(Verdict::Unknown(Say("The audit of existing objects is incomplete or outdated.",
                                              "L'audit des objets existants est incomplet ou périmé."))
                             .Because("audit"));
}

std::optional<Verdict> Context::FindViolations(std::string_view clause) const {
  if (status.audit_outdated || facts.audit_off) return std::nullopt;
  ViolationGroup violated, unknown, unselected;
  for (const ViolationFacts& one : region.violations) {
    const auto cites = Cites(one.rule, clause);
    if (!Counts(one.ns) || !cites.value_or(true)) continue;
    auto& known = IsSelectorRule(one.rule) && !clause.empty() ? unselected : violated;
    (cites ? known : unknown).Add(one);
  }
  const std::string_view cause = region.status.pods_outside > 0 && violated.IsOnlyPlacement() ? "placement" : "rules";
  if (!violated.counts.empty())
    return Verdict::Violated(
               Say("Existing objects violate {}.", "Des objets existants enfreignent {}.", violated.Text()))
        .Because(cause)
        .Found(std::move(violated.findings));
  if (!unselected.counts.empty())
    return Verdict::Unknown(Say("Some pods lack the region's node selector: {}.",
                                "Des pods n'ont pas le sélecteur de nœuds de la région : {}.", unselected.Text()))
        .Because("rules")
        .Found(std::move(unselected.findings));
  if (!unknown.counts.empty())
    return Verdict::Unknown(
        Say("Objects violate rules that this plugin does not know: {}. Upgrade it.",
            "Des objets enfreignent des règles que ce plugin ne connaît pas : {}. Mettez-le à jour.", unknown.Text()));
  return std::nullopt;
}

Required Context::RequireRules(std::string_view clause, std::initializer_list<kube::Resource> lists) const {
  const auto found = FindViolations(clause);
  if (found && found->result() == CheckResult::kViolated) return std::unexpected(*found);
  if (status.enforcement != "Enforce")
    return std::unexpected(
        Verdict::NotConfigured(Say("The region denies nothing yet.", "La région ne refuse encore rien.")));
  if (region.spec.pause) return std::unexpected(Verdict::Unknown(DescribePause()).Because("region"));
  WallTime oldest = now;
  for (const Required& one :
       {RequireOperator(), RequireLists({api::kNamespaces}), RequireLists(lists), RequireAudit()}) {
    if (!one) return one;
    oldest = std::min(oldest, one->oldest_);
  }
  if (!RegionReady(*this).holds())
    return std::unexpected(Verdict::Unknown(Say("The region needs attention.", "La région nécessite une intervention."))
                               .Because("region"));
  for (const auto& [check, one] :
       {std::pair("admission-policies", PoliciesInPlace(*this)), std::pair("namespaces", NamespacesGoverned(*this))})
    if (!one.holds())
      return std::unexpected((one.unreadable() ? Verdict(one) : Verdict::Unknown(one.message())).Because(check));
  if (region.governed.empty())
    return std::unexpected(
        Verdict::NotConfigured(Say("The region governs no namespace.", "La région ne gouverne aucun espace de noms.")));
  if (found) return std::unexpected(*found);
  Evidence evidence(oldest);
  evidence.exceptions_ = DescribeExceptions(clause);
  return evidence;
}

std::string Context::DescribeExceptions(std::string_view clause) const {
  std::vector<std::string> all;
  for (const api::RuleException& one : api::ActiveExceptions(region.spec.exceptions, now))
    if (Cites(one.rule, clause).value_or(true))
      all.push_back(fmt::format("{} ({}, {})", one.name, one.rule, one.Scope()));
  return all.empty() ? ""
                     : Say("Exceptions waive rules: {}.", "Des exceptions lèvent des règles : {}.",
                           Examples(all, kExceptionsNamed));
}

Verdict Context::NotConfigured(std::string_view clause, std::string message) const {
  const auto found = FindViolations(clause);
  return found && found->result() == CheckResult::kViolated ? *found : Verdict::NotConfigured(std::move(message));
}

AccessFindings Context::Unaccepted(std::string_view check, AccessFindings findings) const {
  std::erase_if(findings, [&](const AccessFinding& finding) {
    return !Counts(finding.grant->binding.ns) || std::ranges::any_of(region.spec.accepted, [&](const auto& one) {
      return now < one.until && std::ranges::count(one.checks, check) > 0 && Accepts(one, finding, region);
    });
  });
  return findings;
}

std::vector<TenantFinding> Context::OfTenants(const AccessFindings& findings) const {
  std::vector<TenantFinding> of_tenants;
  for (const AccessFinding& one : findings)
    if (region.governed.contains(one.grant->binding.ns)) of_tenants.push_back({one.grant->binding.ns, "", one.Text()});
  return of_tenants;
}

Verdict Context::NameAccepted(std::string_view check, Verdict verdict) const {
  std::vector<std::string> all;
  for (const api::AcceptedFinding& one : region.spec.accepted)
    if (now < one.until && std::ranges::count(one.checks, check) > 0)
      all.push_back(Printable(fmt::format("{} ({} in {})", one.name, one.subject, one.binding), 1024));
  if (!all.empty())
    verdict.LeaveOut(Say("Exceptions accept findings: {}.", "Des exceptions acceptent des constats : {}.",
                         Examples(all, kExceptionsNamed)));
  return verdict;
}

Verdict Context::HoldsWhereGoverned(const Evidence& evidence, std::string message) const {
  return Verdict::Holds(evidence, std::move(message))
      .LeaveOut(Say("No rule applies in the exempt namespaces ({}), or in namespaces without a region ({}).",
                    "Aucune règle ne s'applique dans les espaces de noms exemptés ({}), ni dans ceux sans région ({}).",
                    fmt::join(region.exempt, ", "), status.in_no_region.value_or(0)));
}

}  // namespace rempart::checks
