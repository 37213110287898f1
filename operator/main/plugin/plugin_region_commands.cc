#include "operator/main/plugin/plugin_region_commands.h"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <string_view>

#include "operator/api/names.h"
#include "operator/checks/facts/fact_reader.h"
#include "operator/checks/facts/read_encryption.h"
#include "operator/cli/common/completion.h"
#include "operator/cli/nodes/explain.h"
#include "operator/cli/rules/explain_rule.h"
#include "operator/cli/rules/region_file.h"
#include "operator/cli/rules/rules.h"
#include "operator/main/plugin/cluster_access.h"
#include "operator/main/plugin/installed_objects.h"
#include "operator/main/plugin/registry_access.h"
#include "operator/main/plugin/terminal.h"
#include "operator/perimeter/audit/on_demand.h"
#include "operator/rules/cluster_dns.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/daemon/environment.h"
#include "src/daemon/version.h"
#include "src/kube/discovery.h"

namespace rempart::plugin {
namespace {

using namespace rempart::cli;

constexpr unsigned kCompletionSeconds = 3;
constexpr std::size_t kUsualWidth = 100;
constexpr std::chrono::seconds kStatusRefreshInterval{2};

Result<crypto::Secret> AskNewPassphrase() {
  auto first = AskSecret("Passphrase for the new key: ");
  if (!first) return first;
  const auto second = AskSecret("Repeat the passphrase: ");
  if (!second) return Fail(Error(second.error()));
  if (first->view() != second->view()) return Fail(Error::Invalid("the passphrases differ: nothing was written"));
  return first;
}

Result<std::string> ExplainNode(kube::Api& api, const std::string& name, WallTime now) {
  auto node = GetNode(api, name);
  if (!node) return Fail(std::move(node.error()));
  auto regions = ListRegions(api);
  if (!regions) return Fail(std::move(regions.error()));
  auto profiles = ListProfiles(api, *regions);
  if (!profiles) return Fail(std::move(profiles.error()));
  auto attestations = ListAttestations(api, name, *regions);
  if (!attestations) return Fail(std::move(attestations.error()));
  return cli::ExplainNode(*node, {std::move(*regions), std::move(*profiles), std::move(*attestations)}, now);
}

// Uses the region file, else the cluster's regions if it answers quickly, else none: rules can be explained offline.
Result<cli::RulesOfWhom> WhoseRules(const std::string& region_file, const std::string& kubeconfig,
                                    const std::string& context) {
  if (!region_file.empty()) {
    auto read = cli::LoadRegionFile(region_file);
    if (!read) return Fail(std::move(read.error()));
    cli::RulesOfWhom whom{{read->region}, {}};
    whom.places = cli::PlacesOfRegions(whom.regions, read->profiles);
    return whom;
  }
  Cluster cluster;
  const auto connected = cluster.Connect(kubeconfig, context, false);
  if (!connected && !(kubeconfig.empty() && context.empty())) return Fail(Error(connected.error()));
  return connected ? RegionsAtHand(cluster.api()) : cli::RulesOfWhom();
}

// `cluster` and `flags` outlive the result.
CheckDeps MakeCheckDeps(Cluster& cluster, const GlobalFlags& flags) {
  CheckDeps deps;
  deps.read_stdin = ReadAllStdin;
  deps.cluster = [&]() -> Result<cli::ClusterView> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return ViewCluster(cluster);
  };
  deps.context = rules::PolicyContext::Of(kUsualOperator);
  deps.make_judge = cli::JudgeBy;
  deps.rules = cli::RuleTexts;
  deps.version = VersionText();
  return deps;
}

int RunOnRegion(const GlobalFlags& flags, const std::function<CommandResult(const EnforceDeps&)>& command) {
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  SystemClock clock;
  return Print(command({.api = cluster.api(),
                        .now = [&] { return clock.Now(); },
                        .pause = [&](Duration time) { clock.SleepFor(time, {}); },
                        .show = [](const std::string& text) { Print({text}); },
                        .confirm = Confirm,
                        .page = PageOf(STDOUT_FILENO, kUsualWidth),
                        .read_stdin = ReadAllStdin}));
}

int PrintText(const Result<std::string>& text) {
  if (!text) return Complain(text.error());
  std::fputs(text->c_str(), stdout);
  return 0;
}

}  // namespace

