#include "operator/offline/manifests/inbound.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "operator/offline/manifests/judged_objects.h"
#include "operator/offline/manifests/known_kinds.h"
#include "src/base/json_members.h"

namespace rempart::cli {
namespace {

template <class Each>
void ForEach(const Json& list, const Each& each) {
  if (list.is_array())
    for (const Json& one : list) each(one);
}

constexpr char kController[] = "the ingress controller", kGateway[] = "the gateway";
constexpr std::string_view kRoutes = "gateway.networking.k8s.io";

// Whether a policy's rule allows traffic from outside its namespace. Only addresses can match a sender that is not a
// pod.
bool LetsOthersIn(const Json& rule, bool from_pods) {
  const Json& from = ValueAt(rule, {"from"});
  return !from.is_array() || from.empty() || std::ranges::any_of(from, [&](const Json& peer) {
    return !ValueAt(peer, {"ipBlock"}).is_null() || (from_pods && !ValueAt(peer, {"namespaceSelector"}).is_null());
  });
}

// Only pods know which number a port's name stands for, so a name and a number count as the same.
bool Opens(const Json& rule, const Inbound::Port& wanted) {
  const Json& ports = ValueAt(rule, {"ports"});
  return !ports.is_array() || ports.empty() || std::ranges::any_of(ports, [&](const Json& one) {
    const std::string protocol = MemberText(one, "protocol");
    if ((protocol.empty() ? "TCP" : protocol) != wanted.protocol) return false;
    const Json &first = ValueAt(one, {"port"}), &last = ValueAt(one, {"endPort"});
    if (first.is_null() || first.is_string() != wanted.port.is_string()) return true;
    return first == wanted.port || (last.is_number() && first <= wanted.port && wanted.port <= last);
  });
}

// Whether a policy for pods of `selector` is about those that a Service finds by `labels`. Pods may have more labels
// than the Service asks for.
bool IsAbout(const Json& selector, const kube::Labels& labels) {
  if (const auto read = kube::LabelSelector::Of(selector.is_null() ? Json::object() : selector);
      read && read->Matches(labels))
    return true;
  const Json& wanted = ValueAt(selector, {"matchLabels"});
  return !labels.empty() && wanted.is_object() && std::ranges::all_of(labels, [&](const auto& label) {
    return TextOrEmpty(ValueAt(wanted, {label.first.c_str()})) == label.second;
  });
}

bool SelectsPod(const Json& selector, const kube::Labels& pod) {
  const auto read = kube::LabelSelector::Of(selector.is_null() ? Json::object() : selector);
  return read && read->Matches(pod);
}

// For pods that are known only by a Service's `labels`: returns true unless the selector contradicts them.
bool MaySelect(const Json& selector, const kube::Labels& labels) {
  Json known = {{"matchLabels", Json::object()}, {"matchExpressions", Json::array()}};
  for (const auto& [key, value] : ValueAt(selector, {"matchLabels"}).items())
    if (labels.contains(key)) known["matchLabels"][key] = value;
  ForEach(ValueAt(selector, {"matchExpressions"}), [&](const Json& expression) {
    if (labels.contains(MemberText(expression, "key"))) known["matchExpressions"].push_back(expression);
  });
  const auto read = kube::LabelSelector::Of(known);
  return !read || read->Matches(labels);
}

bool IsPluginPolicy(std::string_view group, std::string_view kind) {
  return (group == "cilium.io" && kind == "CiliumNetworkPolicy") ||
         ((group.ends_with("projectcalico.org") || group == "crd.antrea.io") && kind == "NetworkPolicy");
}

}  // namespace

std::vector<kube::Labels> InboundTraffic::PodLabelsOf(const Json& object) {
  std::vector<kube::Labels> pods;
  if (!object.contains("spec") || IsAbout(MemberText(object, "apiVersion"), MemberText(object, "kind"))) return pods;
  (void)ForEachJudged(object, [&](const std::string& /*prefix*/, const Json& part) {
    if (ValueAt(part, {"kind"}) == "Pod") pods.push_back(LabelsOf(part));
  });
  return pods;
}

void InboundTraffic::AddPods(const std::string& ns, const std::vector<kube::Labels>& pods) {
  pods_[ns].insert(pods.begin(), pods.end());
}

bool InboundTraffic::ApplyPolicies(Inbound& inbound) const {
  std::vector<const kube::Labels*> pods;
  if (const auto known = pods_.find(inbound.ns); known != pods_.end() && !inbound.selector.empty())
    for (const kube::Labels& pod : known->second)
      if (std::ranges::includes(pod, inbound.selector)) pods.push_back(&pod);
  if (pods.empty()) pods.push_back(nullptr);  // not in the input
  std::vector<Inbound::Port> closed;
  std::set<std::string> restricting;
  bool all_open = true;
  for (const kube::Labels* pod : pods) {
    std::vector<Inbound::Port> ports = inbound.ports;
    bool open = false;
    for (const Policy& policy : policies_) {
      if (policy.ns != inbound.ns) continue;
      // If the Service is not in the input, its pods are unknown, so a policy may select them.
      const bool selects = pod != nullptr ? SelectsPod(policy.selector, *pod)
                                          : inbound.selector.empty() || cli::IsAbout(policy.selector, inbound.selector);
      if (selects || (pod == nullptr && MaySelect(policy.selector, inbound.selector))) restricting.insert(policy.name);
      ForEach(policy.rules, [&](const Json& rule) {
        if (!selects || !LetsOthersIn(rule, inbound.from_pods)) return;
        std::erase_if(ports, [&](const Inbound::Port& port) { return Opens(rule, port); });
        open = ports.empty();
      });
    }
    all_open = all_open && open;
    for (const Inbound::Port& port : ports)
      if (std::ranges::count(closed, port) == 0) closed.push_back(port);
  }
  inbound.ports = std::move(closed);
  inbound.restricted_by.assign(restricting.begin(), restricting.end());
  return all_open;
}

bool InboundTraffic::IsAbout(std::string_view api_version, std::string_view kind) {
  const std::string_view group = GroupOf(api_version);
  if (group.empty()) return kind == "Service";
  if (group == "networking.k8s.io") return kind == "Ingress" || kind == "NetworkPolicy";
  if (IsPluginPolicy(group, kind)) return true;
  if (group == kRoutes) return kind.ends_with("Route");
  return (group == "admissionregistration.k8s.io" && kind.ends_with("WebhookConfiguration")) ||
         (group == "apiregistration.k8s.io" && kind == "APIService") ||
         (group == "apiextensions.k8s.io" && kind == "CustomResourceDefinition");
}

void InboundTraffic::AddIngress(std::size_t object, const std::string& ns, const std::string& what, const Json& spec) {
  const auto add = [&](const Json& backend) {
    const std::string service = TextOrEmpty(ValueAt(backend, {"service", "name"}));
    if (service.empty()) return;
    const Json &number = ValueAt(backend, {"service", "port", "number"}),
               &name = ValueAt(backend, {"service", "port", "name"});
    senders_.push_back({object, ns, what, service, kController, number.is_null() ? name : number});
  };
  add(ValueAt(spec, {"defaultBackend"}));
  ForEach(ValueAt(spec, {"rules"}), [&](const Json& rule) {
    ForEach(ValueAt(rule, {"http", "paths"}), [&](const Json& path) { add(ValueAt(path, {"backend"})); });
  });
}

void InboundTraffic::AddWebhook(std::size_t object, const std::string& what, const Json& client_config) {
  const Json& service = ValueAt(client_config, {"service"});
  const std::string name = TextOrEmpty(ValueAt(service, {"name"}));
  if (name.empty()) return;
  const Json& port = ValueAt(service, {"port"});
  senders_.push_back({object, TextOrEmpty(ValueAt(service, {"namespace"})), what, name, "the API server",
                      port.is_null() ? Json(443) : port});
}

void InboundTraffic::Add(std::size_t object, const std::string& ns, const Json& manifest) {
  const std::string kind = TextOrEmpty(ValueAt(manifest, {"kind"})),
                    name = TextOrEmpty(ValueAt(manifest, {"metadata", "name"}));
  const Json& spec = ValueAt(manifest, {"spec"});
  const std::string what = kind + " " + name;
  if (kind == "Service") {
    Service& service = services_[{ns, name}];
    if (const Json& selector = ValueAt(spec, {"selector"}); selector.is_object())
      for (const auto& [key, value] : selector.items()) service.selector[key] = TextOrEmpty(value);
    service.ports = ValueAt(spec, {"ports"});
    const std::string type = TextOrEmpty(ValueAt(spec, {"type"}));
    if (type == "LoadBalancer" || type == "NodePort")
      senders_.push_back({object, ns, what, name, "external clients", nullptr});
  } else if (kind == "Ingress") {
    AddIngress(object, ns, what, spec);
  } else if (IsPluginPolicy(GroupOf(MemberText(manifest, "apiVersion")), kind)) {
    // Its rules are not read, so it opens nothing here. It may select any pod, unless Cilium's selector is a plain one.
    const Json& selector = ValueAt(spec, {"endpointSelector"});
    const Json& labels = ValueAt(selector, {"matchLabels"});
    bool plain = selector.size() == 1 && labels.is_object();
    for (const auto& label : labels.items()) plain = plain && !label.key().contains(':');
    if (spec.contains("ingress") || spec.contains("ingressDeny") || manifest.contains("specs"))
      policies_.push_back({ns, name, plain ? selector : Json::object(), Json::array()});
  } else if (kind == "NetworkPolicy") {
    const Json& types = ValueAt(spec, {"policyTypes"});
    if (types.empty() || std::ranges::contains(types, Json("Ingress")))
      policies_.push_back({ns, name, ValueAt(spec, {"podSelector"}), ValueAt(spec, {"ingress"})});
  } else if (kind.ends_with("Route")) {
    ForEach(ValueAt(spec, {"rules"}), [&](const Json& rule) {
      ForEach(ValueAt(rule, {"backendRefs"}), [&](const Json& backend) {
        const std::string other = TextOrEmpty(ValueAt(backend, {"namespace"}));
        if (const std::string service = TextOrEmpty(ValueAt(backend, {"name"})); !service.empty())
          senders_.push_back({object, other.empty() ? ns : other, what, service, kGateway, ValueAt(backend, {"port"})});
      });
    });
  } else if (kind == "CustomResourceDefinition") {
    AddWebhook(object, what, ValueAt(spec, {"conversion", "webhook", "clientConfig"}));
  } else if (kind == "APIService") {
    AddWebhook(object, what, spec);
  } else {
    ForEach(ValueAt(manifest, {"webhooks"}),
            [&](const Json& webhook) { AddWebhook(object, what, ValueAt(webhook, {"clientConfig"})); });
  }
}

std::vector<Inbound> InboundTraffic::CutOff() const {
  std::vector<Inbound> cut;
  for (const Sender& sender : senders_) {
    const bool from_pods = sender.sender == kController || sender.sender == kGateway;
    Inbound inbound{sender.object, sender.ns, sender.what, sender.service, {}, {}, sender.sender, from_pods};
    const auto service = services_.find({sender.ns, sender.service});
    if (service != services_.end()) {
      inbound.selector = service->second.selector;
      ForEach(service->second.ports, [&](const Json& port) {
        const Json &number = ValueAt(port, {"port"}), &target = ValueAt(port, {"targetPort"});
        if (!sender.port.is_null() && sender.port != number && sender.port != ValueAt(port, {"name"})) return;
        const std::string protocol = TextOrEmpty(ValueAt(port, {"protocol"}));
        Inbound::Port its{protocol.empty() ? "TCP" : protocol, target.is_null() ? number : target};
        // To a policy, a port without a number is every port.
        if (!its.port.is_null() && !std::ranges::contains(inbound.ports, its)) inbound.ports.push_back(std::move(its));
      });
    }
    if (!ApplyPolicies(inbound)) cut.push_back(std::move(inbound));
  }
  std::ranges::stable_sort(cut, {}, &Inbound::object);
  return cut;
}

}  // namespace rempart::cli
