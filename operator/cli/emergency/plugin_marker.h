// The plugin's own marker policy (rules/markers.h), by which `pause` and `resume` learn that the API server has loaded
// their writes while the operator is down. One command owns it; its calls block.
#pragma once

#include <string>
#include <utility>

#include "operator/perimeter/qualification/qualification.h"
#include "operator/rules/markers.h"
#include "src/kube/api.h"

namespace rempart::cli {

class PluginMarker {
 public:
  PluginMarker(kube::Api& api, perimeter::RegionPtr region) : api_(api), region_(std::move(region)) {}
  ~PluginMarker();  // deletes the marker; one that stays matches nothing, and is deleted with its region
  PluginMarker(const PluginMarker&) = delete;
  PluginMarker& operator=(const PluginMarker&) = delete;

  // Returns a digest of the region's stored policies and bindings.
  Result<std::string> ReadRevision();
  // Takes one step. Returns whether the API server has loaded that revision.
  Result<bool> Confirm(const std::string& revision);

 private:
  kube::Api& api_;
  const perimeter::RegionPtr region_;
  rules::MarkerState written_;
  bool may_exist_ = false;
};

}  // namespace rempart::cli
