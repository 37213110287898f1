#include "operator/airlock/evidence/vex.h"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

#include "operator/airlock/evidence/predicates.h"

namespace rempart::evidence {
namespace {

constexpr std::array<std::string_view, 5> kJustifications{
    "component_not_present", "vulnerable_code_not_present", "vulnerable_code_not_in_execute_path",
    "vulnerable_code_cannot_be_controlled_by_adversary", "inline_mitigations_already_exist"};

// OpenVEX 0.0.x has plain strings for components.
std::vector<std::string> IdsOfComponent(kube::View component) {
  std::vector<std::string> ids;
  for (const kube::View id : {component, component["@id"], component["identifiers"]["purl"]})
    if (!id.Str().empty()) ids.push_back(UrlAt(id));
  return ids;
}

void AddSubcomponents(kube::View list, VexProduct& product) {
  if (list.exists() && !list.IsArray()) product.subcomponents.emplace_back();
  list.ForEachElement([&](kube::View one) {
    const auto ids = IdsOfComponent(one);
    product.subcomponents.append_range(ids);
    // A subcomponent without a usable ID must not widen the statement to the whole product.
    if (ids.empty()) product.subcomponents.emplace_back();
  });
}

Result<VexStatement> ParseVexStatement(kube::View one, kube::View document) {
  VexStatement statement;
  const kube::View vulnerability = one["vulnerability"];
  statement.vulnerabilities.push_back(NameAt(vulnerability.IsObject() ? vulnerability["name"] : vulnerability));
  vulnerability["aliases"].ForEachElement(
      [&](kube::View alias) { statement.vulnerabilities.push_back(NameAt(alias)); });
  const bool has_old_subcomponents = one["subcomponents"].Size() > 0;
  one["products"].ForEachElement([&](kube::View component) {
    VexProduct& product = statement.products.emplace_back(IdsOfComponent(component));
    if (const kube::View hash = component["hashes"]["sha-256"]; hash.exists()) product.hash = "sha256:" + NameAt(hash);
    AddSubcomponents(component["subcomponents"], product);
    if (has_old_subcomponents) product.subcomponents.emplace_back();  // of 0.0.x, which are not matched
  });
  if (has_old_subcomponents && statement.products.empty()) statement.products.emplace_back();
  const std::string status = NameAt(one["status"]);
  const bool has_label = std::ranges::count(kJustifications, one["justification"].Str()) > 0;
  const std::string why = NameAt(one[has_label ? "justification" : "impact_statement"]);
  statement.lacks_justification = status == "not_affected" && why.empty();
  statement.dismisses = status == "fixed" || (status == "not_affected" && !why.empty());
  statement.status = why.empty() ? status : status + ": " + why;
  const auto updated = ParseTime(one["last_updated"].Str());
  const auto known = ParseTime((one["timestamp"].exists() ? one : document)["timestamp"].Str());
  if (!known && !updated) return Fail(Error::Invalid("a statement has no timestamp"));
  statement.time = known ? *known : *updated;
  // The timestamp orders statements. An edit must not lift a dismissal above a later statement that revoked it, but it
  // may be what changed the status to affected.
  if (!statement.dismisses && updated) statement.time = std::max(statement.time, *updated);
  return statement;
}

}  // namespace

Status ParseOpenVex(kube::View predicate, Statement& statement, Content& content) {
  statement.format = "OpenVEX";
  if (!predicate["@context"].Str().starts_with("https://openvex.dev/ns") || !predicate["statements"].IsArray())
    return Fail(Error::Invalid("it is not an OpenVEX document"));
  Status parsed;
  predicate["statements"].ForEachElement([&](kube::View one) {
    if (!parsed || content.statements.size() > kMaxEntries) return;
    if (auto read = ParseVexStatement(one, predicate))
      content.statements.push_back(*std::move(read));
    else
      parsed = Fail(std::move(read).error());
  });
  return parsed;
}

void VexIndex::Add(const std::vector<VexStatement>& statements, std::optional<WallTime> before) {
  for (const VexStatement& statement : statements)
    for (const std::string& id : statement.vulnerabilities)
      if (!id.empty() && (!before || statement.time < *before)) by_vulnerability_.emplace(id, &statement);
}

VexMatch VexIndex::Match(const VexStatement& statement, const Finding& finding, const VexSubject& subject) const {
  using enum VexMatch::Level;
  // It may be about the attestation's subject, but neither Trivy nor Grype applies it.
  if (statement.products.empty()) return {kPossible, "it names no product"};
  VexMatch best;
  for (const VexProduct& product : statement.products)
    if (VexMatch one = MatchProduct(product, finding, subject); one.level >= best.level) best = std::move(one);
  if (best.level == kCertain && statement.dismisses && statement.time > latest_)
    return {kPossible, "it is dated in the future"};
  return best;
}

void VexIndex::AddAliases(std::vector<std::string>& ids) const {
  std::set<std::string> aliases;
  for (const std::string& id : ids)
    for (auto [it, end] = by_vulnerability_.equal_range(id); it != end; ++it)
      if (it->second->dismisses) aliases.insert(it->second->vulnerabilities.begin(), it->second->vulnerabilities.end());
  for (const std::string& id : ids) aliases.erase(id);
  ids.append_range(aliases);
}

VexVerdict VexIndex::Find(const Finding& finding, const VexSubject& subject) const {
  using enum VexMatch::Level;
  std::vector<std::string> ids = finding.aliases;
  ids.push_back(finding.id);
  const std::size_t own_ids = ids.size();
  AddAliases(ids);
  // If two statements have the same time, the one that keeps the finding wins.
  const auto rank = [](const VexStatement& one) { return std::tuple(one.time, !one.dismisses); };
  const VexStatement* latest = nullptr;
  std::optional<VexMatch> nearest;  // of the dismissals
  for (std::size_t i = 0; i < ids.size(); ++i) {
    for (auto [it, end] = by_vulnerability_.equal_range(ids[i]); it != end; ++it) {
      const VexStatement& statement = *it->second;
      // An advisory can cover several vulnerabilities, so its name may restore a finding, but never dismisses one.
      if (i >= own_ids && statement.dismisses) continue;
      VexMatch match = Match(statement, finding, subject);
      if (match.level >= (statement.dismisses ? kCertain : kPossible) &&
          (latest == nullptr || rank(statement) > rank(*latest)))
        latest = &statement;
      if (statement.dismisses && (!nearest || match.level > nearest->level)) nearest = std::move(match);
    }
  }
  if (latest != nullptr && latest->dismisses) return {true, latest->status};
  if (latest != nullptr && latest->lacks_justification)
    return {false, "not_affected needs one of OpenVEX's justifications, or an impact_statement"};
  if (!nearest) return {};
  return {false, nearest->level == kCertain && latest != nullptr ? "a later statement says " + latest->status
                                                                 : nearest->why_not};
}

}  // namespace rempart::evidence
