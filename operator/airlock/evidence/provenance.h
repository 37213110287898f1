// Compares SLSA provenance with an Airlock's patterns. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rempart::evidence {

// Whether one of the patterns matches all of `text`. * stands for any text without a slash, ** for any text.
bool MatchesAnyPattern(const std::vector<std::string>& patterns, std::string_view text);

// Returns "https://github.com/acme/web" for "git+https://github.com/acme/web.git@refs/tags/v1".
std::string RepositoryOfSource(std::string_view uri);

}  // namespace rempart::evidence
