// When Flux would uninstall a Helm release that has claims. No annotation in the cluster protects them from that, so
// the namespace does not get such a release. Plain value; any thread.
#pragma once

#include <set>
#include <string>

namespace rempart::airlock {

struct UninstallRisk {
  std::string helm_release{};  // the HelmRelease, as "namespace/name"
  bool on_failure = false;     // of any upgrade
  // Flux uninstalls before it installs a chart with none of these names. Empty if it upgrades in place.
  std::set<std::string> chart_names{};

  bool exists() const { return on_failure || !chart_names.empty(); }
  // These two return what to change in the HelmRelease, or "" if the claims are safe. `chart_name` is "" for a
  // release without a chart.
  std::string OfUpdate(const std::string& chart_name) const;
  std::string OfRename(const std::string& chart_name) const;
};

}  // namespace rempart::airlock
