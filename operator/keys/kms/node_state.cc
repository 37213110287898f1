#include "operator/keys/kms/node_state.h"

#include <nlohmann/json.hpp>

#include "src/base/json.h"

namespace rempart::keys::kms {
namespace {

bool ReadLabels(const Json& object, const char* name, Labels& labels) {
  const auto list = object.find(name);
  if (list == object.end() || !list->is_array()) return false;
  for (const Json& label : *list) {
    if (!label.is_string() || !ParseLabel(label.get<std::string>())) return false;
    labels.insert(label.get<std::string>());
  }
  return true;
}

std::optional<WallTime> ReadUseTime(const Json& object, const char* name) {
  const auto text = object.find(name);
  if (text == object.end() || !text->is_string()) return std::nullopt;
  const auto time = ParseTime(text->get<std::string>());
  return time ? std::optional(*time) : std::nullopt;
}

LastUse ReadUse(const Json& object) {
  LastUse use{ReadUseTime(object, "lastEncrypt"), ReadUseTime(object, "lastDecrypt"), ReadUseTime(object, "firstSeen")};
  if (const auto node = object.find("createdBy"); node != object.end() && node->is_string())
    use.created_by = node->get<std::string>();
  return use;
}

}  // namespace

std::map<std::string, std::string> UseFields(const LastUse& use) {
  std::map<std::string, std::string> fields;
  if (use.encrypt) fields["lastEncrypt"] = FormatTime(*use.encrypt);
  if (use.decrypt) fields["lastDecrypt"] = FormatTime(*use.decrypt);
  return fields;
}

std::string EncodeNodeState(const NodeState& state) {
  Json uses = Json::object();
  for (const auto& [id, use] : state.uses) {
    std::map<std::string, std::string> fields = UseFields(use);
    if (use.first_seen) fields["firstSeen"] = FormatTime(*use.first_seen);
    if (!use.created_by.empty()) fields["createdBy"] = use.created_by;
    uses[id] = fields;
  }
  return Json{{"version", 1}, {"known", state.known}, {"unrecorded", state.unrecorded}, {"uses", uses}}.dump(2) + "\n";
}

Result<NodeState> DecodeNodeState(std::string_view text) {
  const auto json = ParseJson(text);
  if (!json) return Fail(json.error());
  NodeState state;
  if (!ReadLabels(*json, "known", state.known) || !ReadLabels(*json, "unrecorded", state.unrecorded))
    return Fail(Error::Invalid("known, unrecorded: expected lists of key labels"));
  if (const auto uses = json->find("uses"); uses != json->end() && uses->is_object()) {
    for (const auto& [id, use] : uses->items())
      if (ParseKeyId(id)) state.uses[id] = ReadUse(use);
  }
  return state;
}

}  // namespace rempart::keys::kms
