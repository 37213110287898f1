// RP-521, RP-532, RP-533: where routes make a proxy send requests, and where they redirect clients. Such a proxy runs
// outside the tenant's namespace, so the tenant's NetworkPolicy does not apply. The fields come from each project's
// CRDs.
#include <algorithm>
#include <span>

#include "operator/rules/table.h"

namespace rempart::rules {
namespace {

constexpr char kProxyClauses[] = "SecNumCloud 3.2: 13.2.a";

// --- Field readers. Each returns space-separated destinations: URLs, or hosts with an optional port.
Text AsWritten(const Item& value) { return value.AsText(); }
// Istio expands only names without a dot, so it does not treat "web.acme.svc" as a Service.
Text IstioHost(const Item& destination) {
  const Text host = destination["host"].AsText();
  return If(destination.Present(), If(Matches(host, R"(\.svc$)"), host + Literal("."), Quoted(host)), Literal(""));
}
Text IfDynamic(const Item& type) {
  return If(Matches(type.AsText(), "^[Dd]ynamic"), Literal("(dynamic)"), Literal(""));
}
Text IfPresent(const Item& value) { return If(value.Present(), Literal("(external)"), Literal("")); }
// Skipper's filters are calls as text: tee("https://api.example").
Text FirstArgument(const Item& filter, std::string_view names) {
  const Text call = filter.AsText();
  const Bool is_plain = Matches(call, R"(^\s*\w+\([0-9,\s]*")") && !Contains(call, Literal("->"));
  return If(Matches(call, names), If(is_plain, Before(After(call, "\""), "\""), Literal("(filter)")), Literal(""));
}
Text SkipperCall(const Item& filter) { return FirstArgument(filter, R"(\b(tee|teenf|teeResponse|webhook)\s*\()"); }
Text SkipperRedirect(const Item& filter) { return FirstArgument(filter, R"(\bredirect(To|ToLower)?\s*\()"); }

struct ProxyField {
  std::string_view group, kind;  // the beginning of apiVersion
  std::string_view path;         // below spec; "*" is each element of a list
  Text (*read)(const Item&) = AsWritten;
};

constexpr ProxyField kDestinations[] = {
    {"networking.istio.io", "VirtualService", "http.*.route.*.destination", IstioHost},
    {"networking.istio.io", "VirtualService", "http.*.mirror", IstioHost},
    {"networking.istio.io", "VirtualService", "http.*.mirrors.*.destination", IstioHost},
    {"networking.istio.io", "VirtualService", "tcp.*.route.*.destination", IstioHost},
    {"networking.istio.io", "VirtualService", "tls.*.route.*.destination", IstioHost},
    {"networking.istio.io", "DestinationRule", "trafficPolicy.tunnel.targetHost"},
    {"networking.istio.io", "DestinationRule", "subsets.*.trafficPolicy.tunnel.targetHost"},
    {"zalando.org", "RouteGroup", "backends.*.address"},
    {"zalando.org", "RouteGroup", "backends.*.endpoints.*"},
    {"zalando.org", "RouteGroup", "backends.*.type", IfDynamic},
    {"zalando.org", "RouteGroup", "routes.*.filters.*", SkipperCall},
    {"traefik.", "Middleware", "forwardAuth.address"},
    {"getambassador.io", "Mapping", "service"},
    {"getambassador.io", "TCPMapping", "service"},
    {"getambassador.io", "AuthService", "auth_service"},
    {"getambassador.io", "LogService", "service"},
    {"getambassador.io", "RateLimitService", "service"},
    {"getambassador.io", "TracingService", "service"},
    {"gloo.solo.io", "Upstream", "static.hosts.*.addr"},
    {"gloo.solo.io", "Upstream", "httpProxyHostname"},
    {"gloo.solo.io", "Upstream", "failover.prioritizedLocalities.*.localityEndpoints.*.lbEndpoints.*.address"},
    {"gloo.solo.io", "Upstream", "ai", IfPresent},
    {"gloo.solo.io", "Upstream", "aws", IfPresent},
    {"gloo.solo.io", "Upstream", "awsEc2", IfPresent},
    {"gloo.solo.io", "Upstream", "azure", IfPresent},
    {"gloo.solo.io", "Upstream", "consul", IfPresent},
    {"gloo.solo.io", "Upstream", "gcp", IfPresent},
    {"gateway.solo.io", "VirtualService", "virtualHost.routes.*.routeAction.dynamicForwardProxy", IfPresent},
    {"gateway.solo.io", "RouteTable", "routes.*.routeAction.dynamicForwardProxy", IfPresent},
    {"cis.f5.com", "VirtualServer", "defaultPool.staticPoolMembers.*.address"},
    {"cis.f5.com", "VirtualServer", "pools.*.staticPoolMembers.*.address"},
    {"cis.f5.com", "VirtualServer", "pools.*.alternateBackends.*.staticPoolMembers.*.address"},
    {"cis.f5.com", "VirtualServer", "pools.*.multiClusterServices.*.clusterName", IfPresent},
    {"cis.f5.com", "TransportServer", "pool.multiClusterServices.*.clusterName", IfPresent},
    {"gateway.envoyproxy.io", "Backend", "endpoints.*.fqdn.hostname"},
    {"gateway.envoyproxy.io", "Backend", "endpoints.*.ip.address"},
    {"gateway.envoyproxy.io", "Backend", "type", IfDynamic},
};

constexpr ProxyField kRedirectsOfRoutes[] = {
    {"gateway.networking.k8s.io", "HTTPRoute", "rules.*.filters.*.requestRedirect.hostname"},
    {"gateway.networking.k8s.io", "HTTPRoute", "rules.*.backendRefs.*.filters.*.requestRedirect.hostname"},
};

constexpr ProxyField kRedirectsOfAddons[] = {
    {"networking.istio.io", "VirtualService", "http.*.redirect.authority"},
    {"projectcontour.io", "HTTPProxy", "routes.*.requestRedirectPolicy.hostname"},
    {"zalando.org", "RouteGroup", "routes.*.filters.*", SkipperRedirect},
    {"traefik.", "Middleware", "redirectRegex.replacement"},
    {"gateway.solo.io", "VirtualService", "virtualHost.routes.*.redirectAction.hostRedirect"},
    {"gateway.solo.io", "RouteTable", "routes.*.redirectAction.hostRedirect"},
};

// Returns the destinations as one string, because the language cannot flatten nested lists.
Text SaidAt(const Item& at, std::string_view path, const ProxyField& field) {
  if (path.empty()) return field.read(at);
  const std::string_view step = path.substr(0, path.find('.'));
  path.remove_prefix(std::min(step.size() + 1, path.size()));
  if (step != "*") return SaidAt(at[step], path, field);
  return Join(MapEach(at.AsList(), [&](const Item& one) { return SaidAt(one, path, field); }), " ");
}

List SaidBy(std::span<const ProxyField> fields) {
  std::vector<Expr> texts;
  while (!fields.empty()) {
    const ProxyField& first = fields.front();
    std::vector<Expr> of_kind;
    for (; !fields.empty() && fields[0].group == first.group && fields[0].kind == first.kind;
         fields = fields.subspan(1))
      of_kind.push_back(SaidAt(It(), fields[0].path, fields[0]) + Literal(" "));
    const Bool concerns =
        Object()["kind"].AsText() == first.kind && StartsWith(Object()["apiVersion"].AsText(), Literal(first.group));
    texts.push_back(If(concerns, of_kind.size() == 1 ? Text{of_kind.front()} : Join(ListOf(of_kind), ""), Literal("")));
  }
  return Split(Join(ListOf(texts), ""), " ");
}

// A name without a dot that no resolver reads as an address (3221225985, 0xc0000201), or that of a Service or its pod.
constexpr char kServiceHost[] = R"(([1-9][0-9]*)?[a-z-][a-z0-9-]*|([a-z0-9-]+\.){2,3}svc(\.cluster\.local\.?)?)";
constexpr char kUrlScheme[] = "^([a-z][a-z0-9+]*://)";

// Whether the destination is a plain URL or host that matches the pattern. A URL with a user name never matches.
Bool HasHost(const Text& destination, const std::string& pattern) {
  return Matches(Lower(destination), kUrlScheme + ("?(" + pattern) + ")(:[0-9]+)?([/?].*)?$");
}

Text WithoutScheme(const Text& destination) {
  return If(Matches(Lower(destination), kUrlScheme), After(destination, "://"), destination);
}

Bool IsListedHost(const Text& destination, const std::vector<std::string>& hosts) {
  if (hosts.empty()) return Truth(false);
  std::string pattern;
  for (const std::string& host : hosts) {
    if (!pattern.empty()) pattern += '|';
    for (const char c : host) pattern += c == '*' ? R"([\w.-]+)" : c == '.' ? R"(\.)" : std::string(1, c);
  }
  return HasHost(destination, pattern);
}

// Without ranges no address is known to be the region's.
Bool IsOwnAddress(const Text& destination, const std::vector<std::string>& ranges) {
  if (ranges.empty()) return Truth(false);
  const Text address =
      If(HasHost(destination, "[0-9.]+"), Before(Before(Before(WithoutScheme(destination), "/"), "?"), ":"),
         If(HasHost(destination, R"(\[[0-9a-f:]+\])"), Before(After(destination, "["), "]"), destination));
  return InRange(address, Literal(ranges));
}

Rule RuleOver(std::span<const ProxyField> fields, const std::function<Bool(const Text&)>& stays, Rule rule) {
  const List others =
      Filter(SaidBy(fields), [&](const Item& one) { return one.AsText() != "" && !stays(one.AsText()); });
  rule.subjects = {{{"spec"}}};
  rule.texts = false;
  rule.holds = IsEmpty(others);
  rule.shown = Join(others, ", ");
  rule.offenders = others;
  rule.clauses = kProxyClauses;
  return rule;
}

}  // namespace

void AddProxyRules(const api::SovereignRegion& region, Table& table) {
  if (!region.rules.network) return;
  const auto& network = *region.rules.network;
  const auto hosts = network.hosts.value_or(std::vector<std::string>());
  if (!network.allow_external_name) {
    const auto stays = [&](const Text& destination) {
      return HasHost(destination, kServiceHost) || IsListedHost(destination, hosts) ||
             IsOwnAddress(destination, network.ranges);
    };
    table.push_back(RuleOver(kDestinations, stays,
                             {.id = "RP-521",
                              .gate = Gate::kAddons,
                              .wrong = {"is a destination that is not a Service of the cluster",
                                        "est une destination qui n'est pas un Service du cluster"},
                              .fix = {"use a Service: <name>, or <name>.<namespace>.svc.cluster.local; or ask the "
                                      "region's admins to add the host to spec.network.hosts",
                                      "utilisez un Service : <nom>, ou <nom>.<espace>.svc.cluster.local ; ou demandez "
                                      "aux administrateurs de la région d'ajouter l'hôte à spec.network.hosts"}}));
  }
  if (!network.hosts) return;
  // A path, or a scheme alone, keeps the host that the client asked for.
  const auto stays = [&](const Text& to) {
    return Matches(to, R"(^/([^/\\$].*)?$|^https?:$)") || IsListedHost(to, hosts);
  };
  const auto add = [&](const char* id, Gate gate, std::span<const ProxyField> fields) {
    table.push_back(RuleOver(
        fields, stays,
        {.id = id,
         .gate = gate,
         .wrong = {"redirects clients to a host that the region does not list",
                   "redirige les clients vers un hôte que la région ne liste pas"},
         .fix = OneOf(hosts, "spec.network.hosts",
                      {"use a literal host name, up to the first slash, from this list",
                       "utilisez un nom d'hôte littéral, jusqu'à la première barre oblique, de cette liste"})}));
  };
  add("RP-532", Gate::kRoutes, kRedirectsOfRoutes);
  add("RP-533", Gate::kAddons, kRedirectsOfAddons);
}

}  // namespace rempart::rules
