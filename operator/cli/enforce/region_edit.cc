#include "operator/cli/enforce/region_edit.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/api/names.h"
#include "src/base/json_members.h"
#include "src/manifest/for_each_object.h"

namespace rempart::cli {
namespace {

struct EditedObjects {
  Json values = Json::object();
  Json region;
  std::string file;  // that has the region
  int line = 1;
  std::vector<api::HostingProfile> profiles;
};

Status AddEditedFile(std::string content, const std::string& file, const std::string& name, EditedObjects& edited) {
  if (const Json values = ParseChartValues(content); values.is_object()) {
    edited.values.merge_patch(values);
    if (TextView(ValueAt(edited.values, {"region", "name"})) != name) {
      edited.region = nullptr;
    } else if (values.contains("region")) {
      edited.region = RegionOfChartValues(edited.values);
      edited.file = file;
    }
    return {};
  }
  auto profiles = ReadProfiles(content, file);
  if (!profiles) return Fail(profiles.error());
  std::ranges::move(*profiles, std::back_inserter(edited.profiles));
  return manifest::ForEachObject(std::move(content), file, [&](manifest::Manifest& one) {
    if (MemberText(one.object, "kind") == api::kRegions.kind &&
        TextView(ValueAt(one.object, {"metadata", "name"})) == name) {
      edited.region = one.object;
      edited.file = file;
      edited.line = std::max(one.LineOf(""), 1);
    }
    return Status();
  });
}

}  // namespace

Result<RegionFile> ReadRegionEdit(const api::SovereignRegion& live, const std::vector<manifest::ManifestFile>& files,
                                  bool mode_outside_git) {
  const std::string& name = live.meta.key.name;
  EditedObjects edited;
  for (const auto& [file, content] : files)
    if (const Status added = content ? AddEditedFile(*content, file, name, edited) : Fail(content.error()); !added)
      return Fail(added.error());
  if (edited.region.is_null()) {
    // Output of `helm template` has all shipped profiles, which must not hide a misspelled region.
    if (edited.profiles.size() == 1 && edited.profiles.front().meta.key.name == live.profile)
      return RegionFile{live, std::move(edited.profiles)};
    return Fail(Error::Invalid(fmt::format(
        "-f: found neither SovereignRegion {0}, nor its HostingProfile alone, nor Helm values with region.name: {0}",
        name)));
  }
  // Errors then name the line on which the region begins.
  auto read = ReadRegion(std::string(static_cast<std::size_t>(edited.line - 1), '\n') + CompactJson(edited.region),
                         edited.file);
  if (!read) return read;
  read->region.meta = live.meta;
  read->region.status_json = live.status_json;
  if (mode_outside_git && ValueAt(edited.region, {"spec", "enforcement"}).is_null())
    read->region.rules.enforcement = live.rules.enforcement;
  read->profiles = std::move(edited.profiles);
  return read;
}

}  // namespace rempart::cli
