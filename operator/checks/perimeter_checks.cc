// Checks of the admission policies, and of where pods, volumes and traffic are.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "operator/api/gate_object.h"
#include "operator/api/names.h"
#include "operator/checks/claims.h"
#include "operator/rules/pod_security.h"
#include "operator/rules/rule.h"

namespace rempart::checks {
namespace {

constexpr std::size_t kMaxNamed = 20;

std::string DescribeControlPlane(const Context& in) {
  std::vector<std::string> outside;
  for (const NodeFacts& node : in.facts.nodes)
    if (node.control_plane && node.region != in.status.name) outside.push_back(node.name);
  if (!outside.empty())
    return in.Say("Control-plane nodes outside the region: {}.", "Nœuds du plan de contrôle hors de la région : {}.",
                  Examples(outside, kMaxNamed));
  if (std::ranges::any_of(in.facts.nodes, &NodeFacts::control_plane))
    return in.Say("The control-plane nodes are in the region. An external etcd cannot be seen.",
                  "Les nœuds du plan de contrôle sont dans la région. Un etcd externe n'est pas visible.");
  return in.Say(
      "No node has a control-plane role. The location of a managed control plane cannot be seen.",
      "Aucun nœud n'a de rôle de plan de contrôle. L'emplacement d'un plan de contrôle géré n'est pas visible.");
}

std::vector<std::string> ExemptPodsOutside(const Context& in) {
  std::set<std::string_view> inside;
  for (const NodeFacts* node : in.region.nodes) inside.insert(node->name);
  std::vector<std::string> found;
  for (const auto& [ns, by_node] : in.facts.pods) {
    if (!in.region.exempt.contains(ns)) continue;
    std::int64_t outside = 0;
    for (const auto& [node, count] : by_node) outside += inside.contains(node) ? 0 : count;
    if (outside > 0) found.push_back(fmt::format("{} ({})", ns, outside));
  }
  return found;
}

// The report has listed all pods. The operator counts them by namespace, and its status only in all.
std::optional<Verdict> FindPodsOutside(const Context& in) {
  std::map<std::string, std::size_t> outside;
  for (const TenantPods& tenant : in.region.tenants)
    if (tenant.pods_outside > 0) outside[tenant.ns] = static_cast<std::size_t>(tenant.pods_outside);
  const bool listed = !outside.empty();
  if (!listed) outside = in.facts.pods_outside;
  if (outside.empty() && in.status.pods_outside > 0)
    outside.emplace(TenantFinding::kSomeNamespace, in.status.pods_outside);
  std::vector<TenantFinding> findings;
  std::vector<std::string> namespaces;
  std::size_t count = 0;
  const auto describe = [&](std::size_t pods) {
    return in.Say("Pods that run outside the region: {}.", "Pods qui tournent hors de la région : {}.", pods);
  };
  for (const auto& [ns, pods] : outside) {
    if (!in.Counts(ns)) continue;
    findings.push_back({ns, "", describe(pods)});
    namespaces.push_back(ns);
    count += pods;
  }
  if (findings.empty()) return std::nullopt;
  return Verdict::Violated(listed ? in.Say("Pods that run outside the region: {} of {}, in {}.",
                                           "Pods qui tournent hors de la région : {} sur {}, dans {}.", count,
                                           in.region.pods, Examples(namespaces))
                                  : describe(count))
      .Because(in.status.held_nodes > 0 || in.status.qualified == 0U ? "region" : "placement")
      .Found(std::move(findings));
}

Required RequirePlacement(const Context& in) {
  const RegionView& region = in.region;
  if (auto outside = FindPodsOutside(in)) return std::unexpected(*std::move(outside));
  Required evidence = in.RequireRules("19.2.b", {api::kNodes, api::kPods});
  if (!evidence || region.pods_on_unknown_nodes == 0) return evidence;
  return std::unexpected(Verdict::Unknown(in.Say(
      "Pods whose node was not found: {}. If nodes were just added or removed, run the report again.",
      "Pods dont le nœud est introuvable : {}. Si des nœuds viennent d'être ajoutés ou retirés, relancez le rapport.",
      region.pods_on_unknown_nodes)));
}

Verdict PlacementHolds(const Context& in, const Evidence& evidence, const std::string& more) {
  std::string text = in.Say(
      "No pod of a governed namespace runs outside the region's nodes in {}, and the API server denies any that would.",
      "Aucun pod d'un espace de noms gouverné ne tourne hors des nœuds de la région ({}), et le serveur d'API refuse "
      "ceux qui le feraient.",
      in.status.country);
  if (in.facts.lists_all_pods) text += in.Say(" Pods checked: {}.", " Pods vérifiés : {}.", in.region.pods);
  const bool attested = in.region.spec.attestation.required;
  if (attested)
    text += in.Say(" Each node has a signed attestation of its location.",
                   " Chaque nœud a une attestation signée de son emplacement.");
  Verdict verdict = in.HoldsWhereGoverned(evidence, text + more);
  if (const auto outside = ExemptPodsOutside(in); !outside.empty())
    verdict.LeaveOut(in.Say("Exempt pods that run outside: {}.", "Pods exemptés qui tournent hors de la région : {}.",
                            fmt::join(outside, ", ")));
  if (std::ranges::count(in.status.not_probed, "RP-101") > 0)
    verdict.LeaveOut(in.Say("The self-test could not check that RP-101 denies: see the condition SelfTested.",
                            "L'autotest n'a pas pu vérifier que RP-101 refuse : voir la condition SelfTested."));
  if (!attested)
    verdict.LeaveOut(
        in.Say("Nodes need no attestation, so their location may be based on labels alone.",
               "Aucune attestation n'est exigée : l'emplacement des nœuds peut ne reposer que sur leurs étiquettes."));
  return verdict;
}

// Two /1 ranges cover everything too, and 2000::/3 has all public IPv6 addresses.
bool CoversTheInternet(std::string_view cidr) {
  return cidr.ends_with("/0") || cidr.ends_with("/1") || cidr.ends_with("/2") || cidr.ends_with("/3");
}

// The other policies come and go with releases, nodes and regions. The operator writes each apart from its binding.
bool ChangesOnlyWithTheSpec(const Context& in, const std::string& policy) {
  for (int gate = 0; gate < rules::kGates; ++gate)
    if (policy == api::GateObjectName(in.status.name, rules::RequestsOf(static_cast<rules::Gate>(gate)).name))
      return true;
  return false;
}

// See rules::Kind::audited.
std::string DescribeUnauditedProxies(const Context& in) {
  return in.Say(
      "The audit does not list the custom resources of proxies such as Traefik, Emissary, Gloo and Envoy Gateway. They "
      "are evaluated at admission, and by “kubectl rempart enforce”.",
      "L'audit ne liste pas les ressources de proxys tels que Traefik, Emissary, Gloo et Envoy Gateway. Elles sont "
      "évaluées à l'admission, et par « kubectl rempart enforce ».");
}

}  // namespace

Verdict RegionReady(const Context& in) {
  if (in.region.spec.pause) return Verdict::Violated(in.DescribePause());
  const Required evidence = in.RequireOperator();
  if (!evidence) return evidence.error();
  const auto& ready = in.status.ready;
  if (!in.status.current || !ready)
    return Verdict::Unknown(in.Say("The operator has not reconciled the current spec.",
                                   "L'opérateur n'a pas réconcilié la spec actuelle."));
  const std::string text = fmt::format("{}: {}.", ready->reason, ready->message);
  if (in.status.IsReady()) return Verdict::Holds(*evidence, text);
  if (ready->reason == "GateNotProven" || ready->reason == "NotProven")
    return Verdict::Unknown(text).Because("admission-policies");
  if (in.status.self_tested && in.status.self_tested->reason == ready->reason)
    return Verdict::Violated(text).Because("admission-policies");
  return Verdict::Violated(text).Because(ready->reason == "PodsOutside" ? "placement" : "");
}

Verdict NamespacesGoverned(const Context& in) {
  if (!in.status.mislabelled.empty())
    return Verdict::Violated(
        in.Say("A namespace's label names no region: no rule applies there.",
               "L'étiquette d'un espace de noms ne désigne aucune région : aucune règle ne s'y applique."));
  const Required evidence = in.RequireOperator();
  if (!evidence) return evidence.error();
  if (!in.status.governed)
    return Verdict::Unknown(in.Say("The namespaces were not counted.", "Les espaces de noms n'ont pas été comptés."));
  return in.HoldsWhereGoverned(
      *evidence, in.Say("Governed namespaces: {}.", "Espaces de noms gouvernés : {}.", *in.status.governed));
}

Verdict PoliciesInPlace(const Context& in) {
  const auto& tested = in.status.self_tested;
  // Probes that no policy evaluated are no evidence against the policies.
  if (tested && tested->status == "False")
    return (tested->reason == "NotProven" ? Verdict::Unknown : Verdict::Violated)(tested->message + ".");
  if (in.region.spec.pause) return Verdict::Unknown(in.DescribePause()).Because("region");
  const Required evidence = in.RequireLists({api::kAdmissionPolicies, api::kAdmissionPolicyBindings});
  if (!evidence) return evidence.error();
  for (const auto& [policy, until] : in.facts.exceptions_until)
    if (api::RegionOfGateObject(policy) == in.status.name && until < in.now - kOverdueAfter)
      return Verdict::Violated(in.Say(
          "An exception ended at {}, but the policy {} still waives its rule. Only the operator removes it.",
          "Une exception a pris fin le {}, mais la politique {} lève encore sa règle. Seul l'opérateur la retire.",
          FormatTime(until), policy));
  if (!in.status.current || !tested || tested->reason == "Pending")
    return Verdict::Unknown(in.Say("The self-test has not run yet.", "L'autotest n'a pas encore eu lieu."))
        .Because(in.status.current && in.status.ready && in.status.ready->reason == "GateNotProven" ? "" : "region");
  const auto is_ours = [&](const std::string& name) {
    return api::RegionOfGateObject(name) == in.status.name && !api::IsMarkerName(name);
  };
  std::vector<std::string> unpaired;
  std::ranges::set_symmetric_difference(in.facts.policies, in.facts.policy_bindings, std::back_inserter(unpaired));
  std::erase_if(unpaired, [&](const std::string& name) { return !is_ours(name); });
  const auto is_lasting = [&](const std::string& name) { return ChangesOnlyWithTheSpec(in, name); };
  const bool may_be_written = in.RequireOperator() && std::ranges::none_of(unpaired, is_lasting);
  if (!unpaired.empty())
    return (may_be_written ? Verdict::Unknown : Verdict::Violated)(
        in.Say("An admission policy or its binding is missing: {}.",
               "Il manque une politique d'admission ou sa liaison : {}.", Examples(unpaired)));
  const auto count = std::ranges::count_if(in.facts.policies, is_ours);
  if (count == 0)
    return Verdict::Violated(
        in.Say("The region has no admission policy.", "La région n'a aucune politique d'admission."));
  // Only the operator compares their contents with the spec.
  if (const Required alive = in.RequireOperator(); !alive) return alive.error();
  Verdict verdict =
      Verdict::Holds(*evidence, in.Say("Admission policies with a binding, in {} mode: {}.",
                                       "Politiques d'admission liées, en mode {} : {}.", in.status.enforcement, count));
  if (tested->status != "True") verdict.LeaveOut(tested->message + ".");
  if (!in.status.not_probed.empty())
    verdict.LeaveOut(in.Say("The self-test cannot probe {}.", "L'autotest ne peut pas tester {}.",
                            fmt::join(in.status.not_probed, ", ")));
  return verdict;
}

Verdict AuditCurrent(const Context& in) {
  const Required evidence = in.RequireAudit();
  if (evidence)
    return in.HoldsWhereGoverned(
        *evidence, in.Say("Objects evaluated: {}.", "Objets évalués : {}.", in.status.audited.value_or(0)));
  Verdict verdict = evidence.error();
  if (!in.status.audit_left_out.empty()) verdict.LeaveOut(in.status.audit_left_out);
  return verdict;
}

Verdict RulesMet(const Context& in) {
  const Required evidence = in.RequireRules("");
  if (!evidence) return evidence.error();
  Verdict verdict = in.HoldsWhereGoverned(
      *evidence, in.Say("The audit found no violation. Objects evaluated: {}.",
                        "L'audit n'a trouvé aucune infraction. Objets évalués : {}.", in.status.audited.value_or(0)));
  if (in.rules.network) verdict.LeaveOut(DescribeUnauditedProxies(in));
  return verdict;
}

Verdict Placement(const Context& in) {
  const Required evidence = RequirePlacement(in);
  Verdict verdict = evidence ? PlacementHolds(in, *evidence, "") : evidence.error();
  if (in.RequireLists({api::kNodes})) verdict.LeaveOut(DescribeControlPlane(in));
  return verdict;
}

Verdict OwnPodsInRegion(const Context& in) {
  const Required evidence = in.RequireLists({api::kPods, api::kNodes});
  if (!evidence) return evidence.error();
  if (in.facts.own_pods.empty())
    return Verdict::NotConfigured(
        in.Say("Rempart has no pod in {}. The location of programs outside the cluster cannot be seen.",
               "Rempart n'a aucun pod dans {}. L'emplacement des programmes hors du cluster n'est pas visible.",
               in.region.operator_namespace));
  std::vector<std::string> outside, elsewhere, unplaced;
  for (const auto& [pod, name] : in.facts.own_pods) {
    const auto node = std::ranges::find(in.facts.nodes, name, &NodeFacts::name);
    const std::string entry = fmt::format("{}/{} ({})", in.region.operator_namespace, pod, name);
    if (node == in.facts.nodes.end() || in.region.IsUnlabelledYet(*node))
      unplaced.push_back(entry);
    else if (node->region != in.status.name)
      (node->region.empty() ? outside : elsewhere).push_back(entry);
  }
  // Until the operator has evaluated the nodes, none has a region's label.
  if (!outside.empty() && in.status.qualified)
    return Verdict::Violated(in.Say("Pods of Rempart run outside the region: {}.",
                                    "Des pods de Rempart tournent hors de la région : {}.",
                                    Examples(outside, kMaxNamed)))
        .Because(in.status.held_nodes > 0 ? "region" : "");
  // Nodes keep their labels while the operator is down or the region is stalled.
  if (!RegionReady(in).holds())
    return Verdict::Unknown(in.Say("The region needs attention.", "La région nécessite une intervention."))
        .Because("region");
  if (!unplaced.empty())
    return Verdict::Unknown(in.Say("The node of these pods was just added or removed: {}.",
                                   "Le nœud de ces pods vient d'être ajouté ou retiré : {}.", Examples(unplaced)));
  Verdict verdict =
      Verdict::Holds(*evidence, in.Say("Pods of Rempart on qualified nodes: {}.",
                                       "Pods de Rempart sur des nœuds qualifiés : {}.", in.facts.own_pods.size()));
  if (!elsewhere.empty())
    verdict.LeaveOut(in.Say("In another region: {}.", "Dans une autre région : {}.", Examples(elsewhere, kMaxNamed)));
  return verdict;
}

Verdict DataInEu(const Context& in) {
  // A region outside the EU does not make this claim. As a violation, it would fire an alert that nobody can resolve.
  if (!IsInEu(in.status.country))
    return Verdict::NotConfigured(in.Say("The region's country, {}, is not in the EU.",
                                         "Le pays de la région, {}, n'est pas dans l'UE.", in.status.country));
  const Required evidence = RequirePlacement(in);
  if (!evidence && evidence.error().result() == CheckResult::kViolated)
    return Verdict(evidence.error())
        .LeaveOut(in.Say("Nodes outside the region count as a violation here, even if they are in the EU.",
                         "Les nœuds hors de la région comptent ici comme une infraction, même s'ils sont dans l'UE."));
  if (!in.rules.storage || in.rules.storage->classes.empty())
    return Verdict::NotConfigured(in.Say("Volumes may be anywhere: set spec.storage.classes.",
                                         "Les volumes peuvent être ailleurs : renseignez spec.storage.classes."));
  if (!evidence) return evidence.error();
  return PlacementHolds(in, *evidence,
                        in.Say(" Volumes use the region's StorageClasses.",
                               " Les volumes utilisent les StorageClass de la région."))
      .LeaveOut(DescribeControlPlane(in));
}

Verdict EgressRestricted(const Context& in) {
  constexpr std::string_view kClause = "12.14.a";
  const auto& network = in.rules.network;
  if (!network || !network->egress)
    return in.NotConfigured(kClause,
                            in.Say("Egress is unrestricted: set spec.network.egress.",
                                   "Les flux sortants ne sont pas restreints : renseignez spec.network.egress."));
  const auto& ranges = *network->egress;
  if (std::ranges::any_of(ranges, [](const auto& range) { return CoversTheInternet(range.cidr); }))
    return in.NotConfigured(kClause, in.Say("spec.network.egress allows much or all of the internet.",
                                            "spec.network.egress autorise tout ou une grande partie d'Internet."));
  // NetworkPolicies do not apply to pods on the host's network. Only Pod Security denies those.
  if (api::LevelOf(in.rules.pod_security).empty())
    return in.NotConfigured(
        kClause, in.Say("Pods with hostNetwork bypass network policies: see spec.podSecurity.",
                        "Les pods avec hostNetwork contournent les politiques réseau : voir spec.podSecurity."));
  const Required evidence = in.RequireRules(kClause);
  if (!evidence) return evidence.error();
  std::vector<TenantFinding> insecure;
  for (const ViolationFacts& one : in.region.violations)
    if (one.rule == rules::kPodSecurityRule && in.Counts(one.ns)) insecure.push_back({one.ns, one.rule, one.first});
  if (!insecure.empty())
    return Verdict::Unknown(
               in.Say("Existing pods violate Pod Security ({}), so they may bypass network policies with hostNetwork.",
                      "Des pods existants enfreignent Pod Security ({}) : avec hostNetwork, ils contourneraient les "
                      "politiques réseau.",
                      rules::kPodSecurityRule))
        .Because("rules")
        .Found(std::move(insecure));
  return in
      .HoldsWhereGoverned(*evidence, in.Say("Network policies deny egress by default, and none allows more than "
                                            "the region declares. Declared ranges: {}.",
                                            "Les politiques réseau refusent les flux sortants par défaut, et "
                                            "aucune n'autorise plus que la région. Plages déclarées : {}.",
                                            ranges.size()))
      .LeaveOut(DescribeUnauditedProxies(in));
}

}  // namespace rempart::checks
