// Versions of releases: Semantic Versioning 2.0.0, with a "v" in front and missing parts taken for zero, since tags are
// written so. Pure.
#pragma once

#include <compare>
#include <string>
#include <string_view>

namespace rempart::airlock {

// Compares by precedence (section 11 of the specification): 2.0.0-rc.1 comes before 2.0.0, and build metadata after "+"
// is ignored, but for a revision. An invalid version comes before every valid one.
std::weak_ordering CompareVersions(std::string_view a, std::string_view b);

// A revision repeats a version with other images or values: 2.4.1+r.1, or 2.4.1+build5.r.1. It comes after that
// version.
std::string_view WithoutRevision(std::string_view version);
std::string NextRevision(std::string_view version);

// A tag cannot have a +, so registries and Helm write _ for it.
std::string TagOfVersion(std::string version);

}  // namespace rempart::airlock
