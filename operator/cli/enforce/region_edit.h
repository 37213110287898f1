// Reads an edit of a live region from manifests or from the chart's values. Pure; any thread.
#pragma once

#include <vector>

#include "operator/cli/rules/region_file.h"
#include "src/manifest/manifest_files.h"

namespace rempart::cli {

// Returns the region as it would be, and the profiles in the files. Values files are merged in order, as Helm does.
// A region that leaves spec.enforcement unset keeps its mode if `mode_outside_git`: `enforce` has set it.
Result<RegionFile> ReadRegionEdit(const api::SovereignRegion& live, const std::vector<manifest::ManifestFile>& files,
                                  bool mode_outside_git);

}  // namespace rempart::cli
