#include "operator/main/plugin/plugin_tenant_commands.h"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <random>
#include <string>

#include "operator/api/names.h"
#include "operator/cli/check/jurisdiction.h"
#include "operator/cli/common/signing_key.h"
#include "operator/cli/rules/policies_command.h"
#include "operator/cli/rules/rules.h"
#include "operator/cli/verify/collect.h"
#include "operator/main/plugin/cluster_access.h"
#include "operator/main/plugin/helm_runner.h"
#include "operator/main/plugin/progress_line.h"
#include "operator/main/plugin/registry_access.h"
#include "operator/main/plugin/report_facts.h"
#include "operator/main/plugin/terminal.h"
#include "operator/main/registry/registry_stores.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/daemon/environment.h"
#include "src/daemon/version.h"

namespace rempart::plugin {
namespace {

using namespace rempart::cli;

// `own` is the subcommand's -n.
std::string ChooseNamespace(const std::string& own, const GlobalFlags& flags, const Cluster& cluster) {
  for (const std::string& ns : {own, flags.ns, cluster.default_namespace()})
    if (!ns.empty()) return ns;
  return "default";
}

// `file`: of --from; "" for the cluster.
Result<ChartTarget> ReadChartTarget(Cluster& cluster, const std::string& region, const std::string& file) {
  ChartTarget target;
  const auto view = [&]() -> Result<ClusterView> {
    auto all = ViewCluster(cluster);
    if (!all) return all;
    // With a single region, an unknown namespace counts as one of its own.
    std::erase_if(all->regions, [&](const api::SovereignRegion& one) { return one.meta.key.name != region; });
    all->namespaces.emplace();
    target.kube_version = all->version;
    return all;
  };
  auto regions =
      Jurisdiction::Of({file, kReviewNamespace, ""}, {view, rules::PolicyContext::Of(kUsualOperator), JudgeBy});
  if (!regions) return Fail(std::move(regions).error());
  target.evaluate = [regions = std::shared_ptr(*std::move(regions))](const Json& object) {
    const Judge* evaluate = regions->EvaluatorOf(kReviewNamespace);
    return evaluate != nullptr ? (*evaluate)(object) : std::nullopt;
  };
  return target;
}

}  // namespace

int RunTenantKeyCommand(KeyArguments arguments, const GlobalFlags& flags) {
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  arguments.ns = ChooseNamespace(arguments.ns, flags, cluster);
  SystemClock clock;
  return Print(RunKeyCommand(arguments, {cluster.api(), clock}));
}

int RunDestructionCommand(DestructionArguments arguments, const GlobalFlags& flags) {
  using enum DestructionArguments::Action;
  if (arguments.action == kVerifyCertificate) return Print(VerifyCertificateFile(arguments));
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  arguments.ns = ChooseNamespace(arguments.ns, flags, cluster);
  if (arguments.action == kCertificate) return Print(GetCertificate(arguments, cluster.api()));
  SystemClock clock;
  std::random_device entropy;
  SeededRandom random(static_cast<std::uint64_t>(entropy()) << 32 | entropy());
  return Print(DestroyKey(arguments, {.api = cluster.api(),
                                      .random = random,
                                      .now = [&] { return clock.Mono(); },
                                      .pause = [&](Duration time) { clock.SleepFor(time, {}); },
                                      .show = [](const std::string& text) { Print({text}); },
                                      .ask = AskWord}));
}

int RunExportCommand(const ExportArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  SystemClock clock;
  return Print(ExportLedger(arguments, {cluster.api(), clock}));
}

int RunImagesCommand(const ImagesArguments& arguments, const GlobalFlags& flags) {
  SystemClock clock;
  ImagesDeps deps{.describe = DescribeImage, .write = ReplaceFile};
  deps.read_stdin = ReadAllStdin;
  deps.regions = [&]() -> Result<std::vector<api::SovereignRegion>> {
    Cluster cluster;
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return ListRegions(cluster.api());
  };
  deps.open_registry = [&](const api::RegistryAddress& address) {
    return OpenStore(address, {"kubectl-rempart"}, clock);
  };
  ProgressLine progress(STDERR_FILENO, clock);
  deps.progress = [&](const std::string& line, bool final) { progress.Show(line, final); };
  return Print(RunImages(arguments, deps));
}

int RunReleaseCommand(const ReleaseArguments& arguments, const GlobalFlags& flags) {
  Cluster cluster;
  if (arguments.from.empty() && !arguments.offline) {
    if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Complain(connected.error());
  }
  ReleaseDeps deps;
  deps.now = SystemClock().Now();
  deps.passphrase = [] { return AskSecret("Passphrase of the key: "); };
  deps.list = [&] { return ListAsJson(cluster.api(), api::kReleases); };
  deps.airlocks = [&] { return ListAsJson(cluster.api(), api::kAirlocks); };
  SystemClock registry_clock;
  deps.open_registry = [&](const api::RegistryAddress& address) -> Result<std::unique_ptr<oci::Registry>> {
    return OpenStore(address, {"kubectl-rempart", "", std::chrono::seconds(10), 0}, registry_clock);
  };
  deps.objects = [&] { return ListReleaseObjects(cluster.api()); };
  deps.run_helm = RunHelmTemplate;
  deps.region_rules = [&](const std::string& region) { return ReadChartTarget(cluster, region, arguments.from); };
  deps.page = PageOf(STDOUT_FILENO, 0);
  deps.show = [](const std::string& text) {
    Print({isatty(STDOUT_FILENO) != 0 ? "\x1b[H\x1b[J" + text : text + "\n"});
  };
  deps.wait = [] {
    SystemClock clock;
    clock.SleepFor(std::chrono::seconds(1), {});
    return clock.Now();
  };
  deps.get = [&](const std::string& name) { return GetRelease(cluster.api(), name); };
  deps.subject = [&](const std::string& name) { return ReleaseSubjectOf(cluster.api(), name); };
  deps.patch = [&](const std::string& name, const Json& patch) { return PatchRelease(cluster.api(), name, patch); };
  deps.create = [&](const Json& manifest) { return CreateReleaseObject(cluster.api(), manifest); };
  return Print(RunRelease(arguments, deps));
}

int RunSupportCommand(SupportArguments arguments, const GlobalFlags& flags) {
  const kube::LoadOptions options{flags.kubeconfig, flags.context};
  constexpr std::size_t kMaxKubeconfig = 1024 * 1024;
  Cluster cluster;
  if (const auto connected = cluster.Connect(options.kubeconfig, options.context); !connected)
    return Complain(connected.error());
  arguments.ns = ChooseNamespace(arguments.ns, flags, cluster);
  arguments.all_namespaces |= flags.all_namespaces;
  return Print(RunSupport(arguments, {.api = cluster.api(),
                                      .now = [] { return SystemClock().Now(); },
                                      .show = [](const std::string& text) { Print({text}); },
                                      .confirm = Confirm,
                                      .connection = [&] { return kube::LoadUserConfig(options, FromEnvironment); },
                                      .read = [](const std::string& file) { return ReadFile(file, kMaxKubeconfig); },
                                      .write = WriteFile}));
}

int RunAccessReviewCommand(AccessReviewArguments arguments, const GlobalFlags& flags) {
  arguments.all_namespaces |= flags.all_namespaces;
  Cluster cluster;
  if (const auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
    return Complain(connected.error());
  arguments.ns = ChooseNamespace(arguments.ns, flags, cluster);
  return Print(RunAccessReview(arguments, cluster.api(), SystemClock().Now()));
}

int RunAccessLogCommand(AccessLogArguments arguments, const GlobalFlags& flags) {
  if (arguments.ns.empty()) arguments.ns = flags.ns;
  const auto write = [](const std::string& text) { return std::fputs(text.c_str(), stdout) != EOF; };
  return Print(RunAccessLog(arguments, {.read_stdin = ReadStdin, .write = write, .now = SystemClock().Now()}));
}

int RunReportCommand(ReportArguments arguments, const CollectArguments& collect, const GlobalFlags& flags) {
  if (arguments.ns.empty()) arguments.ns = flags.ns;
  std::optional<crypto::PrivateKey> index_key;
  if (!collect.key.empty()) {
    auto key = SigningKey(collect.key, collect.passphrase_file, [] { return AskSecret("Passphrase of the key: "); });
    if (!key) return Complain(key.error());
    index_key = *std::move(key);
  }
  Cluster cluster;
  ReportDeps deps;
  deps.facts = [&]() -> Result<checks::Facts> {
    if (auto connected = cluster.Connect(flags.kubeconfig, flags.context); !connected)
      return Fail(std::move(connected.error()));
    return arguments.ns.empty() ? ReadReportFacts(cluster.api()) : ReadTenantFacts(cluster.api(), arguments.ns);
  };
  deps.rules = RuleTextsIn;
  deps.write = WriteFile;
  deps.tool_version = "kubectl-rempart " + VersionText();
  deps.now = SystemClock().Now();
  deps.check_folder = CheckEvidenceTarget;
  deps.collect = [&](const std::string& folder, std::string_view page) {
    SystemClock clock;
    return CollectEvidence({folder, collect.service, page, deps.tool_version, index_key}, {cluster.api(), clock});
  };
  return Print(Report(arguments, deps));
}

}  // namespace rempart::plugin
