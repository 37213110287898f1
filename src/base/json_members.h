// Accessors for unvalidated JSON. A member of the wrong type counts as absent. Pure; any thread.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/clock.h"
#include "src/base/json.h"

namespace rempart {

// Returns nullptr if `object` is not an object, or lacks the member.
inline const Json* FindMember(const Json& object, std::string_view name) {
  const auto found = object.find(name);
  return found == object.end() ? nullptr : &*found;
}
inline const Json* FindMember(const Json* object, std::string_view name) {
  return object == nullptr ? nullptr : FindMember(*object, name);
}

// Like FindMember, but treats a null member as absent, as Kubernetes does.
inline const Json* FindNonNull(const Json* object, std::string_view name) {
  const Json* member = FindMember(object, name);
  return member == nullptr || member->is_null() ? nullptr : member;
}
inline const Json* FindNonNull(const Json& object, std::string_view name) { return FindNonNull(&object, name); }

// Returns JSON null if the path does not exist.
inline const Json& ValueAt(const Json& value, std::initializer_list<const char*> path) {
  static const Json kNothing;
  const Json* at = &value;
  for (const char* name : path)
    if (at = FindMember(*at, name); at == nullptr) return kNothing;
  return *at;
}

inline std::string TextOrEmpty(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

// Like TextOrEmpty, without a copy.
inline std::string_view TextView(const Json& value) {
  return value.is_string() ? std::string_view(value.get_ref<const std::string&>()) : std::string_view();
}

// Returns nullptr unless `value` is a string.
inline const std::string* TextOrNull(const Json& value) { return value.get_ptr<const Json::string_t*>(); }
inline const std::string* TextOrNull(const Json* value) { return value == nullptr ? nullptr : TextOrNull(*value); }

// Returns "" unless the member is a string.
inline std::string MemberText(const Json* object, std::string_view name) {
  const Json* member = FindMember(object, name);
  return member == nullptr ? std::string() : TextOrEmpty(*member);
}
inline std::string MemberText(const Json& object, std::string_view name) { return MemberText(&object, name); }

// Returns [] unless the value at the path is an array.
inline const Json& ArrayAt(const Json& value, std::initializer_list<const char*> path) {
  static const Json kNone = Json::array();
  const Json& found = ValueAt(value, path);
  return found.is_array() ? found : kNone;
}
inline const Json& MemberList(const Json& object, const char* name) { return ArrayAt(object, {name}); }

// The strings of that list.
inline std::vector<std::string> MemberTexts(const Json& object, const char* name) {
  std::vector<std::string> texts;
  for (const Json& one : MemberList(object, name))
    if (one.is_string()) texts.push_back(one.get<std::string>());
  return texts;
}

// Returns 0 unless the member is an integer.
inline int MemberInt(const Json& object, const char* name) {
  const Json& member = ValueAt(object, {name});
  return member.is_number_integer() ? member.get<int>() : 0;
}

// A count is a whole number that is not negative.
inline std::optional<std::uint64_t> CountOrNothing(const Json& value) {
  if (value.is_number_unsigned() || (value.is_number_integer() && value.get<std::int64_t>() >= 0))
    return value.get<std::uint64_t>();
  return std::nullopt;
}
inline std::optional<std::uint64_t> MemberCount(const Json& object, const char* name) {
  return CountOrNothing(ValueAt(object, {name}));
}

inline std::optional<WallTime> MemberTime(const Json& object, const char* name) {
  const auto time = ParseTime(MemberText(object, name));
  return time ? std::optional(*time) : std::nullopt;
}

// Returns the string at `pointer`, or "". `pointer` must be a valid JSON pointer (RFC 6901).
inline std::string PointerText(const Json& value, const char* pointer) {
  const Json::json_pointer at(pointer);
  return value.contains(at) ? TextOrEmpty(value.at(at)) : std::string();
}

// Returns the member for writing. First replaces `object`, and then the member, with {} if it is not an object.
inline Json& ObjectAt(Json& object, std::string_view name) {
  if (!object.is_object()) object = Json::object();
  Json& member = object[std::string(name)];
  if (!member.is_object()) member = Json::object();
  return member;
}

// Serialises without white space. Replaces invalid UTF-8 instead of throwing.
inline std::string CompactJson(const Json& value) { return value.dump(-1, ' ', false, Json::error_handler_t::replace); }

}  // namespace rempart
