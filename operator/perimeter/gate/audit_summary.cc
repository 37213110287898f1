#include "operator/perimeter/gate/audit_summary.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "src/base/json_members.h"
#include "src/base/text.h"

namespace rempart::perimeter {

std::string AuditScope(const kube::Meta& region, const std::vector<std::string>& governed) {
  return DigestOf(fmt::format("{}\n{}\n{}", region.uid, region.generation, fmt::join(governed, "\n")));
}

void AddAudit(const AuditSummary& audit, Json& status) {
  constexpr std::size_t kMaxLeftOut = 600;  // bytes
  status["audit"] = {{"objects", audit.objects}, {"violations", audit.violations}};
  if (!audit.left_out.empty()) status["audit"]["leftOut"] = CleanText(audit.left_out, kMaxLeftOut);
  if (!audit.judged_at.empty()) status["audit"]["lastJudged"] = audit.judged_at;
  if (!audit.scope.empty()) status["audit"]["scope"] = audit.scope;
  for (const auto& [exception, objects] : audit.waived)
    status["audit"]["waived"].push_back(
        {{"exception", exception}, {"count", objects.count}, {"objects", objects.first}});
  Json& list = status["violations"] = Json::array();
  for (const auto& [rule, count] : audit.by_rule) {
    list.push_back({{"rule", rule}, {"count", count}});
    if (const auto named = audit.objects_of.find(rule); named != audit.objects_of.end())
      list.back()["objects"] = named->second;
  }
}

void MarkOutdatedAudit(const std::string& scope, Json& status) {
  if (!ValueAt(status, {"audit"}).is_object()) return;
  Json& audit = status["audit"];
  audit.erase("outdated");
  if (MemberText(audit, "scope") != scope) audit["outdated"] = true;
}

}  // namespace rempart::perimeter
