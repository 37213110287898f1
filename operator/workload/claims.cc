#include "operator/workload/claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <string_view>
#include <utility>

#include "operator/api/names.h"
#include "operator/workload/recreate.h"
#include "src/base/json_members.h"
#include "src/base/parse_number.h"

namespace rempart::workload {
namespace {

std::string NameOf(const Json& object) { return MemberText(FindNonNull(object, "metadata"), "name"); }

// Returns the ordinal after "data-db-", or -1 for another name.
std::int64_t NumberOf(const std::string& claim, const std::string& prefix) {
  if (!claim.starts_with(prefix)) return -1;
  return ParseNumber<std::int64_t>(std::string_view(claim).substr(prefix.size())).value_or(-1);
}

}  // namespace

std::string StorageOf(const Json& claim) {
  const Json& size = ValueAt(claim, {"spec", "resources", "requests", "storage"});
  return size.is_number() ? size.dump() : TextOrEmpty(size);
}

double ReadQuantity(const std::string& text) {
  constexpr std::array<std::pair<std::string_view, double>, 15> kSuffixes = {{{"", 1},
                                                                              {"Ki", 0x1p10},
                                                                              {"Mi", 0x1p20},
                                                                              {"Gi", 0x1p30},
                                                                              {"Ti", 0x1p40},
                                                                              {"Pi", 0x1p50},
                                                                              {"Ei", 0x1p60},
                                                                              {"m", 1e-3},
                                                                              {"k", 1e3},
                                                                              {"M", 1e6},
                                                                              {"G", 1e9},
                                                                              {"T", 1e12},
                                                                              {"P", 1e15},
                                                                              {"E", 1e18},
                                                                              {"u", 1e-6}}};
  std::string_view suffix = text;
  const auto number = ConsumeNumber<double>(suffix);
  const auto found = std::ranges::find(kSuffixes, suffix, &std::pair<std::string_view, double>::first);
  return !number || found == kSuffixes.end() ? 0 : *number * found->second;
}

std::vector<SmallClaim> SmallerThanDeclared(const api::TenantWorkload& workload, const Json& claims) {
  std::vector<SmallClaim> smaller;
  const auto spec = ParseJson(workload.child_json);
  const Json* templates = spec ? FindNonNull(*spec, "volumeClaimTemplates") : nullptr;
  if (!templates || !templates->is_array() || !claims.is_array()) return smaller;
  for (const Json& one : *templates) {
    const std::string wanted = StorageOf(one);
    std::vector<std::pair<std::int64_t, SmallClaim>> found;
    for (const Json& claim : claims) {
      const auto number = NumberOf(NameOf(claim), fmt::format("{}-{}-", NameOf(one), workload.meta.key.name));
      const std::string has = StorageOf(claim);
      if (number >= 0 && ReadQuantity(has) < ReadQuantity(wanted))
        found.push_back({number, {NameOf(claim), has, wanted}});
    }
    std::ranges::sort(found, {}, &std::pair<std::int64_t, SmallClaim>::first);
    for (auto& [number, claim] : found) smaller.push_back(std::move(claim));
  }
  return smaller;
}

Result<std::vector<SmallClaim>> FindSmaller(kube::Api& api, const api::TenantWorkload& workload,
                                            const std::string& selector, std::stop_token stop) {
  const std::string doing = "list volume claims of " + workload.meta.key.ToString();
  const auto reply =
      api.Do({.method = "GET",
              .target = api::kClaims.Path(workload.meta.key.ns) + "?labelSelector=" + kube::Escape(selector),
              .doing = doing},
             std::move(stop));
  if (!reply) return Fail(Error(reply.error()));
  const auto list = ParseJson(reply->body);
  if (!list) return Fail(Error(list.error()).While(doing));
  const Json* items = FindNonNull(*list, "items");
  return items ? SmallerThanDeclared(workload, *items) : std::vector<SmallClaim>();
}

std::string EnlargeCommand(const std::string& ns, const std::string& names, const std::string& size) {
  return fmt::format(
      R"(kubectl patch persistentvolumeclaim {} -n {} --type=merge -p '{{"spec":{{"resources":{{"requests":{{"storage":"{}"}}}}}}}}')",
      names, ns, size);
}

std::string DescribeSmallClaims(const std::string& ns, const std::vector<SmallClaim>& claims, api::Language language) {
  if (claims.empty()) return {};
  constexpr std::size_t kMaxBytes = 1'000;
  const SmallClaim& first = claims.front();
  std::string names;
  for (const SmallClaim& claim : claims)
    if (claim.wanted == first.wanted && names.size() < kMaxBytes) names += (names.empty() ? "" : " ") + claim.name;
  if (!IsPlainWord(first.wanted)) return {};
  return api::Say(language, "volume claim {} has {} instead of the declared {}: expand it ({})",
                  "le PVC {} a {} au lieu des {} déclarés : agrandissez-le ({})", first.name, first.has, first.wanted,
                  EnlargeCommand(ns, names, first.wanted));
}

}  // namespace rempart::workload
