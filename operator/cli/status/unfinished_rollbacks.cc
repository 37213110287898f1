#include "operator/cli/status/unfinished_rollbacks.h"

#include <fmt/format.h>

#include "operator/api/airlock.h"
#include "operator/api/release_state.h"
#include "src/base/printable.h"
#include "src/kube/list.h"

namespace rempart::cli {
std::vector<UnfinishedRollback> ListUnfinishedRollbacks(kube::Api& api) {
  constexpr std::size_t kMaxText = 2000;
  std::vector<UnfinishedRollback> rollbacks;
  const auto add = [&](kube::View release) {
    const kube::View status = release["status"];
    if (api::ParseReleaseState(status["state"].Str()) != api::ReleaseState::kRollingBack) return;
    const std::string name = Printable(release["metadata"]["name"].Str(), kMaxText);
    rollbacks.push_back(
        {std::string(status["region"].Str()),
         fmt::format("The rollback of {} has not finished: {}.", name, Printable(status["message"].Str(), kMaxText)),
         "kubectl rempart release describe " + name});
  };
  (void)kube::ForEachListed(api, api::kReleases, {}, add, {});  // the checks say what cannot be read
  return rollbacks;
}

}  // namespace rempart::cli
