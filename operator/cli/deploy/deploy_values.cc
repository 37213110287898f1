#include "operator/cli/deploy/deploy_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "operator/airlock/rollout/version.h"
#include "src/base/printable.h"
#include "src/manifest/yaml.h"

namespace rempart::cli {
namespace {

constexpr std::string_view kDescriptionPrefix = "Rempart release ";

Json ParseDueValues(const std::string& text, manifest::YamlScalars scalars) {
  return manifest::ParseYaml(text, scalars).value_or(Json());
}

std::string ListPaths(const std::vector<std::string>& paths) {
  return Printable(fmt::format("{}", fmt::join(paths, ", ")), 500);
}

// Plain Helm, an earlier plugin and a failure describe a revision otherwise. Its chart and images tell then.
Result<bool> IsRevisionOf(const HelmStorage& storage, const std::string& name, const HelmRevision& revision,
                          const DueRelease& due) {
  if (revision.description.starts_with(kDescriptionPrefix)) return revision.description == RevisionDescription(due);
  if (!due.chart_version.empty() && !revision.chart.ends_with("-" + due.chart_version)) return false;
  const auto values = storage.Values(name, revision.number);
  if (!values) return Fail(values.error());
  return IncludesValues(*values, ParseDueValues(due.image_values, manifest::YamlScalars::kText));
}

// Returns the revision whose values a rollback restores; 0 if this is no rollback, or Helm has no such revision.
Result<int> FindRevisionToRestore(const HelmStorage& storage, const InstalledRelease& installed,
                                  const DueRelease& due) {
  if (airlock::CompareVersions(due.failed_version, due.version) <= 0) return 0;
  const auto& report = installed.report;
  const bool may_be_done =
      !report || (report->release == due.release && report->phase == api::HelmInstall::Phase::kDeployed);
  for (const HelmRevision& revision : installed.history) {
    const bool is_current = &revision == installed.history.data();
    if (!revision.succeeded() && !is_current) continue;
    const auto is_its = IsRevisionOf(storage, installed.name, revision, due);
    if (!is_its) return Fail(is_its.error());
    if (*is_its && is_current && may_be_done) return 0;  // the tenant changes its values after the rollback
    if (*is_its && revision.succeeded()) return revision.number;
  }
  return 0;
}

}  // namespace

std::string RevisionDescription(const DueRelease& due) { return std::string(kDescriptionPrefix) + due.release; }

Result<int> FindRevisionToRepair(const HelmStorage& storage, const InstalledRelease& installed, const DueRelease& due) {
  const auto deployed = std::ranges::find(installed.history, "deployed", &HelmRevision::status);
  const auto changed_nothing = [](const HelmRevision& one) {
    return one.description.contains("pre-upgrade hooks failed");
  };
  if (deployed == installed.history.end() || std::all_of(installed.history.begin(), deployed, changed_nothing))
    return 0;
  const auto is_due = IsRevisionOf(storage, installed.name, *deployed, due);
  if (!is_due) return Fail(is_due.error());
  return *is_due ? deployed->number : 0;
}

Result<TenantValues> ChooseValues(const HelmStorage& storage, const InstalledRelease& installed, const DueRelease& due,
                                  const HelmWords& flags) {
  TenantValues chosen{.flags = flags, .has_own = GivesValues(flags)};
  if (installed.history.empty() || HasFlag(flags, {"--reset-values"})) return chosen;
  const auto revision = FindRevisionToRestore(storage, installed, due);
  if (!revision) return Fail(revision.error());
  const int current = installed.history.front().number;
  const auto& report = installed.report;
  // Else a value that the channel has dropped would look like the tenant's.
  const bool has_none = report && !report->has_own_values && (report->revision == 0 || report->revision == current);
  if (*revision == 0 && (has_none || HasFlag(flags, {"--reuse-values", "--reset-then-reuse-values"}))) return chosen;
  auto values = storage.Values(installed.name, *revision != 0 ? *revision : current);
  if (!values) return Fail(values.error());
  const Json of_channel = ParseDueValues(due.values, manifest::YamlScalars::kKubernetes);
  if (*revision != 0)
    return TenantValues{WithoutValues(flags), *revision, *values, {}, !IncludesValues(of_channel, *values)};
  std::vector<std::string> own = FindOtherValues(*values, of_channel);
  chosen.before = *std::move(values);
  // A file replaces the last one on purpose. Without one, `helm upgrade` drops whatever no flag repeats.
  if (HasFlag(flags, {"-f", "--values"})) return chosen;
  std::erase_if(own, [&](const std::string& path) { return SetsPath(flags, path); });
  const bool overrides_channel = !chosen.has_own && report && report->has_own_values;
  if (own.empty() && !overrides_channel) return chosen;
  return Fail(Error::Invalid(
      fmt::format("the Helm release {0} has values of its own, which this upgrade would drop{1}: give them again with "
                  "`-- -f FILE`, or drop them with `-- --reset-values`. `helm get values {0}` prints them",
                  installed.name, own.empty() ? "" : " (" + ListPaths(own) + ")")));
}

std::string ListDroppedValues(const TenantValues& values, const Json& after, const DueRelease& due) {
  return ListPaths(FindDroppedValues(values.before, after,
                                     ParseDueValues(due.values, manifest::YamlScalars::kKubernetes),
                                     ParseDueValues(due.image_values, manifest::YamlScalars::kText)));
}

}  // namespace rempart::cli
