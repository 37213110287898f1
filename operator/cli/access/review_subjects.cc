#include "operator/cli/access/review_subjects.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "operator/api/support_access.h"
#include "src/base/hex.h"
#include "src/base/parse_number.h"
#include "src/base/printable.h"

namespace rempart::cli {
namespace {

using SubjectSet = std::set<access::RbacSubject>;

void AddGroupSubjects(const std::string& group, SubjectSet& subjects) {
  subjects.insert({"Group", "", group});
  if (group.starts_with("system:serviceaccounts:")) subjects.insert({"Group", "", "system:serviceaccounts"});
  if (group != "system:unauthenticated") subjects.insert({"Group", "", "system:authenticated"});
}

// Returns false unless `account` is NAMESPACE/NAME or NAMESPACE:NAME.
bool AddAccountSubjects(const std::string& account, SubjectSet& subjects) {
  const std::size_t at = account.find_first_of("/:");
  if (at == 0 || at == std::string::npos || at + 1 == account.size() || at != account.find_last_of("/:")) return false;
  const std::string ns = account.substr(0, at), name = account.substr(at + 1);
  subjects.insert({"ServiceAccount", ns, name});
  subjects.insert({"User", "", "system:serviceaccount:" + ns + ":" + name});
  AddGroupSubjects("system:serviceaccounts:" + ns, subjects);
  return true;
}

void AddUserSubjects(const std::string& user, SubjectSet& subjects) {
  constexpr std::string_view kOfAccount = "system:serviceaccount:";
  subjects.insert({"User", "", user});
  if (user.starts_with(kOfAccount)) AddAccountSubjects(user.substr(kOfAccount.size()), subjects);
  AddGroupSubjects(user == "system:anonymous" ? "system:unauthenticated" : "system:authenticated", subjects);
}

// Accepts only names whose tokens RP-710 ends: rempart-support-END-ID.
std::optional<WallTime> EndInAccountName(std::string_view name) {
  if (!name.starts_with(api::kSupportAccountPrefix)) return std::nullopt;
  std::string_view rest = name.substr(api::kSupportAccountPrefix.size());
  const auto seconds = ConsumeNumber<std::uint32_t>(rest);
  if (!seconds || rest.size() != 1 + api::kSupportIdLength || !IsLowerHex(rest.substr(1))) return std::nullopt;
  const WallTime end = WallTime() + std::chrono::seconds(*seconds);
  return api::SupportAccountName(end, std::string(rest.substr(1))) == name ? std::optional(end) : std::nullopt;
}

}  // namespace

Result<std::set<access::RbacSubject>> ExpandSubjects(const std::vector<std::string>& given) {
  SubjectSet subjects;
  for (const std::string& text : given) {
    const std::size_t colon = text.find(':');
    const std::string kind = text.substr(0, colon), name = colon == std::string::npos ? "" : text.substr(colon + 1);
    if (kind == "user" && !name.empty()) {
      AddUserSubjects(name, subjects);
    } else if (kind == "group" && !name.empty()) {
      AddGroupSubjects(name, subjects);
    } else if (kind != "serviceaccount" || !AddAccountSubjects(name, subjects)) {
      return Fail(Error::Invalid("--subject " + Printable(text, 256) +
                                 ": give user:NAME, group:NAME or serviceaccount:NAMESPACE/NAME"));
    }
  }
  return subjects;
}

access::Review KeepSubjects(access::Review review, const std::set<access::RbacSubject>& subjects) {
  access::Review kept{.unread = std::move(review.unread)};
  std::map<std::size_t, std::size_t> positions;  // in kept.roles, by position in review.roles
  for (access::Grant& grant : review.grants) {
    std::erase_if(grant.binding.subjects, [&](const access::RbacSubject& one) { return !subjects.contains(one); });
    if (grant.binding.subjects.empty()) continue;
    if (grant.state == access::RoleState::kFound) {
      const auto [position, is_new] = positions.try_emplace(grant.role, kept.roles.size());
      if (is_new) kept.roles.push_back(std::move(review.roles[grant.role]));
      grant.role = position->second;
    }
    kept.grants.push_back(std::move(grant));
  }
  return kept;
}

std::optional<WallTime> SupportGrantEnd(const access::Review& review, const access::Grant& grant,
                                        const access::RbacSubject& subject) {
  if (subject.kind == "ServiceAccount" && subject.ns == grant.binding.ns) {
    if (const auto end = EndInAccountName(subject.name)) return end;
  }
  if (grant.state != access::RoleState::kFound || grant.binding.ns.empty()) return std::nullopt;
  const auto& allowed = review.roles[grant.role].access;
  if (allowed.size() != 1 || allowed.front().kind != access::AccessKind::kTokens) return std::nullopt;
  std::optional<WallTime> latest;
  for (const std::string& name : allowed.front().names) {
    const auto end = EndInAccountName(name);
    if (!end) return std::nullopt;
    latest = std::max(latest.value_or(*end), *end);
  }
  return latest;
}

}  // namespace rempart::cli
