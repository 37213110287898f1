// Reads and writes the files of a Helm chart's .tgz, in memory. Pure; any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::oci {

// The content of each file, by its path without the chart's own folder: "templates/web.yaml".
using ChartFiles = std::map<std::string, std::string>;

// Errors: kInvalid, also above Helm's own limit of 100 MiB unpacked.
Result<ChartFiles> ReadChartArchive(std::string_view bytes);
// The same with only Chart.yaml, values.yaml and packed subcharts, which may have 16 MiB together.
Result<ChartFiles> ReadChartDefaults(std::string_view bytes);
// Returns a .tgz of these files, as Helm reads it.
Result<std::string> WriteChartArchive(const ChartFiles& files);

}  // namespace rempart::oci
