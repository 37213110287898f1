#include "src/kube/apply.h"

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "src/base/json_members.h"
#include "src/kube/api.h"
#include "src/kube/decode.h"

namespace rempart::kube {
namespace {

bool OfSubresource(const Json& entry) { return !MemberText(entry, "subresource").empty(); }

// In FieldsV1, labels are "f:<key>".
bool OfOurs(std::string_view label_field, std::string_view our_labels) {
  return !our_labels.empty() && label_field.starts_with("f:") && label_field.substr(2).starts_with(our_labels);
}

// Moves the fields that are ours to govern out of an entry's fieldsV1; null where there are none.
Json TakeGoverned(Json& fields, std::string_view our_labels) {
  Json taken;
  const auto take = [](Json& from, const std::string& key, Json& into) {
    into[key] = std::move(from[key]);
    from.erase(key);
  };
  if (FindMember(fields, "f:spec")) take(fields, "f:spec", taken);
  if (!FindMember(fields, "f:metadata")) return taken;
  Json& metadata = fields["f:metadata"];
  if (FindMember(metadata, "f:ownerReferences")) take(metadata, "f:ownerReferences", taken["f:metadata"]);
  if (const Json* labels = FindMember(metadata, "f:labels"); labels && labels->is_object()) {
    std::vector<std::string> keys;
    for (const auto& [key, value] : labels->items())
      if (OfOurs(key, our_labels)) keys.push_back(key);
    for (const auto& key : keys) take(metadata["f:labels"], key, taken["f:metadata"]["f:labels"]);
  }
  if (metadata.empty()) fields.erase("f:metadata");
  return taken;
}

// Moves what is left to others out of `taken`; null where there is none. `mine`: what we own at that place, or null.
Json GiveBack(Json& taken, const Json* mine, std::vector<std::string>& path, const LeftToOthers& left) {
  Json given;
  std::vector<std::string> keys;
  for (const auto& [key, value] : taken.items())
    if (key != ".") keys.push_back(key);
  for (const auto& key : keys) {
    path.push_back(key);
    const Json* here = mine ? FindMember(*mine, key.c_str()) : nullptr;
    if (left(path)) {
      given[key] = std::move(taken[key]);
      taken.erase(key);
    } else if (const bool whole = key.starts_with("k:") && !here; !whole && !taken[key].empty()) {
      if (Json below = GiveBack(taken[key], here, path, left); !below.is_null()) given[key] = std::move(below);
      if (taken[key].empty()) taken.erase(key);  // a leaf would mean all that is below
    }
    path.pop_back();
  }
  return given;
}

// FieldsV1 is a trie of maps (KEP-555): the union of two is the union at each level.
void Unite(Json& into, const Json& from) {
  if (!into.is_object()) into = Json::object();
  if (!from.is_object()) return;
  for (const auto& [key, value] : from.items()) Unite(into[key], value);
}

// What was nested too deeply to be read (see MendJson) becomes a leaf, since the server drops all entries of a list in
// which one cannot be read: who owned something below it then owns all of it.
void MakeLeaves(Json& fields) {
  if (!fields.is_object()) fields = Json::object();
  for (Json& below : fields) MakeLeaves(below);
}

// The entries of metadata.managedFields, as the server will take them back.
Result<Json> ReadEntries(View managed_fields) {
  auto entries = ParseAnswerJson(managed_fields.Minified());
  if (!entries) return entries;
  for (Json& entry : *entries)
    if (FindMember(entry, "fieldsV1")) MakeLeaves(entry["fieldsV1"]);
  return entries;
}

bool AnyOthersOwnGoverned(View object, std::string_view our_labels) {
  bool found = false;
  object["metadata"]["managedFields"].ForEachElement([&](View entry) {
    if (found || IsOurApply(entry) || !entry["subresource"].Str().empty()) return;
    const View fields = entry["fieldsV1"], metadata = fields["f:metadata"];
    found = fields["f:spec"].exists() || metadata["f:ownerReferences"].exists();
    metadata["f:labels"].ForEachMember([&](std::string_view key, View) { found = found || OfOurs(key, our_labels); });
  });
  return found;
}

}  // namespace

std::optional<std::uint64_t> ResourceVersionOf(std::string_view object_json) {
  const auto view = ParseOnThread(object_json);
  const auto version = view ? DecodeResourceVersion(*view) : Fail(Error(view.error()));
  return version ? std::optional(*version) : std::nullopt;
}

bool IsOurApply(View entry) {
  return entry["manager"].Str() == kFieldManager && entry["operation"].Str() == "Apply" &&
         entry["subresource"].Str().empty();
}

bool IsOurApply(const Json& entry) {
  return MemberText(entry, "manager") == kFieldManager && MemberText(entry, "operation") == "Apply" &&
         !OfSubresource(entry);
}

bool OthersOwnGoverned(std::string_view object_json, std::string_view our_labels) {
  const auto object = ParseOnThread(object_json);
  return !object || AnyOthersOwnGoverned(*object, our_labels);
}

Result<Json> TakeOwnershipPatch(std::string_view object_json, std::string_view our_labels, const LeftToOthers& left) {
  const auto object = ParseOnThread(object_json);
  if (!object) return Fail(Error(object.error()));
  if (!AnyOthersOwnGoverned(*object, our_labels)) return nullptr;  // most often, and found without building anything
  const View metadata = (*object)["metadata"];
  const auto entries = ReadEntries(metadata["managedFields"]);
  if (!entries) return Fail(Error(entries.error()));
  Json taken = Json::object(), kept = Json::array();
  const Json* ours = nullptr;
  for (const auto& entry : *entries)
    if (IsOurApply(entry)) ours = &entry;
  for (const auto& entry : *entries) {
    if (&entry == ours) continue;
    Json rest = entry;
    Json governed =
        OfSubresource(entry) || !FindMember(entry, "fieldsV1") ? Json() : TakeGoverned(rest["fieldsV1"], our_labels);
    if (left && ours && !governed.is_null()) {
      std::vector<std::string> path;
      Unite(rest["fieldsV1"], GiveBack(governed, FindMember(*ours, "fieldsV1"), path, left));
      if (governed.empty()) governed = nullptr;
    }
    Unite(taken, governed);
    if (governed.is_null() || !rest["fieldsV1"].empty()) kept.push_back(std::move(rest));
  }
  if (!ours) return nullptr;  // nothing of ours in it yet: an apply comes first
  if (taken.empty()) return nullptr;
  Json mine = *ours;
  Unite(mine["fieldsV1"], taken);
  kept.push_back(std::move(mine));
  return Json::array(
      {{{"op", "test"}, {"path", "/metadata/resourceVersion"}, {"value", metadata["resourceVersion"].Str()}},
       {{"op", "replace"}, {"path", "/metadata/managedFields"}, {"value", std::move(kept)}}});
}

}  // namespace rempart::kube
