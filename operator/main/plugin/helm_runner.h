// Runs the user's own helm on a chart that nobody has approved yet.
#pragma once

#include "operator/cli/chart/rendered_chart.h"

namespace rempart::plugin {

// A cli::RunHelm. helm gets an empty home, and of the environment only PATH. Blocks; any thread.
Result<std::string> RunHelmTemplate(const cli::HelmInput& input);

}  // namespace rempart::plugin
