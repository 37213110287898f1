#include "operator/cli/release/approved_render.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "operator/airlock/release/approval.h"
#include "src/base/json_members.h"
#include "src/crypto/digest.h"
#include "src/crypto/dsse.h"

namespace rempart::cli {
namespace {

std::string DigestOfValues(const std::string& values) { return "sha256:" + crypto::Sha256Hex(values); }

// Returns the records of the chart reviews that the airlock's approvers signed for this release.
std::vector<Json> SignedReviews(const api::Release& release, const api::Airlock& airlock,
                                const std::vector<api::ReleaseApproval>& approvals) {
  std::vector<crypto::PublicKey> keys;
  std::ranges::transform(airlock.approvers, std::back_inserter(keys), &api::Approver::key);
  std::vector<Json> reviews;
  for (const api::ReleaseApproval& one : approvals) {
    if (one.release != release.meta.key.name || one.envelope.payload_type != airlock::kApprovalPayloadType ||
        crypto::SignersOf(one.envelope, keys).empty())
      continue;
    const Json statement = ParseJson(one.envelope.payload, {.unique_keys = true}).value_or(Json());
    const Json& review = ValueAt(statement, {"predicate", "chartReview"});
    // The last is an unchanged chart, of which earlier plugins recorded no values.
    if (TextView(ValueAt(statement, {"predicate", "uid"})) == release.meta.uid.ToString() && review.is_object() &&
        !review.contains("skipped") &&
        (review.contains("apiVersions") || !release.chart || MemberText(review, "since") != release.chart->digest))
      reviews.push_back(review);
  }
  return reviews;
}

std::optional<RenderSettings> Reproduce(const Json& review, const std::map<std::string, std::string>& by_digest,
                                        const RenderSettings& now) {
  RenderSettings settings{{}, MemberTexts(review, "apiVersions"), MemberText(review, "kubeVersion")};
  if (settings.kube_version.empty()) settings.kube_version = now.kube_version;
  for (const std::string& digest : MemberTexts(review, "values")) {
    const auto it = by_digest.find(digest);
    if (it == by_digest.end()) return std::nullopt;
    settings.values.push_back(it->second);
  }
  return settings;
}

}  // namespace

Json RecordOfSettings(const RenderSettings& settings, const oci::ChartFiles& files) {
  constexpr std::size_t kMaxApiVersions = 200;
  Json record = {{"apiVersions", Json::array()}};
  for (const std::string& values : settings.values) record["values"].push_back(DigestOfValues(values));
  if (!settings.kube_version.empty()) record["kubeVersion"] = settings.kube_version;
  std::string templates;
  for (const auto& [path, content] : files)
    if (("/" + path).contains("/templates/")) templates += content;
  for (const std::string& version : settings.api_versions)
    if (record["apiVersions"].size() < kMaxApiVersions && templates.contains('"' + version + '"'))
      record["apiVersions"].push_back(version);
  return record;
}

ApprovedRender FindApprovedRender(const api::Release& release, const api::Airlock& airlock,
                                  const std::vector<api::ReleaseApproval>& approvals, const RenderSources& sources) {
  ApprovedRender assumed{sources.now};
  if (release.approved) {
    assumed.settings.values.clear();
    if (!release.approved->values.empty()) assumed.settings.values.push_back(release.approved->values);
  } else {
    assumed.settings.values.resize(sources.now.values.size() - sources.files.size());
  }
  const std::vector<std::string>& files = sources.earlier_files.empty() ? sources.files : sources.earlier_files;
  assumed.settings.values.append_range(files);

  const std::vector<Json> reviews = SignedReviews(release, airlock, approvals);
  if (reviews.empty()) {
    if (assumed.settings.values.size() > (release.approved && !release.approved->values.empty() ? 1U : 0U))
      assumed.warning = "no signed review of " + release.meta.key.name + " was found, so its values are assumed";
    return assumed;
  }
  std::map<std::string, std::string> by_digest;
  for (const auto* list : {&sources.now.values, &std::as_const(assumed.settings.values)})
    for (const std::string& values : *list) by_digest.emplace(DigestOfValues(values), values);
  for (const Json& review : reviews)
    if (auto settings = Reproduce(review, by_digest, sources.now)) return {*std::move(settings)};
  assumed.is_complete = false;
  assumed.warning = release.meta.key.name +
                    " was approved with other values, so everything must be accepted again. To compare with them, add "
                    "--previous-values FILE";
  return assumed;
}

}  // namespace rempart::cli
