// A chart's default values with those of its subcharts, and the images that they name. It renders nothing. Pure; any
// thread.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/reception.h"
#include "src/base/json.h"
#include "src/base/result.h"
#include "src/oci/layout/chart_archive.h"

namespace rempart::reception {

using ValuesPath = std::vector<std::string>;

// All text in it is the supplier's.
struct ChartValues {
  std::string name;
  Json values = Json::object();                    // a subchart's are below its name or alias, as Helm passes them
  std::map<ValuesPath, std::string> app_versions;  // of the chart, and of each subchart by its place in `values`
};
// Errors: kInvalid. A subchart that cannot be read is skipped.
Result<ChartValues> ReadChartValues(const oci::ChartFiles& files);
// Parses a values file. An empty one gives {}.
Result<Json> ParseValues(const std::string& text);
// Returns null if the values lack the path.
const Json& ValueAtPath(const Json& values, const ValuesPath& path);
// Returns a string or a number as text, and "" for anything else. A tag like 1.37 is a number in YAML.
std::string ScalarText(const Json& value);

struct TagInValues {
  std::string text;
  bool is_app_version = false;  // the values have no tag, so it is that of the chart which they belong to
  std::string digest{};         // that the values pin the image to; "" for none
  std::string name{};           // what the values have in the place of its repository; "" for nothing
  bool operator==(const TagInValues&) const = default;
};
// Reads it where the image's `values` say, or else where the values name its repository. Errors: kNotFound, kInvalid.
Result<TagInValues> FindTagInValues(const ChartValues& chart, const api::SourceImage& image);
// Returns the one of the image's `tags` that the chart means.
std::optional<std::string> ChooseTag(const api::SourceImage& image, const TagInValues& wanted,
                                     const std::vector<std::string>& tags);

}  // namespace rempart::reception
