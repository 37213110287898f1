// How a person has a child made anew where a change cannot be made in place, and keeps the data. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "operator/api/language.h"
#include "operator/api/tenant_workload.h"
#include "src/base/json.h"

namespace rempart::workload {

// What has to be done for a StatefulSet besides deleting it. By default the worst is assumed.
struct Remake {
  // Its volume claims are deleted with it (persistentVolumeClaimRetentionPolicy.whenDeleted: Delete), since it owns
  // them. `--cascade=orphan` alone takes the ownership off once, and its controller, as long as it has not seen the
  // deletion, may put it back: then they go after all. So the policy is changed first.
  bool claims_go = true;
  // Pods that exist are taken over as they are, without what was changed: another service or volume.
  bool pods_too = true;
  bool selector = false;  // another one is asked for
  // Claim templates that ask for another size than before: size by name. A claim that exists keeps its own.
  std::map<std::string, std::string> sizes{};
  std::optional<std::int32_t> replicas{};  // that it has now, whoever scaled it
  bool rolls = true;                       // a restart replaces all its pods
  std::string kept_selector{};             // of any kind: api::Child::selector
};
// `present`: as the server has it; `wanted`: as it is applied.
Remake CompareStatefulSets(const Json& present, const Json& wanted);

// Whether it can stand in a command that somebody copies into a shell: a quantity, a name.
bool IsPlainWord(std::string_view text);

// Sentences with the commands, each in parentheses, in the order in which they are to be run.
std::string HowToRemake(const api::TenantWorkload& workload, const Remake& remake, api::Language language);

}  // namespace rempart::workload