int RunInitCommand(const InitArguments& arguments, const GlobalFlags& flags) {
  InitDeps deps{.read = ReadFile, .write = ReplaceFile, .now = SystemClock().Now()};
  deps.exists = [](const std::string& file) { return ::access(file.c_str(), F_OK) == 0; };
  deps.inventory = [&]() -> Result<ClusterInventory> {
    Cluster cluster;
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return ReadInventory(cluster.api());
  };
  return Print(Init(arguments, deps));
}

int RunEnforceCommand(const EnforceArguments& arguments, const GlobalFlags& flags) {
  return RunOnRegion(flags, [&](const EnforceDeps& deps) { return Enforce(arguments, deps); });
}

int RunEmergencyCommand(const EmergencyArguments& arguments, const GlobalFlags& flags) {
  return RunOnRegion(flags, [&](const EnforceDeps& deps) { return RunEmergency(arguments, deps); });
}

int RunIdentityCommand(const IdentityArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  const auto connect = [&]() -> Result<kube::Api*> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return &cluster.api();
  };
  return Print(RunIdentity(arguments, connect));
}

int RunStatusCommand(const StatusArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  StatusDeps deps;
  deps.regions = [&](const std::string& name) -> Result<RegionObjects> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    auto regions = ReadRegionObjects(cluster.api(), name);
    if (!regions) return regions;
    // --watch waits for the operator's audit: one of its own every two seconds would load the API server.
    auto refreshed = audit::RefreshStatuses(cluster.api(), regions->items, !arguments.watch, SystemClock().Now());
    if (!refreshed) return Fail(std::move(refreshed.error()));
    return regions;
  };
  deps.rules = cli::RuleTexts();
  deps.page = PageOf(STDOUT_FILENO, kUsualWidth);
  SystemClock clock;
  deps.now = clock.Now();
  deps.secrets = [&] {
    return checks::ReadSecretsEncryption(cluster.api(), clock, std::chrono::seconds(arguments.secrets_timeout_seconds));
  };
  if (!arguments.watch) {
    deps.facts = [&](const std::string& operator_namespace) {
      checks::Facts facts{.read_at = clock.Now()};
      checks::FactReader reader(cluster.api(), facts);
      reader.ReadFeatures(operator_namespace);
      reader.ReadPerimeter();
      return facts;
    };
    return Print(ShowStatus(arguments, deps));
  }
  const bool clears = isatty(STDOUT_FILENO) != 0 && arguments.format == "table";
  return WatchStatus(arguments, deps,
                     {.now = [&] { return clock.Now(); },
                      .print =
                          [&](const CommandResult& result) {
                            if (clears) std::fputs("\x1b[H\x1b[2J", stdout);
                            (void)Print(result);
                          },
                      .wait = [&] { return std::ferror(stdout) == 0 && clock.SleepFor(kStatusRefreshInterval, {}); }});
}

int RunPoliciesCommand(const PoliciesArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  PoliciesDeps deps;
  deps.regions = [&]() -> Result<std::vector<api::SovereignRegion>> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return ListRegions(cluster.api());
  };
  deps.nodes = [&](const std::vector<api::SovereignRegion>& regions) {
    return ReadQualifiedNodes(cluster.api(), regions);
  };
  deps.profiles = [&](const std::vector<api::SovereignRegion>& regions) {
    return ProfilesAtHand(cluster.api(), regions);
  };
  deps.openshift = [&] { return kube::IsServed(cluster.api(), rules::kSecurityContextConstraints, {}); };
  deps.governed = [&](const std::string& region) -> std::optional<std::vector<std::string>> {
    const auto membership = audit::ReadMembership(cluster.api());
    const auto target = membership ? audit::FindTarget(*membership, region) : Fail(membership.error());
    return target ? std::optional(target->namespaces.governed) : std::nullopt;
  };
  deps.mutates = [&]() -> Result<bool> { return kube::IsServed(cluster.api(), api::kMutatingPolicies, {}); };
  return Print(Policies(arguments, deps));
}

