#include "operator/cli/report/region_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <tuple>
#include <utility>

#include "operator/api/identity.h"
#include "operator/api/names.h"
#include "operator/api/support_access.h"
#include "operator/checks/facts/access_classes.h"
#include "operator/checks/facts/subject_login.h"
#include "src/base/printable.h"

namespace rempart::cli {
namespace {

// So that one tenant's objects cannot push the others' off the page.
constexpr std::size_t kMaxRowsPerNamespace = 50;

std::string JoinedNames(const std::vector<std::string>& names) {
  return Printable(fmt::format("{}", fmt::join(names, ", ")), 4096);
}

std::string AccessText(const access::Grant& grant, const access::Review& review, const ReportPage& page) {
  if (grant.state == access::RoleState::kUnread)
    return page.Say("unknown: the role could not be read", "inconnu : le rôle n'a pas pu être lu");
  const auto& kinds = review.roles[grant.role].access;
  const auto is_limited = [](const access::AllowedAccess& allowed) { return !allowed.names.empty(); };
  if (kinds.size() == access::kAccessKinds.size() && std::ranges::none_of(kinds, is_limited))
    return page.Say("everything", "tout");
  std::vector<std::string> names;
  names.reserve(kinds.size());
  for (const access::AllowedAccess& allowed : kinds)
    names.push_back(std::string(access::NameOf(allowed.kind)) + (is_limited(allowed) ? "*" : ""));
  return fmt::format("{}", fmt::join(names, ", "));
}

void WriteSupport(const checks::RegionView& region, WallTime now, ReportPage& page) {
  if (const auto& support = region.spec.rules.access.support) {
    page.Facts({{page.Say("Support staff", "Personnel du support"), JoinedNames(support->staff)},
                {page.Say("Approvers", "Approbateurs"), JoinedNames(support->approvers)}});
  } else {
    page.Text(page.Say("The region has no spec.access.support, so no support access can be approved.",
                       "La région n'a pas de spec.access.support : aucun accès du support ne peut être approuvé."));
  }
  if (!region.facts->WasRead(api::kSupportAccesses) || !region.facts->WasRead(api::kNamespaces))
    return page.Text(page.Say("SupportAccesses or namespaces could not be listed.",
                              "Les SupportAccess ou les espaces de noms n'ont pas pu être listés."));

  std::vector<const checks::SupportAccessFacts*> requests;
  for (const checks::SupportAccessFacts& one : region.facts->support)
    if (region.governed.contains(one.ns)) requests.push_back(&one);
  WriteSupportRequests(std::move(requests), now, page);
}

std::string ClassText(checks::AccessClass kind, const ReportPage& page) {
  const std::array texts = {
      std::string("Kubernetes"), std::string("Rempart"), page.Say("declared admin", "administrateur déclaré"),
      page.Say("accepted controller", "contrôleur accepté"), page.Say("UNEXPLAINED", "INEXPLIQUÉ")};
  return texts.at(std::min(static_cast<std::size_t>(kind), texts.size() - 1));
}

// Says why each subject may reach a namespace from outside it.
std::map<const access::RbacSubject*, std::string> ExplainAccess(const checks::RegionView& region, WallTime now,
                                                                const ReportPage& page) {
  std::map<const access::RbacSubject*, std::string> texts;
  for (const checks::ClassifiedAccess& one : checks::ClassifyAccess(region)) {
    std::string& text = texts[one.finding.subject] = ClassText(one.kind, page);
    for (const api::AcceptedFinding& exception : region.spec.accepted)
      if (now < exception.until && Accepts(exception, one.finding, region)) text = "exception " + exception.name;
  }
  return texts;
}

void WriteRbac(const checks::RegionView& region, WallTime now, ReportPage& page) {
  if (!IsRbacComplete(*region.facts) || !region.facts->WasRead(api::kNamespaces))
    page.Text(page.Say("Incomplete: roles, bindings or namespaces could not be listed.",
                       "Incomplet : des rôles, des liaisons ou des espaces de noms n'ont pas pu être listés."));
  if (!region.facts->rbac) return;
  const access::Review& review = *region.facts->rbac;
  const auto& identity = region.spec.rules.access.identity;
  std::vector<Row> cluster_wide, namespaced;
  std::map<std::string, std::size_t> rows_of;
  std::size_t omitted = 0, controllers = 0, support = 0;
  auto explained = ExplainAccess(region, now, page);
  for (const access::Grant& grant : review.grants) {
    const access::RbacBinding& binding = grant.binding;
    for (const access::RbacSubject& subject : binding.subjects) {
      if (!ReachesRegion(grant, region) && !explained.contains(&subject)) continue;
      if (access::IsBuiltInController(binding, subject)) {
        ++controllers;
      } else if (IsSupportGrant(grant, subject, region)) {
        ++support;
      } else if (!binding.ns.empty() && ++rows_of[binding.ns] > kMaxRowsPerNamespace) {
        ++omitted;
      } else {
        Row row{checks::SubjectText(subject), AccessText(grant, review, page), checks::BindingText(binding)};
        if (identity) row.push_back(checks::LoginText(checks::LoginOf(subject, *identity), page.language()));
        row.push_back(explained[&subject]);
        (binding.ns.empty() ? cluster_wide : namespaced).push_back(std::move(row));
      }
    }
  }
  Row head{page.Say("Subject", "Sujet"), page.Say("Access", "Accès"), page.Say("Through", "Par")};
  if (identity) head.push_back(page.Say("Issuer", "Émetteur"));
  head.push_back(page.Say("Explained as", "Expliqué comme"));
  page.Text(page.Say("In all namespaces:", "Dans tous les espaces de noms :"));
  page.Table(head, cluster_wide);
  page.Text(page.Say("In one of the region's namespaces, a controller's, kube-system or {}:",
                     "Dans un espace de noms de la région, celui d'un contrôleur, kube-system ou {} :",
                     Printable(region.operator_namespace, checks::kMaxRbacName)));
  page.Table(head, namespaced, omitted);
  page.Note(page.Say(
      "* Only named objects. Not listed: bindings of Kubernetes' own controllers ({}) and of support access ({}). The "
      "group system:masters needs no binding. RBAC shows neither the members of groups nor a cloud's IAM, and "
      "admission policies can deny some of this. “kubectl rempart access review” has the details, and “access log” "
      "shows who used their access.",
      "* Seulement des objets nommés. Non listées : les liaisons des contrôleurs de Kubernetes ({}) et des accès du "
      "support ({}). Le groupe system:masters n'a besoin d'aucune liaison. RBAC ne montre ni les membres des groupes "
      "ni l'IAM d'un cloud, et les politiques d'admission peuvent refuser une partie de ces accès. « kubectl rempart "
      "access review » donne les détails, et « access log » montre qui a utilisé son accès.",
      controllers, support));
}

void WriteIssuers(const api::RegionRules::Identity& identity, ReportPage& page) {
  page.Section(page.Say("Identity", "Identité"));
  page.Facts(
      {{"Mode", std::string(api::NameOf(identity.enforcement))},
       {page.Say("Need no login", "Dispensés de connexion"), JoinedNames(identity.except)},
       {page.Say("Maximum token lifetime", "Durée maximale d'un jeton"), FormatDuration(identity.max_token_duration)}});
  std::vector<Row> rows;
  rows.reserve(identity.issuers.size());
  for (const auto& issuer : identity.issuers)
    rows.push_back({issuer.name, issuer.url, issuer.username_prefix, api::RequirementText(issuer),
                    api::EnforcesMfa(identity, issuer) ? page.Say("enforced", "imposée")
                                                       : page.Say("not enforced", "non imposée")});
  page.Table(
      {page.Say("Issuer", "Émetteur"), "URL", page.Say("Prefix", "Préfixe"), page.Say("Requires", "Exige"), "MFA"},
      rows);
  page.Note(
      page.Say("Admission cannot see reads. A subject with RBAC permissions can read Secrets and logs with any "
               "login that the API server accepts.",
               "L'admission ne voit pas les lectures. Un sujet qui en a les permissions RBAC peut lire les Secrets "
               "et les journaux avec toute connexion que le serveur d'API accepte."));
}

}  // namespace

void WriteSupportRequests(std::vector<const checks::SupportAccessFacts*> requests, WallTime now, ReportPage& page) {
  if (requests.empty()) return page.Text(page.Say("No request is on record.", "Aucune demande n'est enregistrée."));
  // Anybody who can edit a namespace can request, so requests that nobody approved come last.
  std::ranges::stable_sort(requests, std::greater<>(), [](const checks::SupportAccessFacts* one) {
    return std::tuple(one->phase == "Active", !one->approved_by.empty(), one->until);
  });
  std::vector<Row> rows;
  std::map<std::string, std::size_t> rows_of;
  for (const checks::SupportAccessFacts* one : requests) {
    if (++rows_of[one->ns] > kMaxRowsPerNamespace) continue;
    // The access also ends while the operator, which writes the phase, is down.
    const bool ended = one->phase == "Active" && one->until && *one->until <= now;
    rows.push_back({one->ns + "/" + one->name, one->person + (one->country.empty() ? "" : " (" + one->country + ")"),
                    one->level, ended ? "Expired" : one->phase, one->approved_by, ReportTime(one->until), one->reason});
  }
  page.Table({page.Say("Request", "Demande"), page.Say("Person", "Personne"), page.Say("Level", "Niveau"),
              page.Say("State", "État"), page.Say("Approved by", "Approuvée par"), page.Say("Until", "Jusqu'au"),
              page.Say("Reason", "Motif")},
             rows, requests.size() - rows.size());
}

void WriteAccess(const checks::RegionView& region, const std::string& id, WallTime now, ReportPage& page) {
  page.Section(page.Say("Support access", "Accès du support"), id);
  WriteSupport(region, now, page);
  if (const auto& identity = region.spec.rules.access.identity) WriteIssuers(*identity, page);
  page.Section(page.Say("Standing access through RBAC", "Accès permanents par RBAC"));
  WriteRbac(region, now, page);
}

}  // namespace rempart::cli
