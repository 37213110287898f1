#include "operator/rules/policies.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "operator/api/gate_object.h"
#include "operator/api/node_marks.h"
#include "operator/rules/cel.h"
#include "operator/rules/table.h"
#include "operator/rules/validations.h"

namespace rempart::rules {
namespace {

Json ResourceRules(const GateRequests& requests) {
  Json rules = Json::array();
  for (const auto& [group, version, resources] : requests.resources)
    rules.push_back({{"apiGroups", Json::array({group})},
                     {"apiVersions", Json::array({version})},
                     {"operations", requests.operations},
                     {"resources", resources}});
  return rules;
}

Json MatchResources(const GateRequests& requests, const api::SovereignRegion& region, const PolicyContext& context) {
  using Scope = GateRequests::Scope;
  switch (requests.scope) {
    case Scope::kNamespaces:
      return {{"namespaceSelector", NamespaceSelectorOf(region, context)}};
    case Scope::kNamespaceObjects:  // as it was or as it is to be
      return {{"objectSelector", NamespaceSelectorOf(region, context)}};
    case Scope::kCluster:
      break;
  }
  return nullptr;
}

Json Actions(api::RegionRules::Enforcement enforcement) {
  switch (enforcement) {
    case api::RegionRules::Enforcement::kAudit:
      return Json::array({"Audit"});
    case api::RegionRules::Enforcement::kWarn:
      return Json::array({"Warn", "Audit"});
    case api::RegionRules::Enforcement::kEnforce:
      break;
  }
  return Json::array({"Deny", "Audit"});
}

Json Metadata(const std::string& name, const api::SovereignRegion& region) {
  Json metadata = {{"name", name},
                   {"labels", {{api::kManagedByLabel, "rempart"}, {api::kRegionLabel, region.meta.key.name}}}};
  if (!region.meta.uid.empty()) {
    metadata["ownerReferences"] = Json::array({{{"apiVersion", api::kRegions.ApiVersion()},
                                                {"kind", api::kRegions.kind},
                                                {"name", region.meta.key.name},
                                                {"uid", region.meta.uid},
                                                {"controller", true},
                                                {"blockOwnerDeletion", true}}});
  }
  return metadata;
}

Policy PolicyOf(const GateRequests& requests, const std::vector<const Rule*>& rules, const api::SovereignRegion& region,
                const PolicyContext& context) {
  const std::string name = api::GateObjectName(region.meta.key.name, requests.name);
  const bool with_parameters = std::ranges::any_of(rules, [](const Rule* rule) { return Uses(rule->holds, "params"); });

  // A cluster that is only looked at, or warned, must not come to harm by the gate: what is amiss with the policy
  // itself (parameters that are missing, their definition gone) would otherwise be refused in every mode.
  using Enforcement = api::RegionRules::Enforcement;
  const Enforcement mode = requests.always_denies ? Enforcement::kEnforce : region.rules.enforcement;
  const bool enforces = mode == Enforcement::kEnforce;
  Json spec = {{"failurePolicy", enforces ? "Fail" : "Ignore"},
               {"matchConstraints", {{"resourceRules", ResourceRules(requests)}}}};
  spec.update(ValidationsOf(rules, requests.free, region));
  Json binding = {{"policyName", name}, {"validationActions", Actions(mode)}};
  if (Json match = MatchResources(requests, region, context); !match.is_null()) binding["matchResources"] = match;
  if (with_parameters) {
    spec["paramKind"] = {{"apiVersion", api::kPerimeterParameters.ApiVersion()},
                         {"kind", api::kPerimeterParameters.kind}};
    binding["paramRef"] = {{"name", region.meta.key.name}, {"parameterNotFoundAction", enforces ? "Deny" : "Allow"}};
  }
  const auto object = [&](const kube::Resource& resource, Json of) {
    return Json{{"apiVersion", resource.ApiVersion()},
                {"kind", resource.kind},
                {"metadata", Metadata(name, region)},
                {"spec", std::move(of)}};
  };
  return {name, object(api::kAdmissionPolicies, std::move(spec)),
          object(api::kAdmissionPolicyBindings, std::move(binding))};
}

constexpr std::string_view kTokenExpiryPolicy = "supporttokens";

// A support account and its bindings stay when their namespace leaves the region. Its tokens must still end on time.
Policy TokenExpiryPolicyOf(const Rule& rule, const api::SovereignRegion& region, const PolicyContext& context) {
  const GateRequests requests{.name = kTokenExpiryPolicy,
                              .operations = {"CREATE"},
                              .scope = GateRequests::Scope::kCluster,
                              .free = Truth(false),
                              .resources = {{"", "v1", {"serviceaccounts/token"}}},
                              .always_denies = true};
  Policy policy = PolicyOf(requests, {&rule}, region, context);
  for (Json* object : {&policy.policy, &policy.binding}) (*object)["metadata"].erase("ownerReferences");
  return policy;
}

// The identity rules have a mode of their own. The second policy keeps a weak login from deleting a namespace, or from
// taking it out of the region first.
std::vector<Policy> IdentityPoliciesOf(const std::vector<const Rule*>& rules, api::SovereignRegion region,
                                       const PolicyContext& context) {
  if (const auto& identity = region.rules.access.identity) region.rules.enforcement = identity->enforcement;
  std::vector<Policy> policies = {PolicyOf(RequestsOf(Gate::kIdentity), rules, region, context)};
  // A namespace selector matches every cluster-scoped object, and the region itself must stay editable.
  policies.front().policy["spec"]["matchConstraints"]["resourceRules"][0]["scope"] = "Namespaced";
  const GateRequests namespaces{.name = "identitynamespaces",
                                .operations = {"CREATE", "UPDATE", "DELETE"},
                                .scope = GateRequests::Scope::kNamespaceObjects,
                                .free = Truth(false),
                                .resources = {{"", "v1", {"namespaces", "namespaces/status", "namespaces/finalize"}}}};
  if (const auto login = std::ranges::find(rules, std::string_view(kLoginRule), &Rule::id); login != rules.end())
    policies.push_back(PolicyOf(namespaces, {*login}, region, context));
  return policies;
}

// A policy that changes what is written of a resource, and its binding, which `binding_spec` narrows.
Policy Mutation(const api::SovereignRegion& region, const std::string& name, std::string_view resource,
                const Json& operations, const std::string& expression, Json binding_spec, std::string_view group = "") {
  const Json policy = {
      {"failurePolicy", "Ignore"},
      {"reinvocationPolicy", "Never"},
      {"matchConstraints",
       {{"resourceRules", Json::array({{{"apiGroups", Json::array({group})},
                                        {"apiVersions", Json::array({"v1"})},
                                        {"operations", operations},
                                        {"resources", Json::array({resource})}}})}}},
      {"mutations", Json::array({{{"patchType", "JSONPatch"}, {"jsonPatch", {{"expression", expression}}}}})}};
  binding_spec["policyName"] = name;
  const auto object = [&](const kube::Resource& of, const Json& spec) {
    return Json{
        {"apiVersion", of.ApiVersion()}, {"kind", of.kind}, {"metadata", Metadata(name, region)}, {"spec", spec}};
  };
  return {name, object(api::kMutatingPolicies, policy), object(api::kMutatingPolicyBindings, binding_spec)};
}

// What MutationOf and DaemonSetMutationOf are not asked of.
Json OfNoWorkload() {
  return {{"matchExpressions", Json::array({{{"key", api::kWorkloadLabel}, {"operator", "DoesNotExist"}}})}};
}

struct TemplateKinds {
  std::string_view name;
  std::vector<std::string> path;  // to the template
  std::vector<GateRequests::Resources> resources;
};

// In a rule for TemplatePolicyOf, `object` is the template, and this variable is the workload.
constexpr std::string_view kHolder = "holder";

// Asks rules for pods of templates that are new or changed.
Policy TemplatePolicyOf(const TemplateKinds& kinds, std::vector<Rule> rules, const api::SovereignRegion& region,
                        const PolicyContext& context) {
  const auto& [name, path, resources] = kinds;
  Item pods = Object(), before = OldObject();
  for (const std::string& step : path) pods = pods[std::string_view(step)], before = before[std::string_view(step)];
  std::vector<const Rule*> pointers;
  for (Rule& rule : rules) {
    for (Subject& subject : rule.subjects) subject.path.insert(subject.path.begin(), path.begin(), path.end());
    rule.holds.node = Replace(Replace(rule.holds, "object", pods), "oldObject", before).node;
    rule.holds.node = Replace(rule.holds, kHolder, Object()).node;
    if (rule.shown.node) rule.shown.node = Replace(rule.shown, "object", pods).node;
    pointers.push_back(&rule);
  }
  const Bool untouched = Request()["operation"].AsText() == "UPDATE" && Same(pods, before);
  const GateRequests requests{name, {"CREATE", "UPDATE"}, GateRequests::Scope::kNamespaces, untouched, resources};
  Policy policy = PolicyOf(requests, pointers, region, context);
  policy.binding["spec"]["matchResources"]["objectSelector"] = OfNoWorkload();
  return policy;
}

// Whether It() violated the rule before this update too.
Bool ViolatedBefore(const Rule& rule) {
  const List before{Replace(SubjectsOf(rule), "object", OldObject())};
  const Bool was_there =
      Any(before, [&](const Item& old) { return rule.texts ? old.AsText() == It().AsText() : Same(old, It()); });
  const Bool holds_before{Replace(rule.holds, "object", OldObject())};
  return Request()["operation"].AsText() == "UPDATE" &&
         (Uses(rule.holds, "object") ? was_there && !holds_before : was_there);
}

bool IsImageRule(const Rule& rule) { return rule.id.starts_with("RP-3"); }

// Adds what a template may have although a pod may not.
Rule ForEnforcedTemplate(Rule rule, const Bool& image_is_replaced, bool selector_is_added) {
  const Text it = It().AsText();
  Bool excused = ViolatedBefore(rule) || IsClusterController() || IsControllerManager();
  if (IsImageRule(rule)) {
    excused = excused || it == "auto" || it == " " || image_is_replaced;  // the placeholders of Istio and OpenShift
    rule.fix.en += fmt::format("; if a webhook rewrites its pods, label the namespace {}=false", kCheckTemplatesLabel);
    rule.fix.fr +=
        fmt::format(" ; si un webhook réécrit ses pods, étiquetez l'espace de noms {}=false", kCheckTemplatesLabel);
  }
  // Something else may add the selector to pods, unless this update removes it.
  if (rule.id == kSelectorRule)
    excused = excused || (it == "" && (Truth(selector_is_added) || Request()["operation"].AsText() == "CREATE"));
  rule.holds = rule.holds || excused;
  return rule;
}

void ExceptNamespacesWith(std::string_view label, Policy& policy) {
  policy.binding["spec"]["matchResources"]["namespaceSelector"]["matchExpressions"].push_back(
      {{"key", label}, {"operator", "NotIn"}, {"values", Json::array({"false"})}});
}

// Only updates: the status of a new TenantWorkload says why its pods are denied, and nothing runs yet.
std::optional<Policy> WorkloadImagePolicyOf(std::vector<Rule> rules, const api::SovereignRegion& region,
                                            const PolicyContext& context) {
  std::erase_if(rules, std::not_fn(IsImageRule));
  if (rules.empty()) return std::nullopt;
  const Item spec = Object()["spec"];
  const Bool is_replaced =
      Any(spec["containers"].AsList() + spec["initContainers"].AsList(), [](const Item& container) {
        return container["image"].AsText() == It().AsText() &&
               In(container["name"].AsText(), Variable(kHolder)["spec"]["update"]["images"].AsMap());
      });
  for (Rule& rule : rules) {
    std::erase_if(rule.subjects, [](const Subject& one) { return one.path[1] == "ephemeralContainers"; });
    rule = ForEnforcedTemplate(rule, is_replaced, true);
  }
  Policy policy =
      TemplatePolicyOf({"workloadtemplates", {"spec", "template"}, {{api::kGroup, "*", {"tenantworkloads"}}}},
                       std::move(rules), region, context);
  policy.policy["spec"]["matchConstraints"]["resourceRules"][0]["operations"] = Json::array({"UPDATE"});
  return policy;
}

std::vector<Policy> EnforcedTemplatePoliciesOf(const std::vector<TemplateKinds>& all, const std::vector<Rule>& of_pods,
                                               const api::SovereignRegion& region, const PolicyContext& context,
                                               bool mutates) {
  const Bool is_replaced = context.rules.staged_releases ? OperatorReplacesImage(Variable(kHolder)) : Truth(false);
  std::vector<Rule> rules;
  rules.reserve(of_pods.size());
  for (const Rule& rule : of_pods) {
    Rule& added = rules.emplace_back(ForEnforcedTemplate(rule, is_replaced, mutates));
    // A denial has only one policy's message, and that of ReleasePoliciesOf says that the release was withdrawn.
    if (rule.id == "RP-303" && context.rules.staged_releases) added.holds = added.holds || ImageIsRestricted();
  }
  const auto selector = std::ranges::find(of_pods, std::string_view(kSelectorRule), &Rule::id);
  std::vector<Policy> policies;
  for (TemplateKinds kinds : all) {
    policies.push_back(TemplatePolicyOf(kinds, rules, region, context));
    if (mutates || selector == of_pods.end()) continue;
    const std::string name = fmt::format("{}-selector", kinds.name);
    kinds.name = name;
    Policy& warning = policies.emplace_back(TemplatePolicyOf(kinds, {*selector}, region, context));
    warning.binding["spec"]["validationActions"] = Json::array({"Warn"});
    ExceptNamespacesWith(kAddSelectorLabel, warning);
  }
  if (auto policy = WorkloadImagePolicyOf(of_pods, region, context)) policies.push_back(*std::move(policy));
  for (Policy& policy : policies) ExceptNamespacesWith(kCheckTemplatesLabel, policy);
  return policies;
}

// Whether the request is of somebody whom the list names: CEL.
std::string CelIsOneOf(const std::vector<std::string>& people) {
  constexpr std::string_view kGroup = "group:", kUser = "user:";
  std::string groups, users;
  for (const std::string_view one : people) {
    const bool group = one.starts_with(kGroup);
    std::string& list = group ? groups : users;
    list += (list.empty() ? "" : ", ") + CelText(one.substr(group ? kGroup.size() : kUser.size()));
  }
  return fmt::format(
      "(request.userInfo.username in [{}] || "
      "(has(request.userInfo.groups) && request.userInfo.groups.exists(group, group in [{}])))",
      users, groups);
}

Json Keys(const std::vector<std::string>& names) {
  Json map = Json::object();
  for (const std::string& name : names) map[name] = true;
  return map;
}

}  // namespace

PolicyContext PolicyContext::Of(const std::string& operator_user) {
  constexpr std::string_view kServiceAccount = "system:serviceaccount:";
  std::string_view rest = operator_user;
  std::string ns;
  if (rest.starts_with(kServiceAccount)) {
    rest.remove_prefix(kServiceAccount.size());
    ns = rest.substr(0, rest.find(':'));
  }
  return {{operator_user}, std::move(ns)};
}

Json NamespaceSelectorOf(const api::SovereignRegion& region, const PolicyContext& context) {
  Json selector = Json::object();
  if (auto given = ParseJson(region.rules.namespace_selector.empty() ? "{}" : region.rules.namespace_selector);
      given && given->is_object())
    selector = *std::move(given);
  if (selector.empty()) selector["matchLabels"][std::string(api::kRegionLabel)] = region.meta.key.name;
  std::set<std::string> exempt(region.rules.exempt_namespaces.begin(), region.rules.exempt_namespaces.end());
  exempt.insert("kube-system");
  if (!context.own_namespace.empty()) exempt.insert(context.own_namespace);
  Json& expressions = selector["matchExpressions"];
  if (!expressions.is_array()) expressions = Json::array();
  expressions.push_back({{"key", kNamespaceName}, {"operator", "NotIn"}, {"values", exempt}});
  return selector;
}

std::vector<Policy> PoliciesOf(const api::SovereignRegion& region, const PolicyContext& context) {
  return PoliciesOf(RulesOf(region, context.rules), region, context);
}

std::vector<Policy> PoliciesOf(const std::vector<Rule>& rules, const api::SovereignRegion& region,
                               const PolicyContext& context) {
  std::vector<Policy> policies;
  for (int k = 0; k < kGates; ++k) {
    std::vector<const Rule*> here;
    for (const Rule& rule : rules)
      if (rule.gate == static_cast<Gate>(k) && !rule.audit_only) here.push_back(&rule);
    if (here.empty()) continue;
    if (static_cast<Gate>(k) == Gate::kIdentity)
      std::ranges::move(IdentityPoliciesOf(here, region, context), std::back_inserter(policies));
    else
      policies.push_back(PolicyOf(RequestsOf(static_cast<Gate>(k)), here, region, context));
    if (const auto expiry = std::ranges::find(here, std::string_view(kTokenExpiryRule), &Rule::id);
        expiry != here.end())
      policies.push_back(TokenExpiryPolicyOf(**expiry, region, context));
  }
  return policies;
}

std::string TokenExpiryPolicyName(std::string_view region) { return api::GateObjectName(region, kTokenExpiryPolicy); }

std::vector<Policy> CordonPoliciesOf(const api::SovereignRegion& region, const PolicyContext& context,
                                     std::vector<std::string> nodes) {
  std::vector<Policy> policies;
  if (nodes.empty() || region.rules.enforcement == api::RegionRules::Enforcement::kEnforce) return policies;
  constexpr std::size_t kMaxNodes = 200;  // the API server limits an expression's length
  std::ranges::sort(nodes);
  std::vector<std::vector<std::string>> batches((nodes.size() + kMaxNodes - 1) / kMaxNodes);
  for (std::size_t i = 0; i < nodes.size(); ++i) batches[i / kMaxNodes].push_back(nodes[i]);
  for (Rule& rule : RulesOf(region, context.rules)) {
    if (rule.id != "RP-101" && rule.id != "RP-102") continue;
    GateRequests requests = RequestsOf(rule.gate);
    requests.operations = {"CREATE"};
    requests.always_denies = true;
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const std::string name = fmt::format("cordoned{}-{}", RequestsOf(rule.gate).name, i + 1);
      requests.name = name;
      rule.holds = !In(It().AsText(), Literal(batches[i]));
      policies.push_back(PolicyOf(requests, {&rule}, region, context));
    }
  }
  return policies;
}

