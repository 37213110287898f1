#include "operator/cli/status/unfinished_rollbacks.h"

#include <fmt/format.h>

#include "operator/api/airlock.h"
#include "operator/api/release_state.h"
#include "src/base/printable.h"
#include "src/kube/list.h"

namespace rempart::cli {
namespace {

std::string PrintableField(kube::View field) { return Printable(field.Str(), 300); }

UnfinishedRollback DescribeRollback(kube::View release) {
  const std::string name = PrintableField(release["metadata"]["name"]);
  std::string ns;  // one whose owner has not installed the earlier version
  release["status"]["waves"].ForEachElement([&](kube::View wave) {
    wave["workloads"].ForEachElement([&](kube::View one) {
      const bool waits =
          one["reason"].Str() == "WaitsForOwner" || (one["state"].Str() == "Failed" && one["runs"].Str() == name);
      if (const std::string workload = PrintableField(one["name"]); waits && ns.empty())
        ns = workload.substr(0, workload.find('/'));
    });
  });
  UnfinishedRollback rollback{PrintableField(release["status"]["region"]),
                              fmt::format("The rollback of {} has not finished.", name),
                              "kubectl rempart release describe " + name};
  if (!ns.empty() && release["spec"]["chart"].exists())
    rollback.what += fmt::format(
        " Namespace {0} waits for Flux, or for somebody to run `kubectl rempart release deploy {1} -n {0}`.", ns,
        PrintableField(release["spec"]["channel"]));
  return rollback;
}

}  // namespace

std::vector<UnfinishedRollback> ListUnfinishedRollbacks(kube::Api& api) {
  std::vector<UnfinishedRollback> rollbacks;
  const auto add = [&](kube::View release) {
    if (api::ParseReleaseState(release["status"]["state"].Str()) == api::ReleaseState::kRollingBack)
      rollbacks.push_back(DescribeRollback(release));
  };
  (void)kube::ForEachListed(api, api::kReleases, {}, add, {});  // the checks say what cannot be read
  return rollbacks;
}

}  // namespace rempart::cli
