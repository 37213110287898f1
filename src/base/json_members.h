// Reads JSON of which nothing is known: what is absent or of another type is "not there". Pure; any thread.
#pragma once

#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>

#include "src/base/json.h"

namespace rempart {

// nullptr where `object` is no object, or has no such member.
inline const Json* FindMember(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found == object.end() ? nullptr : &*found;
}

// JSON's null where the path leads nowhere.
inline const Json& ValueAt(const Json& value, std::initializer_list<const char*> path) {
  static const Json kNothing;
  const Json* at = &value;
  for (const char* name : path)
    if (at = FindMember(*at, name); at == nullptr) return kNothing;
  return *at;
}

inline std::string TextOrEmpty(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

inline std::string MemberText(const Json& object, const char* name) { return TextOrEmpty(ValueAt(object, {name})); }

}  // namespace rempart
