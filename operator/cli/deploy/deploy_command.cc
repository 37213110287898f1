#include "operator/cli/deploy/deploy_command.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <expected>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "operator/airlock/rollout/version.h"
#include "operator/api/airlock.h"
#include "operator/api/images.h"
#include "operator/cli/common/flags.h"
#include "operator/cli/deploy/tenant_namespace.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/manifest/yaml.h"

namespace rempart::cli {
namespace {

using DeployPhase = api::HelmInstall::Phase;
using Words = std::vector<std::string>;

constexpr Duration kPollInterval = std::chrono::seconds(1), kTimeToAdmit = std::chrono::seconds(30);

bool HasFlag(const Words& words, std::initializer_list<std::string_view> flags) {
  return std::ranges::any_of(words, [&](const std::string& word) {
    return std::ranges::any_of(flags, [&](std::string_view flag) {
      return word == flag || (word.starts_with(flag) && (flag.size() == 2 || word[flag.size()] == '='));
    });
  });
}

bool GivesValues(const Words& flags) {
  return HasFlag(flags, {"-f", "--values", "--set", "--set-string", "--set-file", "--set-json", "--set-literal",
                         "--reuse-values", "--reset-then-reuse-values"});
}

// Whether `values` sets anything that `known` does not.
// NOLINTNEXTLINE(misc-no-recursion): the JSON reader bounds the depth
bool HasOtherValues(const Json& values, const Json& known) {
  if (!values.is_object() || values.empty()) return !values.is_null() && !values.is_object() && known.is_null();
  return std::ranges::any_of(values.items(), [&](const auto& one) {
    return HasOtherValues(one.value(), ValueAt(known, {one.key().c_str()}));
  });
}

// Not a values file: the user's --set image.tag=… would override that.
// NOLINTNEXTLINE(misc-no-recursion): the YAML reader bounds the depth
void AddSetFlags(const Json& values, const std::string& path, Words& words) {
  const auto escaped = [](std::string text, const char* special) {
    re2::RE2::GlobalReplace(&text, special, R"(\\\0)");
    return text;
  };
  if (values.is_string()) words.push_back(fmt::format("--set-string={}={}", path, escaped(values, R"([\\,{])")));
  if (!values.is_object()) return;
  for (const auto& [name, value] : values.items())
    AddSetFlags(value, (path.empty() ? "" : path + ".") + escaped(name, R"([\\,.=\[])"), words);
}

// One run of the command. Everything that it refers to must outlive it.
class Deployer {
 public:
  Deployer(const DeployArguments& arguments, CommandContext& context, const UserHelm& helm, kube::Api& api)
      : arguments_(arguments), context_(context), helm_(helm), ns_(api, context.Namespace(arguments.ns)) {}

  CommandResult Run() {
    if (auto subscribed = arguments_.dry_run ? Status() : ns_.Subscribe(); !subscribed)
      return Unusable(subscribed.error());
    auto due = AwaitTurn();
    if (!due) return due.error();
    const std::string wanted = due->version;
    for (;;) {
      CommandResult installed = Install(*due);
      // Only a failure that the wave knows of can lead to a rollback.
      const bool goes_on = installed.exit_code == 0 || reported_failure_;
      if (!arguments_.follow || arguments_.dry_run || !goes_on) return installed;
      if (airlock::CompareVersions(due->version, wanted) < 0)
        return installed.exit_code != 0 ? installed
                                        : Refused(fmt::format("{} failed, and namespace {} has rolled back to {}",
                                                              wanted, ns_.name(), due->version));
      context_.Show(installed.error);
      const DueRelease last = *due;
      due = Await(fmt::format("following the rollout of {}", last.version), [&](const DueRelease& now) {
        return now.version != last.version || now.attempt != last.attempt || now.state != "RollingOut";
      });
      if (!due) return due.error();
      if (due->version != last.version || due->attempt != last.attempt) continue;
      if (due->state == "RolledOut" && installed.exit_code == 0) return {due->version + " has rolled out\n"};
      return Refused(
          fmt::format("{} failed, and namespace {} does not roll back: see `kubectl rempart release describe {}`",
                      due->version, ns_.name(), due->release));
    }
  }