std::vector<Policy> TemplatePoliciesOf(const api::SovereignRegion& region, const PolicyContext& context, bool mutates) {
  std::vector<Policy> policies;
  if (region.rules.enforcement == api::RegionRules::Enforcement::kAudit) return policies;
  const std::vector<TemplateKinds> all = {
      {"templates",
       {"spec", "template"},
       {{"apps", "v1", {"deployments", "statefulsets", "daemonsets"}}, {"batch", "v1", {"jobs"}}}},
      {"crontemplates", {"spec", "jobTemplate", "spec", "template"}, {{"batch", "v1", {"cronjobs"}}}}};
  std::vector<Rule> rules = RulesOf(region, context.rules);
  std::erase_if(rules,
                [](const Rule& rule) { return rule.gate != Gate::kPods || rule.needs_request || rule.audit_only; });
  if (region.rules.enforcement == api::RegionRules::Enforcement::kEnforce)
    return EnforcedTemplatePoliciesOf(all, rules, region, context, mutates);
  // The selector is added to pods, once the region enforces.
  std::erase_if(rules, [](const Rule& rule) { return rule.id == kSelectorRule; });
  if (rules.empty()) return policies;
  for (const TemplateKinds& kinds : all) {
    Policy& policy = policies.emplace_back(TemplatePolicyOf(kinds, rules, region, context));
    policy.binding["spec"]["validationActions"] = Json::array({"Warn"});  // its pods are in the audit log
  }
  return policies;
}

