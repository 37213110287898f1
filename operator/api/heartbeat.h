// The Lease by which the key service, the receiver and the evaluator show that they run. Pure; any thread.
//
// A Lease outlives its program, also when a replica is removed on purpose. Tenants can create Leases with this label in
// their own namespaces, so a reader must check meta.key.ns.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/decode.h"
#include "src/kube/object.h"

namespace rempart::api {

inline constexpr kube::Resource kHeartbeats{"coordination.k8s.io", "v1", "leases", "Lease", true};
inline constexpr std::string_view kHeartbeatLabel = "rempart.dev/heartbeat";  // its value is the component

struct Heartbeat {
  kube::Meta meta;
  std::string component;  // keys, receiver or evaluator
  std::string region;     // "" if the program serves all regions
  WallTime renewed{}, expires{};
  std::string problem;  // why it cannot serve, such as an unavailable HSM or a shutdown; "" if it can
  std::string warning;  // what will stop it later, such as a failing archive; "" if nothing is known
  std::optional<WallTime> certificate_expires;  // the first of its TLS certificates to expire
  std::optional<WallTime> certificate_warning;  // from then on, a renewal is overdue
  std::string root_countries{};  // of the providers that have its root keys, such as "FR" or "NL, unknown"

  // False also for a Lease from the future, which would stay fresh after its program died.
  bool IsFresh(WallTime now) const { return now < expires && renewed - now < expires - renewed; }
};

// Texts are printable and bounded, and a heartbeat lasts ten minutes at most. Errors: kInvalid, also if the Lease's
// name does not begin with rempart-COMPONENT: RBAC restricts each program by name, and cannot restrict labels.
Result<Heartbeat> DecodeHeartbeat(kube::View lease);

// Returns the Lease at meta.key as JSON, for server-side apply. `holder` identifies the process.
std::string EncodeHeartbeat(const Heartbeat& heartbeat, std::string_view holder);

}  // namespace rempart::api
