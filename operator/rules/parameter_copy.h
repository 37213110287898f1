// A copy of a region's PerimeterParameters that the API server can read as soon as it has started. It needs up to 30
// seconds to find a CRD, and denies the requests of a policy with such parameters meanwhile.
//
// The copy is a ValidatingAdmissionPolicyBinding that binds no policy, with each list as one annotation. The server
// always watches that kind. It stops its watch of ConfigMaps for good when no policy reads one, and then enforces old
// values (k8s.io/apiserver, plugin/policy/generic/policy_source.go). Pure; any thread.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>

#include "operator/api/sovereign_region.h"
#include "operator/rules/expr.h"
#include "src/base/json.h"

namespace rempart::rules {

struct ParameterCopy {
  // It has the name of the PerimeterParameters, so that one write moves a policy from either to the other.
  Json binding;
  std::set<std::string> too_long;  // members of their spec that policies must still read there
};

ParameterCopy CopyOfParameters(const api::SovereignRegion& region, const Json& parameters);

// Returns the expression with its lookups in the copy. None if it reads a list that is too long.
std::optional<Expr> ReadFromCopy(const Expr& expr, const std::set<std::string>& too_long);

}  // namespace rempart::rules