std::vector<Policy> ReleasePoliciesOf(const api::SovereignRegion& region, const PolicyContext& context) {
  std::vector<Policy> policies;
  if (!context.rules.staged_releases || !region.rules.images || !region.rules.images->require_release) return policies;
  const std::vector<TemplateKinds> all = {
      {"releases",
       {"spec", "template"},
       {{"apps", "v1", {"deployments", "statefulsets", "daemonsets", "replicasets"}},
        {"batch", "v1", {"jobs"}},
        {"", "v1", {"replicationcontrollers"}}}},
      {"cronreleases", {"spec", "jobTemplate", "spec", "template"}, {{"batch", "v1", {"cronjobs"}}}}};
  for (const TemplateKinds& kinds : all) {
    Policy& policy = policies.emplace_back(TemplatePolicyOf(kinds, {ReleaseTemplateRule()}, region, context));
    policy.binding["spec"]["matchResources"].erase("objectSelector");  // tenants write their objects' labels
  }
  return policies;
}

std::optional<Policy> DaemonSetPolicyOf(const api::SovereignRegion& region, const PolicyContext& context) {
  if (region.rules.enforcement != api::RegionRules::Enforcement::kEnforce || !NeedsSelector(region, context.rules))
    return std::nullopt;
  std::vector<Rule> rules = RulesOf(region, context.rules);
  std::erase_if(rules, [](const Rule& rule) { return rule.id != kSelectorRule; });
  return TemplatePolicyOf({"daemonsets", {"spec", "template"}, {{"apps", "v1", {"daemonsets"}}}}, std::move(rules),
                          region, context);
}