int RunExplainNodeCommand(const std::string& node, const GlobalFlags& flags) {
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  return PrintText(ExplainNode(cluster.api(), node, SystemClock().Now()));
}

int RunExplainRuleCommand(const std::string& rule, bool cel, const std::string& region_file, const GlobalFlags& flags) {
  const auto whom = WhoseRules(region_file, flags.kubeconfig, flags.context);
  if (!whom) return Complain(whom.error());
  return PrintText(ExplainRule(rule, *whom, cel, PageOf(STDOUT_FILENO, kUsualWidth)));
}

int RunRulesCommand(const std::string& format, const std::string& region_file, const GlobalFlags& flags) {
  const auto whom = WhoseRules(region_file, flags.kubeconfig, flags.context);
  if (!whom) return Complain(whom.error());
  return PrintText(format == "json" ? RulesJson(*whom) : ListRules(*whom, PageOf(STDOUT_FILENO, kUsualWidth)));
}

int RunCheckCommand(CheckArguments arguments, const GlobalFlags& flags) {
  Cluster cluster;
  CheckDeps deps = MakeCheckDeps(cluster, flags);
  if (arguments.ns.empty()) arguments.ns = flags.ns;
  deps.page = PageOf(STDOUT_FILENO, 0);
  return Print(Check(arguments, deps));
}

int RunFixCommand(FixArguments arguments, const GlobalFlags& flags) {
  Cluster cluster;
  CheckDeps deps = MakeCheckDeps(cluster, flags);
  if (arguments.ns.empty()) arguments.ns = flags.ns;
  if (arguments.ns.empty()) arguments.ns = FromEnvironment("HELM_NAMESPACE").value_or("");  // by Helm's plugins
  deps.page = PageOf(STDERR_FILENO, 0);
  SystemClock clock;
  return Print(Fix(arguments, {deps, RegistriesOfUser(clock), ReplaceFile, InstalledObjectsOf(cluster)}));
}

int RunKeygenCommand(const KeygenArguments& arguments) {
  KeygenDeps deps;
  deps.new_passphrase = AskNewPassphrase;
  deps.write_to_stdout = [](const crypto::Secret& secret) -> Status {
    std::setvbuf(stdout, nullptr, _IONBF, 0);  // no copy stays in a buffer
    const std::string_view text = secret.view();
    return std::fwrite(text.data(), 1, text.size(), stdout) == text.size()
               ? Status()
               : Fail(Error::Transient("write the private key to standard output"));
  };
  return Print(Keygen(arguments, deps));
}

int RunAttestCommand(const AttestArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  AttestDeps deps;
  deps.now = SystemClock().Now();
  deps.passphrase = [] { return AskSecret("Passphrase of the key: "); };
  deps.subject = [&](const std::string& about, const std::string& name) -> Result<AttestSubject> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return SubjectOf(cluster.api(), about, name);
  };
  deps.apply = [&](const Json& manifest, const std::optional<api::NodeAttestation>& existing) {
    return ApplyAttestation(cluster.api(), manifest, existing);
  };
  return Print(Attest(arguments, deps));
}

int RunCompletion(const CLI::App& app, const std::vector<std::string>& words) {
  // A credential plugin or a distant server must not make the shell hang.
  alarm(kCompletionSeconds);
  const auto of = [](const kube::Resource& resource) {
    return [&resource](const std::string& kubeconfig, const std::string& context) -> std::vector<std::string> {
      Cluster cluster;
      if (!cluster.Connect(kubeconfig, context, false)) return {};
      return NamesOf(cluster.api(), resource);
    };
  };
  CompletionNames names{.regions = of(api::kRegions), .nodes = of(api::kNodes), .rules = {}};
  for (const auto& rule : cli::RuleTexts()) names.rules.push_back(rule.id);
  return Print({Complete(app, words, names), "", 0});
}

}  // namespace rempart::plugin
