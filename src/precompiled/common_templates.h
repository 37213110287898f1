// Uses the templates that most sources use, so that Clang instantiates them once, in the precompiled header. That saves
// a quarter of its time. Nothing calls these functions. To find more candidates, compile with -ftime-trace.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rempart::precompiled {

// A template is instantiated anew for a constant, a variable and a temporary.
struct Values {
  std::string text;
  const std::string constant;
  std::string_view view;
  const char* pointer;
  std::size_t size;
  std::int64_t number;
  int count;
  bool flag;
  std::vector<std::string> texts;
  std::set<std::string> set;
  std::map<std::string, std::string> map;
  nlohmann::json json;
  const nlohmann::json constant_json;
};

// And for each length of a string literal.
template <std::size_t Length>
inline constexpr char kLiteral[Length + 1] = {};

template <std::size_t... Length>
nlohmann::json BuildJsonFromLiterals(std::index_sequence<Length...> /*lengths*/) {
  return {kLiteral<Length>...};
}

inline void BuildJson(Values& v) {
  v.json = {v.text, v.constant, v.view, v.pointer, v.size, v.number, v.count, v.flag, v.texts, v.set, v.map, v.json};
  v.json = {v.constant_json,         true, 1, nullptr, std::string(), nlohmann::json::array({v.text}),
            nlohmann::json::object()};
  v.json["a"] = v.text;
  v.json[v.text] = v.constant;
  v.json[v.pointer] = v.view;
  v.json.push_back(v.texts);
  v.json.update(v.constant_json);
  v.json.erase("a");
  v.json.erase(v.text);
  for (auto& [key, value] : v.json.items()) value = key;
}

inline void ReadJson(Values& v) {
  const nlohmann::json& json = v.constant_json;
  v.flag = json == v.json || json == "a" || json == v.constant || json != v.pointer || json.contains("a") ||
           json.contains(v.text) || json.find("a") == json.end() || json.find(v.view) == json.end() ||
           v.json.find(v.text) == v.json.end() || std::ranges::find(json, v.json) == json.end() ||
           std::ranges::find(v.json, v.json) == v.json.end() || json.value("a", false) || json.get<bool>();
  v.text = json.dump() + json.value("a", "") + json.value("a", v.text) + json.get<std::string>() +
           json.get_ref<const std::string&>();
  v.number = json.value("a", nlohmann::json()).get<std::int64_t>();
  for (const auto& [key, value] : json.items()) v.json[key] = value;
  for (const nlohmann::json& one : json) v.json.push_back(one);
}

inline void Format(Values& v) {
  v.texts = {fmt::format("{}", v.text),
             fmt::format("{}", v.constant),
             fmt::format("{}", v.view),
             fmt::format("{}", v.pointer),
             fmt::format("{}", v.size),
             fmt::format("{}", v.number),
             fmt::format("{}", v.count),
             fmt::format("{}{}", v.constant, v.constant),
             fmt::format("{}", std::string()),
             fmt::format("{}{}", std::string(), std::string()),
             fmt::format("{}", fmt::join(v.texts, ""))};
}

inline void UseVector(Values& v) {
  v.texts.reserve(v.size);
  v.texts.push_back(v.constant);
  v.texts.emplace_back(std::string());
  v.texts.emplace_back(v.view);
  v.texts.emplace_back(v.pointer);
  v.texts.insert(v.texts.end(), v.set.begin(), v.set.end());
  v.texts.insert(v.texts.end(), v.texts.begin(), v.texts.end());
  v.texts = std::vector<std::string>(v.texts);
  std::ranges::sort(v.texts);
  std::erase(v.texts, v.text);
  v.flag = std::ranges::find(v.texts, v.constant) == v.texts.end() || std::ranges::count(v.texts, v.view) > 0 ||
           std::ranges::find(std::as_const(v.texts), v.view) == v.texts.cend() || v.texts == std::as_const(v.texts);
  std::vector<std::string_view>{v.view}.push_back(v.view);
}

inline void UseSetAndMap(Values& v) {
  v.set.insert(v.constant);
  v.set.insert(std::string());
  v.set.emplace(v.view);
  v.set.insert(v.texts.begin(), v.texts.end());
  v.set.erase(v.text);
  v.set = std::set<std::string>(v.set);
  v.map[v.text] = v.map[std::string()];
  v.map.emplace(v.text, v.text);
  v.map.erase(v.text);
  v.map = std::map<std::string, std::string>(v.map);
  v.flag = v.set.contains(v.text) || v.set == std::as_const(v.set) || v.map.contains(v.text) ||
           v.map.find(v.text) == v.map.end() || v.map == std::as_const(v.map);
  std::map<std::string, std::string, std::less<>> by_view;
  v.flag = by_view[v.text].empty() || by_view.find(v.view) == by_view.end();
}

template <class... T>
void UseOptionals(T... values) {
  (((std::optional<T>() = values) = std::nullopt), ...);
  (static_cast<void>(std::optional<T>(values).value_or(values)), ...);
}

inline void UseOthers(Values& v) {
  UseOptionals(v.text, v.view, v.size, v.number, v.count, v.flag, std::chrono::milliseconds(),
               std::chrono::system_clock::time_point(), std::chrono::steady_clock::time_point());
  v.json = BuildJsonFromLiterals(std::make_index_sequence<24>());
}

}  // namespace rempart::precompiled