std::optional<Policy> RegistrationPolicyOf(const api::SovereignRegion& region, const PolicyContext& context) {
  if (region.rules.access.node_identity.empty() || region.attestation.required) return std::nullopt;
  const Rule rule = RegistrationRule(region);
  const GateRequests requests{
      "registration", {"CREATE"}, GateRequests::Scope::kCluster, Truth(false), {{"", "v1", {"nodes"}}}};
  Policy policy = PolicyOf(requests, {&rule}, region, context);
  // By a selector and not in the rule: while the parameters are missing, the server refuses all that the binding
  // selects.
  const auto at = [](std::string_view label, const std::vector<std::string>& known) {
    return Json{{"key", label}, {"operator", known.empty() ? "Exists" : "In"}, {"values", known}};
  };
  const auto places = context.rules.places.value_or(RulePlacesOf(region, nullptr));
  policy.binding["spec"]["matchResources"]["objectSelector"]["matchExpressions"] =
      Json::array({at(api::kTopologyRegion, places.regions), at(api::kTopologyZone, places.zones)});
  return policy;
}

std::optional<Policy> MutationOf(const api::SovereignRegion& region, const PolicyContext& context) {
  if (region.rules.enforcement != api::RegionRules::Enforcement::kEnforce || !NeedsSelector(region, context.rules))
    return std::nullopt;
  const std::string name = api::GateObjectName(region.meta.key.name, "placement");
  const std::string label = CelText(api::kNodeRegionLabel), value = CelText(region.meta.key.name);
  // Not the mirror of a static pod: it runs as its file says. One expression, since a match condition
  // costs another conversion of the object, and spares none where it is true (docs/architecture.md). A label whose key
  // has a slash is ~1 in a JSON pointer (RFC 6901), which jsonpatch.escapeKey writes.
  const std::string expression = fmt::format(
      "has(object.metadata.annotations) && \"kubernetes.io/config.mirror\" in object.metadata.annotations ? [] : "
      "!has(object.spec.nodeSelector) ? "
      "[JSONPatch{{op: \"add\", path: \"/spec/nodeSelector\", value: {{{0}: {1}}}}}] : "
      "{0} in object.spec.nodeSelector ? [] : "
      "[JSONPatch{{op: \"add\", path: \"/spec/nodeSelector/\" + jsonpatch.escapeKey({0}), value: {1}}}]",
      label, value);
  Policy policy =
      Mutation(region, name, "pods", {"CREATE"}, expression,
               {{"matchResources",
                 {{"namespaceSelector", NamespaceSelectorOf(region, context)}, {"objectSelector", OfNoWorkload()}}}});
  ExceptNamespacesWith(kAddSelectorLabel, policy);
  return policy;
}

