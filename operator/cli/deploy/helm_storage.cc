#include "operator/cli/deploy/helm_storage.h"

#include <re2/re2.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "src/base/json_members.h"
#include "src/manifest/for_each_object.h"

namespace rempart::cli {

HelmWords HelmStorage::Command(HelmWords words) const {
  words.insert(words.end(), flags_.begin(), flags_.end());
  return words;
}

Result<Json> HelmStorage::QueryJson(HelmWords words) const {
  words.emplace_back("--output=json");
  const auto output = helm_.query(Command(std::move(words)));
  return output ? ParseJson(*output) : Fail(output.error());
}

Result<std::vector<HelmRevision>> HelmStorage::History(const std::string& name) const {
  const auto list = QueryJson({"history", name});
  std::vector<HelmRevision> history;
  if (!list && list.error().message.contains("release: not found")) return history;
  if (!list) return Fail(list.error());
  for (const Json& one : *list)
    history.push_back({MemberInt(one, "revision"), MemberText(one, "status"), MemberText(one, "chart"),
                       MemberText(one, "description")});
  std::ranges::sort(history, std::greater<>(), &HelmRevision::number);
  return history;
}

Result<Json> HelmStorage::Values(const std::string& name, int revision) const {
  return QueryJson({"get", "values", name, "--revision=" + std::to_string(revision)});
}

Result<std::set<std::string>> HelmStorage::Claims(const std::string& name) const {
  const auto output = helm_.query(Command({"get", "manifest", name}));
  if (!output) return Fail(output.error());
  std::set<std::string> claims;
  const Status read = manifest::ForEachObject(*output, "the Helm release", [&](manifest::Manifest& one) {
    if (MemberText(one.object, "kind") == "PersistentVolumeClaim")
      claims.insert(TextOrEmpty(ValueAt(one.object, {"metadata", "name"})));
    return Status();
  });
  if (!read) return Fail(read.error());
  return claims;
}

Result<std::set<std::string>> HelmStorage::ReleasesOfChart(const std::string& chart) const {
  const auto list = QueryJson({"list", "--deployed", "--failed", "--pending"});
  if (!list) return Fail(list.error());
  const re2::RE2 of_chart(re2::RE2::QuoteMeta(chart) + R"(-v?\d+(\.\d.*)?)");
  std::set<std::string> names;
  for (const Json& one : *list)
    if (re2::RE2::FullMatch(MemberText(one, "chart"), of_chart)) names.insert(MemberText(one, "name"));
  return names;
}

}  // namespace rempart::cli
