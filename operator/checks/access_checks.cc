// Checks of who can reach tenants' data.
#include <algorithm>
#include <set>

#include "operator/api/support_access.h"
#include "operator/checks/claims.h"
#include "operator/checks/facts/standing_access.h"

namespace rempart::checks {

Verdict AccessReviewed(const Context& in) {
  const Required evidence = in.RequireRbac();
  if (!evidence) return evidence.error();
  return Verdict::Holds(
      *evidence,
      in.Say(
          "All RBAC bindings were evaluated. “kubectl rempart access review” lists them in full.",
          "Toutes les liaisons RBAC ont été évaluées. « kubectl rempart access review » en donne la liste complète."));
}

Verdict TenantIsolation(const Context& in) {
  constexpr std::string_view kClause = "9.7.a";
  if (const auto open = OpenAccess(in.region); !open.empty())
    return Verdict::Violated(in.Say("RBAC gives tenants access to other tenants' data: {}.",
                                    "RBAC donne à des locataires l'accès aux données des autres : {}.",
                                    Examples(open)));
  // Any pod of a namespace can run as any of its accounts.
  if (const auto wide = TenantControllerAccess(in.region, false); !wide.empty())
    return Verdict::Violated(
        in.Say("A tenant's service account can access other tenants' data. For a controller that serves them all, "
               "label its binding {}=true: {}.",
               "Un compte de service d'un locataire peut accéder aux données des autres. Pour un contrôleur commun à "
               "tous, étiquetez sa liaison {}=true : {}.",
               access::kSharedControllerLabel, Examples(wide)));
  if (const Required rbac = in.RequireRbac(); !rbac) return rbac.error();
  const std::string_view level = api::LevelOf(in.rules.pod_security);
  if (level.empty())
    return in.NotConfigured(kClause,
                            in.Say("Tenants may run privileged pods: see spec.podSecurity.",
                                   "Les locataires peuvent lancer des pods privilégiés : voir spec.podSecurity."));
  const Required evidence = in.RequireRules(kClause);
  if (!evidence) return evidence.error();
  Verdict verdict = in.HoldsWhereGoverned(
      *evidence,
      in.Say(
          "Every tenant's pod meets the Pod Security level {}. No RBAC binding gives everybody access to a namespace.",
          "Chaque pod de locataire respecte le niveau Pod Security {}. Aucune liaison RBAC n'ouvre un espace de "
          "noms à tous.",
          level));
  if (const auto wide = TenantControllerAccess(in.region, true); !wide.empty())
    verdict.LeaveOut(in.Say("Service accounts in governed namespaces that can access the others: {}.",
                            "Comptes de service d'espaces gouvernés qui peuvent accéder aux autres : {}.",
                            Examples(wide)));
  return verdict;
}

Verdict SupportConsent(const Context& in) {
  constexpr std::string_view kClause = "9.7.d";
  if (const auto standing = StaffStandingAccess(in.region); !standing.empty())
    return Verdict::Violated(in.Say("Support staff have access without consent: {}.",
                                    "Le support a un accès sans consentement : {}.", Examples(standing)));
  if (!in.rules.access.support)
    return in.NotConfigured(kClause, in.Say("The region names no support staff: set spec.access.support.",
                                            "La région ne désigne pas de support : renseignez spec.access.support."));
  if (const Required rbac = in.RequireRbac(); !rbac) return rbac.error();
  const Required evidence = in.RequireRules(kClause, {api::kSupportAccesses});
  if (!evidence) return evidence.error();
  if (std::ranges::count(in.status.not_probed, "RP-707") > 0)
    return Verdict::Unknown(
        in.Say("The self-test could not check that support access needs an approval (RP-707).",
               "L'autotest n'a pas pu vérifier que l'accès du support exige une approbation (RP-707)."));
  std::set<std::string> abroad;
  bool running = false;  // an access that has ended stays on record, and must not alert for ever
  for (const SupportAccessFacts& one : in.facts.support) {
    if (!in.region.governed.contains(one.ns) || one.approved_by.empty() || one.country.empty() || IsInEu(one.country))
      continue;
    abroad.insert(one.country);
    running = running || one.until.value_or(in.now) >= in.now;
  }
  const auto not_shown = running ? Verdict::Unknown : Verdict::NotConfigured;
  if (!abroad.empty())
    return not_shown(
        in.Say("Support was approved from outside the EU ({}). That needs a supervised gateway, which Rempart lacks.",
               "Une intervention du support depuis un pays hors UE a été approuvée ({}). Cela exige une passerelle "
               "supervisée, que Rempart n'a pas.",
               Examples({abroad.begin(), abroad.end()})));
  return in.HoldsWhereGoverned(
      *evidence,
      in.Say("Support access needs an approval and ends on time. No binding gives the listed staff standing access.",
             "L'accès du support exige une approbation et prend fin à l'heure. Aucune liaison ne donne d'accès "
             "permanent au personnel désigné."));
}

}  // namespace rempart::checks