std::optional<Policy> DaemonSetMutationOf(const api::SovereignRegion& region, const PolicyContext& context) {
  if (region.rules.enforcement != api::RegionRules::Enforcement::kEnforce || !NeedsSelector(region, context.rules))
    return std::nullopt;
  const std::string label = CelText(api::kNodeRegionLabel), value = CelText(region.meta.key.name);
  // An update that leaves the template alone begins no rollout of its own.
  const std::string expression = fmt::format(
      "request.operation == \"UPDATE\" && object.spec.template == oldObject.spec.template ? [] : "
      "!has(object.spec.template.spec.nodeSelector) ? "
      "[JSONPatch{{op: \"add\", path: \"/spec/template/spec/nodeSelector\", value: {{{0}: {1}}}}}] : "
      "{0} in object.spec.template.spec.nodeSelector ? [] : "
      "[JSONPatch{{op: \"add\", path: \"/spec/template/spec/nodeSelector/\" + jsonpatch.escapeKey({0}), value: {1}}}]",
      label, value);
  return Mutation(region, api::GateObjectName(region.meta.key.name, "daemonsets"), "daemonsets", {"CREATE", "UPDATE"},
                  expression,
                  {{"matchResources",
                    {{"namespaceSelector", NamespaceSelectorOf(region, context)}, {"objectSelector", OfNoWorkload()}}}},
                  "apps");
}

