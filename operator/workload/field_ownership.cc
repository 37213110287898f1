#include "operator/workload/field_ownership.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "operator/api/names.h"
#include "src/base/json_members.h"
#include "src/base/text.h"
#include "src/kube/api.h"

namespace rempart::workload {
namespace {

using Path = std::span<const std::string>;

// `path` is relative to the pod template.
bool IsLeftInTemplate(Path path) {
  constexpr std::array<std::string_view, 2> kContainers = {"f:containers", "f:initContainers"};
  constexpr std::array<std::string_view, 6> kOfContainers = {"f:env",           "f:envFrom",        "f:resources",
                                                             "f:livenessProbe", "f:readinessProbe", "f:startupProbe"};
  if (!path.empty() && path[0] == "f:metadata") return true;
  if (path.size() < 2 || path[0] != "f:spec") return false;
  if (path.size() == 2) return path[1] == "f:terminationGracePeriodSeconds";
  return path.size() == 4 && std::ranges::contains(kContainers, path[1]) &&
         std::ranges::contains(kOfContainers, path[3]);
}

// One element of a field path: a member, or a list item by name or index.
struct Step {
  std::string name;
  bool item = false;
};

std::string NameOfItem(const Json& item) {
  if (FindNonNull(item, "whenUnsatisfiable"))
    return MemberText(&item, "topologyKey") + " " + MemberText(&item, "whenUnsatisfiable");
  for (const char* key : {"name", "uid", "topologyKey"})
    if (std::string name = MemberText(&item, key); !name.empty()) return name;
  return {};
}

// Returns the object without its identity and status.
Json Declarable(const Json& object) {
  Json whole = Json::object();
  if (const Json* spec = FindNonNull(object, "spec")) whole["spec"] = *spec;
  for (const char* part : {"labels", "annotations", "ownerReferences"})
    if (const Json* members = FindNonNull(FindNonNull(object, "metadata"), part)) whole["metadata"][part] = *members;
  return whole;
}

// Collects the paths of the fields that differ between two objects.
class Comparison {
 public:
  std::vector<std::vector<Step>> Run(const Json& before, const Json& after) {
    CompareValues(before, after);
    return std::move(found_);
  }

 private:
  static constexpr std::size_t kMost = 6;
  // Matches list items by name if all have one, as the API server does.
  void CompareValues(const Json& before, const Json& after) {
    if (before == after || found_.size() >= kMost) return;
    if (before.is_object() && after.is_object()) return Members(before, after);
    if (before.is_array() && after.is_array() && Named(before) && Named(after)) return Items(before, after);
    found_.push_back(path_);
  }
  void Within(Step step, const Json& before, const Json& after) {
    path_.push_back(std::move(step));
    CompareValues(before, after);
    path_.pop_back();
  }
  static bool Named(const Json& list) {
    return std::ranges::all_of(list, [](const Json& item) { return !NameOfItem(item).empty(); });
  }
  void Members(const Json& before, const Json& after) {
    std::set<std::string> names;
    for (const auto* object : {&before, &after})
      for (const auto& [name, value] : object->items()) names.insert(name);
    for (const auto& name : names) Within({name}, before.value(name, Json()), after.value(name, Json()));
  }
  void Items(const Json& before, const Json& after) {
    std::set<std::string> names;
    for (const auto* list : {&before, &after})
      for (const auto& item : *list) names.insert(NameOfItem(item));
    const auto find = [](const Json& list, const std::string& name) {
      const auto found = std::ranges::find_if(list, [&](const Json& item) { return NameOfItem(item) == name; });
      return found == list.end() ? Json() : *found;
    };
    for (const auto& name : names) Within({name, true}, find(before, name), find(after, name));
  }

