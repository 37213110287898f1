// JSON values -> YAML that every reader of Kubernetes' tools takes for the same values; written by yaml-cpp, which
// stays behind this header. What is no character (U+FFFE, a broken sequence) becomes U+FFFD. Pure; any thread.
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "src/base/json.h"

namespace rempart::manifest {

// A text as it may stand: plain where nothing else could be meant, else in double quotes. `flow`: between brackets.
std::string YamlText(std::string_view text, bool flow);

// The same, in double quotes always.
std::string YamlQuoted(std::string_view text);

// On one line: {type: RuntimeDefault}, [ALL], 8080.
std::string YamlFlow(const Json& value);

// In lines, those after the first with `indent` spaces in front; lists of plain values on one line. Without the
// newline at its end, which the caller has to give it.
std::string YamlBlock(const nlohmann::ordered_json& value, std::size_t indent = 0);

}  // namespace rempart::manifest