std::optional<Policy> NodeMutationOf(const api::SovereignRegion& region) {
  if (!region.taint_outside_nodes) return std::nullopt;
  const std::string key = CelText(api::kOutsideTaint);
  const std::string taint = fmt::format("{{\"key\": {}, \"value\": \"true\", \"effect\": \"NoSchedule\"}}", key);
  const std::string expression = fmt::format(
      "!has(object.spec.taints) || object.spec.taints.size() == 0 ? "
      "[JSONPatch{{op: \"add\", path: \"/spec/taints\", value: [{0}]}}] : "
      "object.spec.taints.exists(taint, taint.key == {1}) ? [] : "
      "[JSONPatch{{op: \"add\", path: \"/spec/taints/-\", value: {0}}}]",
      taint, key);
  return Mutation(region, api::GateObjectName(region.meta.key.name, "taints"), "nodes", {"CREATE"}, expression,
                  Json::object());
}

std::optional<Policy> RegistrationMutationOf(const api::SovereignRegion& region) {
  if (region.rules.access.node_identity.empty()) return std::nullopt;
  const std::string key = CelText(api::kUnconfirmedTaint), is_listed = CelIsOneOf(region.rules.access.node_identity);
  std::string is_moved;  // between the node as it was and as it is to be
  for (const std::string_view place :
       {api::kTopologyRegion, api::kTopologyZone, api::kLegacyTopologyRegion, api::kLegacyTopologyZone}) {
    const std::string label = CelText(place);
    is_moved += fmt::format("object.metadata.?labels[?{0}] != oldObject.metadata.?labels[?{0}] || ", label);
  }
  // The cloud's controller has looked at a node once it takes this taint off, also where it found all labels right.
  is_moved += "object.spec.?providerID != oldObject.spec.?providerID || ";
  const auto awaits_cloud = [](std::string_view node) {
    return fmt::format("(has({0}.spec.taints) && {0}.spec.taints.exists(taint, taint.key == {1}))", node,
                       CelText(api::kAwaitsCloudTaint));
  };
  is_moved += fmt::format("({} && !{})", awaits_cloud("oldObject"), awaits_cloud("object"));
  const std::string taint = fmt::format("{{\"key\": {}, \"value\": \"true\", \"effect\": \"PreferNoSchedule\"}}", key);
  // Also a node that does not say yet where it is: its kubelet may say so later.
  const std::string expression = fmt::format(
      "request.operation == \"CREATE\" ? "
      "(!has(request.userInfo.groups) || !(\"system:nodes\" in request.userInfo.groups) || {2} ? [] : "
      "!has(object.spec.taints) || object.spec.taints.size() == 0 ? "
      "[JSONPatch{{op: \"add\", path: \"/spec/taints\", value: [{1}]}}] : "
      "object.spec.taints.exists(taint, taint.key == {0}) ? [] : "
      "[JSONPatch{{op: \"add\", path: \"/spec/taints/-\", value: {1}}}]) : "
      "has(object.spec.taints) && object.spec.taints.exists(taint, taint.key == {0}) && "
      "{2} && ({3}) ? "
      "[JSONPatch{{op: \"replace\", path: \"/spec/taints\", value: "
      "object.spec.taints.filter(taint, taint.key != {0})}}] : []",
      key, taint, is_listed, is_moved);
  return Mutation(region, api::GateObjectName(region.meta.key.name, "registration"), "nodes", {"CREATE", "UPDATE"},
                  expression, Json::object());
}

