// Helm's flags for values, and which of a Helm release's values are the tenant's own. Pure; any thread.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/json.h"

namespace rempart::cli {

using HelmWords = std::vector<std::string>;

bool HasFlag(const HelmWords& words, std::initializer_list<std::string_view> flags);
// Whether the flags give values, or tell Helm to reuse them.
bool GivesValues(const HelmWords& flags);
HelmWords WithoutValues(const HelmWords& flags);
// Adds flags that set these values. Not a values file: the user's --set image.tag=… would override that.
void AddSetFlags(const Json& values, HelmWords& words);

// Returns the paths, like "persistence.size", that `values` sets and `known` does not.
std::vector<std::string> FindOtherValues(const Json& values, const Json& known);
// Returns the paths of `before` that `after` lacks, or where it has the channel's value instead. Not those of `images`.
std::vector<std::string> FindDroppedValues(const Json& before, const Json& after, const Json& of_channel,
                                           const Json& images);
// Whether one of the --set flags names the path, or a map above it.
bool SetsPath(const HelmWords& flags, const std::string& path);
// Whether `values` has each value of `part`.
bool IncludesValues(const Json& values, const Json& part);

}  // namespace rempart::cli
