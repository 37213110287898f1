// Marker policies tell when an API server has loaded a region's admission policies. No field or event says that. A
// marker matches only a labelled dry run of a region, and its answer names the marker's own state. Pure; any thread.
//
// An API server watches policies and bindings, and compiles what it has seen once a second. While it compiles, it reads
// the policies one by one, so it can load a new marker beside an older policy (k8s.io/apiserver,
// plugin/policy/generic/policy_source.go). So a marker is written twice, after all other policies. The first answer
// shows that the server has seen them. The second shows that it has compiled them since.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "operator/rules/policies.h"
#include "src/kube/api.h"

namespace rempart::rules {

enum class Marker : std::uint8_t {
  kValidating,  // the operator's; also reports the version of the ParameterCopy
  kMutating,    // the operator's; a server loads mutating policies separately
  kParameters,  // reports the version of the PerimeterParameters, while a policy reads them. It has no state
  kPlugin,      // exists while `pause` or `resume` waits; it has no parameters, which may be missing then
};

struct MarkerState {
  std::string revision;         // a digest of the stored policies; a label value
  std::int64_t generation = 0;  // the region's; 0 in the first of the two writes
  bool operator==(const MarkerState&) const = default;
};

struct MarkerAnswer {
  MarkerState state;
  std::uint64_t parameters_version = 0;  // the resourceVersion that policies read now
};

// The operator's validating marker answers to this revision too.
inline constexpr char kAnyRevision[] = "any";

std::string MarkerName(std::string_view region, Marker marker);
Policy MarkerPolicyOf(const api::SovereignRegion& region, Marker marker, const MarkerState& state = {});

// Returns the state to write next. `stored`: the marker's present one. `answered`: what the server says of it.
MarkerState NextMarkerState(const MarkerState& target, const MarkerState& stored, const MarkerState& answered);

// Returns the dry run, which needs the permission to patch the region. A marker answers only if the server has its
// binding for this revision. `mutating_revision`: "" leaves that marker out.
kube::Api::Call MarkerProbe(const std::string& region, const std::string& revision,
                            const std::string& mutating_revision = {});
// None if that marker did not answer.
std::optional<MarkerAnswer> ReadMarkerAnswer(std::string_view region, Marker marker, const kube::Reply& reply);
// Reads api::GateObject::marker. Any other text gives an empty state.
MarkerState ParseMarkerState(std::string_view text);

}  // namespace rempart::rules
