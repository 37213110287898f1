// What the operator and the API server write on nodes besides the labels of names.h. Apart from those, because few need
// it.
#pragma once

#include <string_view>

namespace rempart::api {

// Taint of a node whose place is known from its own kubelet alone: value "true", effect PreferNoSchedule, so that it is
// a mark and little else. Set by the API server, see rules::RegistrationMutationOf. A label cannot be that mark:
// NodeRestriction refuses a kubelet that registers with one under its prefix, whoever added it, and lets kubelets
// change all others; taints they cannot change.
inline constexpr std::string_view kUnconfirmedTaint = "rempart.dev/unconfirmed";

// Kubernetes' own, until the cloud's controller has looked at the node.
inline constexpr std::string_view kAwaitsCloudTaint = "node.cloudprovider.kubernetes.io/uninitialized";

// Copies of the two topology labels that a node qualified with. They come and go with the region's label, so they
// outlast the originals by the grace period.
inline constexpr std::string_view kKeptTopologyRegion = "rempart.node-restriction.kubernetes.io/topology-region";
inline constexpr std::string_view kKeptTopologyZone = "rempart.node-restriction.kubernetes.io/topology-zone";

// On a node that the operator keeps from load balancers, by Kubernetes' own label: "true". That label is taken off
// again only where this one is there.
inline constexpr std::string_view kNodeExcludedLabel = "rempart.node-restriction.kubernetes.io/excluded";
inline constexpr std::string_view kExcludeFromBalancers = "node.kubernetes.io/exclude-from-external-load-balancers";

}  // namespace rempart::api
