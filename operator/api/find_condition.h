// Finds one of status.conditions, in a status that may be any JSON. Pure; any thread.
#pragma once

#include <string_view>

#include "src/base/json_members.h"
#include "src/kube/decode.h"

namespace rempart::api {

// Returns null if there is none.
inline const Json& FindCondition(const Json& status, std::string_view type) {
  static const Json kNone;
  for (const Json& one : MemberList(status, "conditions"))
    if (TextView(ValueAt(one, {"type"})) == type) return one;
  return kNone;
}

// The result does not exist if there is none.
inline kube::View FindCondition(kube::View status, std::string_view type) {
  kube::View found;
  status["conditions"].ForEachElement([&](kube::View one) {
    if (!found.exists() && one["type"].Str() == type) found = one;
  });
  return found;
}

}  // namespace rempart::api
