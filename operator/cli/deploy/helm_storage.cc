#include "operator/cli/deploy/helm_storage.h"

#include <re2/re2.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>

#include "src/base/json_members.h"
#include "src/manifest/for_each_object.h"

namespace rempart::cli {
namespace {

Result<std::vector<Json>> ReadHelmManifest(std::string text) {
  std::vector<Json> objects;
  const Status read = manifest::ForEachObject(std::move(text), "the Helm release", [&](manifest::Manifest& one) {
    objects.push_back(std::move(one.object));
    return Status();
  });
  if (!read) return Fail(read.error());
  return objects;
}

}  // namespace

HelmWords HelmStorage::Command(HelmWords words) const {
  words.append_range(flags_);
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
  return output ? ReadHelmManifest(*output) : Fail(output.error());
}

Result<std::vector<Json>> HelmStorage::Render(HelmWords upgrade) const {
  upgrade.insert(upgrade.end(), {"--dry-run=server", "--output=json"});
  const auto output = helm_.query(upgrade);
  if (!output) return Fail(output.error());
  // Helm may first say what it has pulled.
  const std::string_view json = std::string_view(*output).substr(std::min(output->find("{\"name\""), output->size()));
  const auto release = ParseJson(json, {.max_bytes = json.size()});
  return release ? ReadHelmManifest(MemberText(*release, "manifest")) : Fail(release.error());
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
