#include "operator/main/plugin/report_facts.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/names.h"
#include "operator/checks/facts/fact_reader.h"
#include "operator/checks/facts/read_encryption.h"
#include "operator/main/plugin/cluster_access.h"
#include "operator/perimeter/audit/on_demand.h"
#include "src/base/json_members.h"

namespace rempart {

Result<checks::Facts> ReadReportFacts(kube::Api& api) {
  auto regions = ReadRegionObjects(api, "");
  if (!regions) return Fail(std::move(regions).error());
  checks::Facts facts;
  facts.regions = std::move(regions->items);
  if (auto refreshed = audit::RefreshStatuses(api, facts.regions, true, SystemClock().Now()); !refreshed)
    return Fail(std::move(refreshed).error());
  if (regions->more) facts.left_out.emplace_back("there are more regions than were read");
  const auto system = api.Get(api::kNamespaces, {"", "kube-system"}, {});
  if (system) {
    if (const auto view = kube::ParseOnThread(system->body); view) facts.cluster = (*view)["metadata"]["uid"].Str();
  } else {
    facts.left_out.push_back(system.error().message);
  }
  SystemClock clock;
  facts.read_at = clock.Now();
  checks::FactReader reader(api, facts);
  reader.ReadFeatures(
      api::OperatorNamespace(facts.regions.empty() ? Json() : ValueAt(facts.regions.front(), {"status"})));
  reader.ReadPerimeter();
  reader.ReadWorkloads();
  facts.secrets = checks::ReadSecretsEncryption(api, clock, std::chrono::seconds(30));
  return facts;
}

Result<checks::Facts> ReadTenantFacts(kube::Api& api, const std::string& ns) {
  const auto reply = api.Get(api::kNamespaces, {"", ns}, {});
  const auto view = reply ? kube::ParseOnThread(reply->body) : Fail(reply.error());
  const auto tenant = view ? api::DecodeNamespace(*view) : Fail(view.error());
  if (!tenant) return Fail(tenant.error());
  checks::Facts facts{.read_at = SystemClock().Now()};
  checks::FactReader(api, facts).ReadNamespace(*tenant);
  return facts;
}

}  // namespace rempart