std::optional<Policy> NamespaceMutationOf(const api::SovereignRegion& region, const PolicyContext& context) {
  const std::string_view level = api::LevelOf(region.rules.pod_security);
  if (region.rules.enforcement != api::RegionRules::Enforcement::kEnforce || level.empty()) return std::nullopt;
  const std::string label = CelText("pod-security.kubernetes.io/enforce");
  const std::string record = CelText(api::kPodSecurityAnnotation), recorded = CelText(fmt::format("enforce={}", level));
  // What the region's namespaces are is told by their labels, so that these are there. The operator itself knows. Not
  // of updates: one that is moved in may be another region's too, and the operator goes by the older of two.
  const std::string expression = fmt::format(
      "request.userInfo.username == {4} || {0} in object.metadata.labels ? [] : "
      "[JSONPatch{{op: \"add\", path: \"/metadata/labels/\" + jsonpatch.escapeKey({0}), value: {1}}}] + "
      "(!has(object.metadata.annotations) ? "
      "[JSONPatch{{op: \"add\", path: \"/metadata/annotations\", value: {{{2}: {3}}}}}] : "
      "[JSONPatch{{op: \"add\", path: \"/metadata/annotations/\" + jsonpatch.escapeKey({2}), "
      "value: {2} in object.metadata.annotations ? {3} + \",\" + object.metadata.annotations[{2}] : {3}}}])",
      label, CelText(level), record, recorded, CelText(context.rules.operator_user));
  return Mutation(region, api::GateObjectName(region.meta.key.name, "pod-security"), "namespaces", {"CREATE"},
                  expression, {{"matchResources", {{"objectSelector", NamespaceSelectorOf(region, context)}}}});
}

