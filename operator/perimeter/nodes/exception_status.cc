#include "operator/perimeter/nodes/exception_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "src/base/json_members.h"

namespace rempart::perimeter {

WaivedObjects WaivedBy(const api::RuleException& exception, const Json& status) {
  WaivedObjects waived;
  for (const Json& entry : ValueAt(status, {"audit", "waived"})) {
    if (MemberText(entry, "exception") != exception.name) continue;
    waived.count = MemberCount(entry, "count").value_or(0);
    for (const Json& object : ValueAt(entry, {"objects"})) waived.first.push_back(TextOrEmpty(object));
  }
  return waived;
}

api::Condition ExceptionsEndingCondition(const api::SovereignRegion& region, const Json& status, WallTime now) {
  const api::Language language = region.rules.language;
  auto active = api::ActiveExceptions(region.exceptions, now);
  std::ranges::stable_sort(active, {}, &api::RuleException::until);
  std::vector<std::string> warnings;
  for (const api::RuleException& one : active) {
    const WaivedObjects waived = WaivedBy(one, status);
    if (waived.count == 0 || one.until - now > api::kExceptionWarning) continue;
    const std::string more =
        waived.count > waived.first.size() ? fmt::format(", +{}", waived.count - waived.first.size()) : "";
    warnings.push_back(api::Say(language, "exception {} ends at {}; {} then denies creating these again: {}{}",
                                "l'exception {} prend fin le {} ; {} refusera alors de recréer : {}{}", one.name,
                                FormatTime(one.until), one.rule, fmt::join(waived.first, ", "), more));
  }
  if (warnings.empty())
    return {kExceptionsEndingCondition, "False", "NoneEnding",
            api::Say(language, "no exception that an existing object needs ends within 3 days",
                     "aucune exception dont dépend un objet existant ne prend fin sous 3 jours")};
  return {kExceptionsEndingCondition, "True", "ExceptionEnding", fmt::format("{}", fmt::join(warnings, ". "))};
}

std::optional<WallTime> NextExceptionChange(const api::SovereignRegion& region, WallTime now) {
  std::optional<WallTime> next;
  for (const api::RuleException& one : region.exceptions)
    for (const WallTime time : {one.until - api::kExceptionWarning, one.until})
      if (time > now) next = std::min(next.value_or(time), time);
  return next;
}

}  // namespace rempart::perimeter
