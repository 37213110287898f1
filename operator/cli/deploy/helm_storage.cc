#include "operator/cli/deploy/helm_storage.h"

#include <re2/re2.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "operator/api/helm.h"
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

Result<std::vector<Json>> HelmStorage::Objects(const std::string& name, int revision) const {
  const auto output = helm_.query(Command({"get", "manifest", name, "--revision=" + std::to_string(revision)}));
  if (!output) return Fail(output.error());
  std::vector<Json> objects;
  const Status read = manifest::ForEachObject(*output, "the Helm release", [&](manifest::Manifest& one) {
    objects.push_back(std::move(one.object));
    return Status();
  });
  if (!read) return Fail(read.error());
  return objects;
}

Result<std::set<std::string>> HelmStorage::Claims(const std::string& name) const {
  const auto objects = Objects(name, 0);
  if (!objects) return Fail(objects.error());
  std::set<std::string> claims;
  for (const Json& object : *objects)
    if (MemberText(object, "kind") == "PersistentVolumeClaim")
      claims.insert(TextOrEmpty(ValueAt(object, {"metadata", "name"})));
  return claims;
}

Result<std::set<std::string>> HelmStorage::DeletedSecretsInUse(const std::string& name, int revision) const {
  const auto before = Objects(name, revision - 1);
  if (!before) return Fail(before.error());
  std::set<std::string> dropped, used;
  for (const Json& object : *before)
    if (MemberText(object, "kind") == "Secret" &&
        ValueAt(object, {"metadata", "annotations", api::kHelmKeepAnnotation}) != "keep")
      dropped.insert(TextOrEmpty(ValueAt(object, {"metadata", "name"})));
  const auto after = dropped.empty() ? std::vector<Json>() : Objects(name, revision);
  if (!after) return Fail(after.error());
  for (const Json& object : *after) {
    if (MemberText(object, "kind") == "Secret") dropped.erase(TextOrEmpty(ValueAt(object, {"metadata", "name"})));
    const Json fields = object.flatten();
    for (const auto& [path, value] : fields.items())
      if (path.ends_with("/secretName") || path.ends_with("/secretKeyRef/name") || path.ends_with("/secretRef/name"))
        used.insert(TextOrEmpty(value));
  }
  std::erase_if(dropped, [&](const std::string& secret) { return !used.contains(secret); });
  return dropped;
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
