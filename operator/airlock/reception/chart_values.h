// A chart's default values with those of its subcharts, and the images that they name. It renders nothing. Pure; any
// thread.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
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

// A place in the values that looks like an image.
struct ImageInValues {
  ValuesPath path;
  std::string key;   // the member that holds the image's name, such as "repository"; "" if `path` is a whole reference
  std::string name;  // as written, without a tag; "" if the values leave it to the templates
};
std::vector<ImageInValues> FindImagesInValues(const Json& values);

struct TagInValues {
  std::string text;
  bool is_app_version = false;  // the values have no tag, so it is that of the chart which they belong to
  bool operator==(const TagInValues&) const = default;
};
// Reads it where the image's `values` say, or else where the values name its repository. Errors: kNotFound, kInvalid.
Result<TagInValues> FindTagInValues(const ChartValues& chart, const api::SourceImage& image);

}  // namespace rempart::reception