 private:
  template <class Predicate>
  std::expected<DueRelease, CommandResult> Await(const std::string& doing, Predicate is_done) {
    Clock& clock = context_.clock();
    const MonoTime begun = clock.Mono();
    for (bool first = true;; first = false) {
      auto due = ns_.ReadDue(arguments_.airlock, arguments_.channel);
      if (due && is_done(*due)) return *std::move(due);
      // A wait of hours outlasts a restart of the API server.
      if (!due && (first || due.error().kind != ErrorKind::kTransient)) return std::unexpected(Unusable(due.error()));
      if (arguments_.dry_run) return std::unexpected(Refused("(dry run) it would be " + doing));
      if (arguments_.timeout > Duration::zero() && clock.Mono() - begun >= arguments_.timeout)
        return std::unexpected(Refused("--timeout has passed while " + doing));
      if (first && due->version.empty() && !due->other_channels.empty())
        context_.Show(fmt::format("warning: the namespace has other channels, but not this one: {}\n",
                                  fmt::join(due->other_channels, ", ")));
      if (first) context_.Show(doing + "\n");
      clock.SleepFor(kPollInterval, {});
    }
  }

  std::expected<DueRelease, CommandResult> AwaitTurn() {
    const std::string& wanted = arguments_.version;
    const auto order = [&](const std::string& version) {
      return version.empty() ? std::weak_ordering::less : std::weak_ordering(airlock::CompareVersions(version, wanted));
    };
    const auto is_decided = [&](const DueRelease& now) {
      if (wanted.empty() || order(now.version) == 0) return !now.version.empty();
      // A newer version may still roll back to the wanted one.
      return order(now.version) > 0 ? now.state == "RolledOut" : order(now.failed_version) == 0;
    };
    auto due = Await(fmt::format("waiting until namespace {} gets {} of channel {}", ns_.name(),
                                 wanted.empty() ? "a release" : wanted, arguments_.channel),
                     is_decided);
    if (!due || wanted.empty() || order(due->version) == 0) return due;
    return std::unexpected(
        Refused(fmt::format("{} {}: namespace {} is to run {}. To install that, leave out the version", wanted,
                            order(due->version) > 0 ? "is outdated" : "has failed", ns_.name(), due->version)));
  }

  // Helm must reach the cluster as this command does.
  Words HelmCommand(Words words) const {
    const GlobalFlags& flags = context_.flags();
    words.push_back("--namespace=" + ns_.name());
    for (const auto& [flag, value] : {std::pair{"--kubeconfig=", &flags.kubeconfig},
                                      {"--kube-context=", &flags.context},
                                      {"--kube-as-user=", &flags.as_user}})
      if (!value->empty()) words.push_back(flag + *value);
    for (const std::string& group : flags.as_groups) words.push_back("--kube-as-group=" + group);
    return words;
  }

  // The last revisions of the Helm release, by number: their status. Empty if it is not installed.
  Result<std::map<int, std::string>> ReadHistory(const std::string& name) const {
    const auto output = helm_.query(HelmCommand({"history", name, "--max=3", "--output=json"}));
    std::map<int, std::string> history;
    if (!output && output.error().message.contains("release: not found")) return history;
    const auto list = output ? ParseJson(*output) : Fail(output.error());
    if (!list) return Fail(list.error());
    for (const Json& one : *list) history[MemberInt(one, "revision")] = MemberText(one, "status");
    return history;
  }

  // A second name would install a second copy of the application.
  Result<std::string> ChooseName(const DueRelease& due) {
    if (!arguments_.name.empty()) return arguments_.name;
    const auto workloads = ns_.ListHelmWorkloads();
    if (!workloads) return Fail(workloads.error());
    std::set<std::string> names;
    for (const HelmWorkload& one : *workloads)
      if (one.channel == arguments_.channel) names.insert(one.helm_release);
    if (names.size() > 1)
      return Fail(Error::Invalid(fmt::format("several Helm releases follow the channel: add --name with one of: {}",
                                             Printable(fmt::format("{}", fmt::join(names, ", ")), 1000))));
    return names.empty() ? due.helm_release : *names.begin();
  }

  // `helm upgrade` drops the values that it is not given again, and so could delete a claim.
  Status CheckValuesKept(const std::string& name, const DueRelease& due, const api::HelmInstall* last) const {
    if (GivesValues(arguments_.helm_flags) || HasFlag(arguments_.helm_flags, {"--reset-values"})) return {};
    bool has_own = last != nullptr && last->has_own_values;
    if (last == nullptr) {
      const auto output = helm_.query(HelmCommand({"get", "values", name, "--output=json"}));
      const auto values = output ? ParseJson(*output) : Fail(output.error());
      if (!values) return Fail(values.error());
      has_own =
          HasOtherValues(*values, manifest::ParseYaml(due.values, manifest::YamlScalars::kKubernetes).value_or(Json()));
    }
    if (!has_own) return {};
    return Fail(
        Error::Invalid(fmt::format("the Helm release {0} has values of its own, which this upgrade would drop: give "
                                   "them again with `-- -f FILE`, or "
                                   "drop them with `-- --reset-values`. `helm get values {0} -n {1}` prints them",
                                   name, ns_.name())));
  }