  std::vector<Step> path_;
  std::vector<std::vector<Step>> found_;
};

std::string TextOf(const std::vector<Step>& path) {
  std::string text;
  for (const auto& [name, item] : path) {
    const bool in_brackets = item || name.find_first_of("./") != std::string::npos;
    if (in_brackets) {
      text += fmt::format("[{}]", name);
    } else {
      text.append(text.empty() ? "" : ".").append(name);
    }
  }
  return text;
}

// Whether a managedFields entry owns this field, a field below it, or an atomic field above it.
bool Owns(const Json* fields, std::span<const Step> path) {
  for (const auto& [name, item] : path) {
    if (!fields || !fields->is_object()) return false;
    if (fields->empty()) return true;
    const Json* next = nullptr;
    if (!item) {
      next = FindNonNull(fields, "f:" + name);
    } else {
      for (const auto& [key, value] : fields->items()) {
        const auto keys = key.starts_with("k:") ? ParseJson(key.substr(2)) : Result<Json>(Json());
        if (keys && NameOfItem(*keys) == name) next = &value;
      }
    }
    fields = next;
  }
  return fields != nullptr;
}

// Returns the manager that last set the field, or "" if none owns it, as for a removed field.
std::string SetBy(const Json& object, const std::vector<Step>& path) {
  const Json* entries = FindNonNull(FindNonNull(object, "metadata"), "managedFields");
  if (!entries || !entries->is_array()) return {};
  std::string manager, time;
  for (const auto& entry : *entries) {
    if (kube::IsOurApply(entry) || !Owns(FindNonNull(entry, "fieldsV1"), path) || MemberText(&entry, "time") < time)
      continue;
    manager = MemberText(&entry, "manager");
    time = MemberText(&entry, "time");
  }
  return CleanText(manager, 80);
}

}  // namespace

bool IsLeftToOthers(api::ChildKind kind, Path path) {
  if (path.size() < 2 || path[0] != "f:spec") return false;
  Path inner = path.subspan(1);
  if (kind == api::ChildKind::kCronJob && inner[0] == "f:jobTemplate") {
    if (inner.size() < 2) return false;
    if (inner[1] != "f:spec") return true;
    if (inner.size() < 3) return false;
    inner = inner.subspan(2);
  }
  if (inner[0] != "f:template") return true;
  return IsLeftInTemplate(inner.subspan(1));
}

bool StaysAtAdoption(Path path) {
  constexpr std::array<std::string_view, 8> kStay = {
      "f:selector",       "f:replicas",    "f:serviceName",    "f:volumeClaimTemplates", "f:podManagementPolicy",
      "f:completionMode", "f:completions", "f:manualSelector",
  };
  return path.size() == 2 && path[0] == "f:spec" && std::ranges::contains(kStay, path[1]);
}

std::string DescribeRevertedFields(const Json& before, const Json& after, api::Language language) {
  std::string text;
  for (const auto& path : Comparison().Run(Declarable(before), Declarable(after))) {
    const std::string who = SetBy(before, path);
    text += (text.empty() ? "" : ", ") + CleanText(TextOf(path), 200);
    if (!who.empty()) text += api::Say(language, " (set by {})", " (défini par {})", who);
  }
  return text;
}

kube::LeftToOthers LeftAfterRestore(api::ChildKind kind, std::string_view applied) {
  Json ours;
  const Json object = ParseJson(applied).value_or(Json());
  if (const Json* entries = FindNonNull(FindNonNull(object, "metadata"), "managedFields"))
    for (const Json& entry : *entries)
      if (kube::IsOurApply(entry)) ours = entry.value("fieldsV1", Json());
  return [kind, ours = std::make_shared<const Json>(std::move(ours))](Path path) {
    const Json* declared = ours.get();
    bool left = false;
    for (std::size_t depth = 1; depth <= path.size(); ++depth) {
      declared = FindNonNull(declared, path[depth - 1]);
      left = left || IsLeftToOthers(kind, path.first(depth));
    }
    return StaysAtAdoption(path) || (left && !declared);
  };
}

}  // namespace rempart::workload
