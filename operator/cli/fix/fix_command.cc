#include "operator/cli/fix/fix_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "operator/cli/cluster/read_objects.h"
#include "operator/cli/common/flag_values.h"
#include "operator/offline/fix/fix_run.h"
#include "operator/offline/fix/policies_file.h"
#include "operator/offline/images/describe_image.h"
#include "src/base/encoding.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/manifest/yaml.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxValues = std::size_t{4} * 1024 * 1024;

Result<Json> ReadValues(const std::vector<std::string>& files) {
  Json all;
  for (const std::string& file : files) {
    const auto content = ReadFile(file, kMaxValues);
    if (!content) return Fail(Error(content.error()));
    auto values = manifest::ParseYaml(ToUtf8(*content), manifest::YamlScalars::kKubernetes, {kMaxValues, 200'000, 50});
    if (!values) return Fail(std::move(values.error()).While(file));
    if (values->is_object()) all.update(*values, true);
  }
  return all;
}

Status ReadLocks(const FixArguments& arguments, ImageResolver& images) {
  for (const std::string& file : arguments.lock_files) {
    auto content = ReadFile(file, kMaxLock);
    // The first run of `--lock F --write-lock F` creates it.
    const bool is_written = std::filesystem::path(file).lexically_normal() ==
                            std::filesystem::path(arguments.new_lock_file).lexically_normal();
    if (!content && content.error().kind == ErrorKind::kNotFound && is_written) continue;
    if (!content) return Fail(std::move(content).error());
    if (auto added = images.AddLock(*std::move(content), file); !added) return added;
  }
  return {};
}

// A file that has all entries already keeps its comments and its format.
Status WriteLock(const std::string& file, const ImageResolver& images, const FixDeps& deps) {
  if (file.empty()) return {};
  ImageResolver before({});
  std::error_code ignored;
  const bool has_text = std::filesystem::is_regular_file(file, ignored) && !std::filesystem::is_empty(file, ignored);
  if (has_text && before.KeepLockFile(file) && before.Lock() == images.Lock()) return {};
  return deps.write(file, images.Lock());
}

Result<std::vector<FixFile>> ReadFixFiles(const std::vector<std::string>& paths, const FixArguments& arguments,
                                          const FixDeps& deps) {
  InputSources sources = deps.check.sources;
  sources.skipped = arguments.lock_files;
  sources.skipped.push_back(arguments.new_lock_file);
  // Its policies would count as the input's own, and be missing when the file is written again.
  sources.skipped.push_back(arguments.policies_file);
  std::vector<FixFile> files;
  for (auto& [name, content, is_built] : ReadInput(paths, sources)) {
    if (!content) return Fail(std::move(content).error());
    if (is_built && arguments.in_place)
      return Fail(Error::Invalid(name +
                                 ": --in-place cannot edit what kustomize builds: use -o kustomize, and add its output "
                                 "to an overlay; or name the files to edit"));
    files.push_back({is_built ? "the output of " + name : name, *std::move(content)});
  }
  return files;
}

PolicyPlace PolicyPlaceOf(const FixArguments& arguments) {
  if (!arguments.policies_file.empty()) return PolicyPlace::kSeparate;
  if (arguments.format != "yaml") return PolicyPlace::kNowhere;
  return arguments.in_place ? PolicyPlace::kInPlace : PolicyPlace::kStream;
}

// Returns what goes to standard output.
Result<std::string> WriteManifests(const FixRun& run, const FixArguments& arguments, const FixDeps& deps) {
  if (arguments.format != "yaml") {
    auto fields = KustomizeFields(run.Edits(), arguments.format == "kustomize");
    if (!fields || run.policies().empty() || !arguments.policies_file.empty()) return fields;
    *fields += "# A patch cannot add objects. Apply these too; --write-policies FILE saves them.\n";
    for (const auto line : std::views::split(run.policies(), '\n'))
      if (!line.empty()) fields->append("# ").append(line.begin(), line.end()).append("\n");
    return fields;
  }
  if (!arguments.in_place) return run.Stream();
  for (std::size_t i = 0; i < run.files().size(); ++i) {
    const std::string text = run.TextOf(i, true);
    if (text == run.files()[i].original) continue;
    if (auto written = deps.write(run.files()[i].name, text); !written) return Fail(std::move(written).error());
  }
  return std::string();
}

// Objects that were passed through are not compliant: most often -n is missing.
void ReportCoverage(const FixRun::Coverage& coverage, const FixArguments& arguments, CommandResult& result) {
  if (coverage.objects > 0 && coverage.outside.empty()) return;
  const bool fails = arguments.strict && (!coverage.any_namespaced || !arguments.ns.empty());
  result.error += fails ? "error: " : "warning: ";
  result.error += coverage.objects == 0 ? "nothing was evaluated: the input has no objects\n"
                                        : Printable(fmt::format("objects in namespace {} were not evaluated: it is in "
                                                                "no region; pass -n NAME, to helm template too",
                                                                fmt::join(coverage.outside, ", ")),
                                                    kMaxFixMessage) +
                                              "\n";
  if (fails) result.exit_code = 2;
}

Result<Json> ReadInstalledObject(kube::Api& api, const kube::Resource& resource, const std::string& ns,
                                 const std::string& name) {
  kube::Api::Call call;
  call.method = "GET";
  call.target = resource.Path(ns, name);
  call.doing = "read " + std::string(resource.plural) + " in " + ns;
  auto reply = api.Do(call, {});
  if (!reply) return Fail(std::move(reply).error());
  return kube::ParseAnswerJson(reply->body, kMaxClusterAnswer);
}

}  // namespace

CLI::App* AddFixCommand(CLI::App& app, FixArguments& arguments) {
  auto* fix = app.add_subcommand("fix", "Rewrite manifests so that their region admits them");
  fix->footer(
      "Changes images, classes, node selectors and security contexts, and adds the NetworkPolicies that a "
      "default-deny\n"
      "needs. Standard error lists the changes, and what needs a manual change.\n"
      "Exit status: 0 written, 1 manual changes needed (with --strict), 2 some input was not evaluated.\n"
      "\n"
      "  helm template web chart -n acme | kubectl rempart fix -n acme --lock images.yaml - > fixed.yaml\n"
      "  kubectl rempart fix --region france.yaml --in-place manifests/\n"
      "Helm 3:\n"
      "  helm install web chart -n acme --post-renderer kubectl-rempart --post-renderer-args fix \\\n"
      "    --post-renderer-args -nacme\n"
      "Helm 4, after helm plugin install /usr/share/rempart/helm-plugin:\n"
      "  helm install web chart -n acme --post-renderer rempart\n"
      "Flux and Kustomize (for an Argo CD Application, -o argocd):\n"
      "  helm template web chart -n acme | kubectl rempart fix -n acme -o kustomize --write-policies policies.yaml");
  const auto one = [&](const char* flag, std::string& value, const char* help) {
    return fix->add_option(flag, value, help)->transform(CleanFlagValue)->take_last();
  };
  const auto many = [&](const char* flag, std::vector<std::string>& values, const char* help) {
    fix->add_option(flag, values, help)->transform(CleanFlagValue)->allow_extra_args(false);
  };
  fix->add_option("PATH", arguments.paths, "Files, directories, kustomize folders, or - for stdin (the default)");
  many("-f,--filename", arguments.files, "Same as PATH; can be repeated");
  one("-o,--output", arguments.format, "yaml (the manifests), kustomize (patches and images) or argocd (patches only)")
      ->capture_default_str()
      ->check(CLI::IsMember({"yaml", "kustomize", "argocd"}));
  one("--region,--region-file", arguments.region_file, "File with the SovereignRegion; default: the cluster's regions")
      ->multi_option_policy(CLI::MultiOptionPolicy::Throw);  // files are not merged
  one("-n,--namespace", arguments.ns, "Namespace of objects that have none");
  one("--kube-version", arguments.kube_version, "With --region: the target Kubernetes version, like 1.36");
  many("--lock", arguments.lock_files, "Lock file with image digests, from `images copy` or kbld; can be repeated");
  one("--write-lock", arguments.new_lock_file, "Add the resolved digests to this lock file");
  one("--write-policies", arguments.policies_file,
      "Write generated NetworkPolicies to this file instead of the output");
  many("--mirror", arguments.mirrors,
       "FROM=TO: where another registry's images are mirrored; default: the region's first registry");
  fix->add_flag("--offline", arguments.offline, "Do not contact any registry");
  many("--values", arguments.values_files, "The chart's values, to suggest which one to edit; can be repeated");
  fix->add_flag("--in-place", arguments.in_place, "Edit the files instead of printing them");
  fix->add_flag("--strict", arguments.strict, "Fail if a manual change is needed, or if nothing was evaluated");
  return fix;
}

CommandResult Fix(const FixArguments& arguments, const FixDeps& deps) {
  std::vector<std::string> paths = arguments.files;
  paths.append_range(arguments.paths);
  if (paths.empty()) paths = {"-"};
  if (arguments.in_place && std::ranges::count(paths, "-") > 0)
    return Unusable("--in-place cannot edit standard input: name files");
  if (arguments.in_place && arguments.format != "yaml")
    return Unusable("--in-place cannot be used with -o " + arguments.format);
  auto mirrors = ParseMirrors(arguments.mirrors);
  if (!mirrors) return Unusable(mirrors.error().message);
  const auto values = ReadValues(arguments.values_files);
  if (!values) return Unusable("--values " + values.error().message);
  ImageResolver images({*std::move(mirrors), arguments.offline ? nullptr : deps.ask, true});
  if (const auto read = ReadLocks(arguments, images); !read) return Unusable("--lock " + read.error().message);
  if (arguments.new_lock_file == "-" || arguments.policies_file == "-")
    return Unusable("--write-lock and --write-policies need a file: standard output has the manifests");
  if (const auto kept = images.KeepLockFile(arguments.new_lock_file); !kept)
    return Unusable("--write-lock " + kept.error().message);
  const auto policies = PoliciesFile::Read(arguments.policies_file);
  if (!policies) return Unusable("--write-policies " + policies.error().message);
  const auto regions =
      Jurisdiction::Of({arguments.region_file, arguments.ns, arguments.kube_version, true},
                       {deps.check.cluster, deps.check.context, deps.check.make_judge, deps.check.now});
  if (!regions) return Unusable(regions.error().message);
  auto files = ReadFixFiles(paths, arguments, deps);
  if (!files) return Unusable(files.error().message);

  FixRun run(*std::move(files), **regions, images, arguments.region_file.empty() ? deps.installed : nullptr);
  run.Run(PolicyPlaceOf(arguments));
  // The lock file first: once manifests are edited in place, only it knows where their images came from.
  if (const auto written = WriteLock(arguments.new_lock_file, images, deps); !written)
    return Unusable(written.error().message);
  if (!arguments.policies_file.empty()) {
    if (const auto written = deps.write(arguments.policies_file, policies->With(run.policies())); !written)
      return Unusable(written.error().message);
  }
  auto output = WriteManifests(run, arguments, deps);
  if (!output) return Unusable(output.error().message);

  CommandResult result{*std::move(output), "", 0};
  std::vector<std::string> problems = run.problems();
  for (const std::string& ns : (*regions)->Unknown())
    problems.push_back("namespace " + ns + " does not exist yet, so its region is unknown: pass --region FILE");
  for (const std::string& problem : problems) {
    result.error += Wrapped("error: ", Printable(problem, kMaxFixMessage), 2, deps.check.page.width);
    result.exit_code = 2;
  }
  result.error += FixSummary(run.outcomes(), *values, deps.check.page);
  if (problems.empty()) ReportCoverage(run.coverage(), arguments, result);
  const auto is_left = [](const FixOutcome& outcome) { return !outcome.left.empty(); };
  if (result.exit_code == 0 && arguments.strict && std::ranges::any_of(run.outcomes(), is_left)) result.exit_code = 1;
  return result;
}

CommandResult RunFixCommand(FixArguments arguments, CommandContext& context) {
  if (arguments.ns.empty()) arguments.ns = context.flags().ns;
  if (arguments.ns.empty()) arguments.ns = context.Environment("HELM_NAMESPACE").value_or("");  // by Helm's plugins
  FixDeps deps{
      .check = MakeCheckDeps(context, arguments.ns),
      .ask = AskRegistries([&](const std::string& host) { return context.OpenManifests(host); }),
      .write = [&](const std::string& path, const std::string& content) { return context.ReplaceFile(path, content); },
      .installed = [&](const kube::Resource& resource, const std::string& ns,
                       const std::string& name) { return ReadInstalledObject(context.cluster(), resource, ns, name); }};
  deps.check.page = context.PageOf(CommandContext::Stream::kError, 0);
  return Fix(arguments, deps);
}

}  // namespace rempart::cli