  Result<Words> UpgradeCommand(const std::string& name, const DueRelease& due) const {
    const auto values = helm_.save(due.values);
    const auto images =
        values ? manifest::ParseYaml(due.image_values, manifest::YamlScalars::kText) : Fail(values.error());
    if (!images) return Fail(images.error());
    Words words = HelmCommand({"upgrade", "--install", name, due.chart, "--values=" + *values});
    words.insert(words.end(), arguments_.helm_flags.begin(), arguments_.helm_flags.end());
    AddSetFlags(*images, "", words);
    if (arguments_.dry_run) words.emplace_back("--dry-run=server");
    return words;
  }

  void AwaitAdmission(const DueRelease& due) {
    Clock& clock = context_.clock();
    for (const MonoTime end = clock.Mono() + kTimeToAdmit; ns_.DeniesRelease(due.images) && clock.Mono() < end;)
      clock.SleepFor(kPollInterval, {});
  }

  // Returns how many workloads have an image of the release.
  Result<int> LabelWorkloads(const std::string& name, const DueRelease& due) {
    const auto workloads = ns_.ListHelmWorkloads();
    if (!workloads) return Fail(workloads.error());
    const auto shares = [&](const HelmWorkload& one, std::string_view (*part)(std::string_view)) {
      return std::ranges::find_first_of(one.images, due.images, {}, part, part) != one.images.end();
    };
    int running = 0;
    for (const HelmWorkload& one : *workloads) {
      if (one.helm_release != name || !shares(one, api::ImageRepository)) continue;
      if (shares(one, api::ImageDigest)) ++running;
      if (auto done = one.channel.empty() ? ns_.Label(one, due.airlock, arguments_.channel) : Status(); !done)
        return Fail(std::move(done).error());
    }
    return running;
  }

  CommandResult Install(const DueRelease& due) {
    reported_failure_ = false;
    if (!due.chart.starts_with("oci://") || due.release.empty())
      return Unusable(fmt::format("version {} of channel {} has no chart, or the operator is older than this plugin",
                                  due.version, arguments_.channel));
    const auto name = ChooseName(due);
    if (name && !api::kRegionNameRule.holds(*name)) return Unusable("--name: expected a Helm release name like shop");
    const auto history = name ? ReadHistory(*name) : Fail(name.error());
    if (!history) return Unusable(history.error());
    const auto found = std::ranges::find(due.installs, *name, &api::HelmInstall::name);
    const api::HelmInstall* last = found == due.installs.end() ? nullptr : &*found;
    if (auto kept = history->empty() ? Status() : CheckValuesKept(*name, due, last); !kept)
      return Unusable(kept.error());
    const auto command = UpgradeCommand(*name, due);
    if (!command) return Unusable(command.error());
    context_.Show(fmt::format("installing {} as the Helm release {}/{}\n", due.version, ns_.name(), *name));
    AwaitAdmission(due);
    if (!arguments_.dry_run)
      return Upgrade(*name, due, *command, last, history->empty() ? 0 : history->rbegin()->first);
    const auto exit = helm_.run(*command);
    return !exit                                 ? Unusable(exit.error())
           : *exit == UserHelm::Exit::kSucceeded ? CommandResult()
                                                 : Refused("Helm failed");
  }