std::vector<Policy> MutationsOf(const api::SovereignRegion& region, const PolicyContext& context) {
  std::vector<Policy> mutations;
  if (auto mutation = MutationOf(region, context)) mutations.push_back(*std::move(mutation));
  if (auto mutation = DaemonSetMutationOf(region, context)) mutations.push_back(*std::move(mutation));
  if (auto mutation = NodeMutationOf(region)) mutations.push_back(*std::move(mutation));
  if (auto mutation = RegistrationMutationOf(region)) mutations.push_back(*std::move(mutation));
  if (auto mutation = NamespaceMutationOf(region, context)) mutations.push_back(*std::move(mutation));
  return mutations;
}

Json ParametersOf(const api::SovereignRegion& region, const std::vector<std::string>& qualified_nodes,
                  const std::vector<std::string>& released_by_airlocks, const std::vector<std::string>& namespaces) {
  std::vector<std::string> hosts, released;
  if (region.rules.images) {
    for (const std::string& registry : region.rules.images->registries)
      if (!registry.contains('/')) hosts.push_back(registry);
    released = region.rules.images->released;
    if (region.rules.images->require_release) {
      if (released.empty()) released.emplace_back(kNoImagesDigest);
      released.insert(released.end(), released_by_airlocks.begin(), released_by_airlocks.end());
    }
  }
  Json spec = {{"nodes", Keys(qualified_nodes)}, {"registries", Keys(hosts)}, {"released", Keys(released)}};
  const bool asked = (region.rules.storage && !region.rules.storage->classes.empty()) ||
                     (region.rules.network && region.rules.network->egress);
  if (asked && !namespaces.empty()) spec["namespaces"] = Keys(namespaces);
  return {{"apiVersion", api::kPerimeterParameters.ApiVersion()},
          {"kind", api::kPerimeterParameters.kind},
          {"metadata", Metadata(region.meta.key.name, region)},
          {"spec", std::move(spec)}};
}

void AddReleaseParameters(const api::SovereignRegion& region, const api::ReleaseAdmission& admission,
                          Json& parameters) {
  if (!admission.staged || !region.rules.images) return;
  Json& spec = parameters["spec"];
  spec["channels"] = admission.channels;
  if (!region.rules.images->require_release) return;
  spec["restricted"] = admission.restricted;
  spec["waves"] = admission.waves;
  spec["running"] = admission.running;
}

}  // namespace rempart::rules