  CommandResult Upgrade(const std::string& name, const DueRelease& due, const Words& command,
                        const api::HelmInstall* last, int last_revision) {
    api::HelmInstall report{.name = name,
                            .release = due.release,
                            .attempt = due.attempt,
                            .has_own_values = GivesValues(arguments_.helm_flags)};
    // After that, a failure comes from the user's own change.
    const bool was_deployed = last != nullptr && last->phase == DeployPhase::kDeployed && last->release == due.release;
    if (auto done = was_deployed ? Status() : ns_.Report(name, &report); !done) return Unusable(done.error());
    const auto exit = helm_.run(command);
    const bool succeeded = exit == UserHelm::Exit::kSucceeded;
    // A typo in a flag must not roll back the other tenants. Helm records a revision once it changes the cluster.
    const auto is_new_failure = [&](const auto& one) { return one.first > last_revision && one.second == "failed"; };
    reported_failure_ = exit == UserHelm::Exit::kFailed && !was_deployed &&
                        std::ranges::any_of(ReadHistory(name).value_or(std::map<int, std::string>()), is_new_failure);
    const auto running = succeeded || reported_failure_ ? LabelWorkloads(name, due) : 0;
    report.phase = succeeded ? DeployPhase::kDeployed : DeployPhase::kFailed;
    if (auto done = ns_.Report(name, succeeded || reported_failure_ ? &report : last); !done)
      return Unusable(done.error());
    if (!exit || !running) return Unusable(exit ? running.error() : exit.error());
    if (!succeeded)
      return Refused(reported_failure_
                         ? fmt::format("Helm failed to install {}, and its wave counts that as a failure", due.version)
                         : "Helm did not finish. The wave does not count that as a failure of the release");
    if (*running == 0)
      return Refused(fmt::format(
          "no workload of {} has an image of {}: give the channel's images their `values`, as `kubectl rempart release "
          "channel` proposes them",
          name, due.version));
    context_.Show(fmt::format("{} is installed in namespace {}\n", due.version, ns_.name()));
    return {};
  }

  const DeployArguments& arguments_;
  CommandContext& context_;
  const UserHelm& helm_;
  TenantNamespace ns_;
  bool reported_failure_ = false;  // by the last Install
};

}  // namespace

CLI::App* AddDeployCommand(CLI::App& release, DeployArguments& arguments) {
  auto* deploy = release.add_subcommand("deploy", "Wait for a namespace's turn, and install its release with Helm");
  deploy->footer(
      "  kubectl rempart release deploy web 2.4.1 -n acme\n"
      "  kubectl rempart release deploy web 2.4.1 -n acme --follow -- -f values.yaml --wait\n"
      "\n"
      "Exit code 1 if Helm fails, or if the version fails in its rollout.");
  deploy->add_option("CHANNEL", arguments.channel, "The channel")->required();
  deploy->add_option("VERSION", arguments.version, "The version to wait for; defaults to the namespace's present one");
  deploy->add_option("HELM_FLAGS", arguments.helm_flags, "After --: further flags for `helm upgrade --install`");
  AddNamespaceFlag(*deploy, arguments.ns, "The namespace");
  deploy->add_option("--airlock", arguments.airlock, "The Airlock, if several have this channel");
  deploy->add_option(
      "--name", arguments.name,
      "The Helm release; defaults to the one that follows the channel, or else the channel's releaseName");
  deploy->add_flag("--follow", arguments.follow,
                   "Stay until the rollout ends, and install the earlier version if it rolls back");
  AddDurationFlag(*deploy, "--timeout", arguments.timeout,
                  "The longest wait for the namespace's turn, or for the rollout; default: none");
  AddDryRunFlag(*deploy, arguments.dry_run, "Do not wait; run Helm with --dry-run=server");
  return deploy;
}

CommandResult Deploy(DeployArguments arguments, CommandContext& context, const UserHelm& helm) {
  // Without a version, the first word after -- takes its place.
  if (arguments.version.starts_with('-'))
    arguments.helm_flags.insert(arguments.helm_flags.begin(), std::exchange(arguments.version, ""));
  if (!api::kLabelValueRule.holds(arguments.channel)) return Unusable("CHANNEL: expected a name like web");
  if (!arguments.version.empty() && !api::kVersionRule.holds(arguments.version))
    return Unusable("VERSION: expected a semantic version like 2.4.1");
  if (HasFlag(arguments.helm_flags, {"-n", "--namespace", "--kubeconfig", "--kube-context", "--kube-as-user",
                                     "--kube-as-group", "--kube-apiserver", "--dry-run"}))
    return Unusable(
        "give -n, --kubeconfig, --context, --as and --dry-run before the --, so that Helm and this command agree");
  if (HasFlag(arguments.helm_flags, {"--atomic", "--rollback-on-failure", "--cleanup-on-fail"}))
    return Unusable(
        "Helm's own rollback deletes new claims, and ignores onFailure: Stop. Remove --atomic, --rollback-on-failure "
        "and "
        "--cleanup-on-fail, and use --follow instead");
  const auto api = context.Connect();
  if (!api) return Unusable(api.error());
  return Deployer(arguments, context, helm, **api).Run();
}

}  // namespace rempart::cli
