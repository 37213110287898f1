// Version tags, and ranges of versions as Helm and Flux users write them. Pure; any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace rempart::reception {

// "2.4.1" or "v2.4.1-rc.1_build5", where _ stands for +. Not "2.4": such tags move with each patch release.
std::optional<std::string> VersionOfTag(const std::string& tag);

struct TagVersion {
  std::string version;   // of the Release: "1.2.3-r.10"
  std::string upstream;  // without the revision, for a range: "1.2.3"
};

// Reads versions from tags by a channel's tagPattern. Immutable.
class TagPattern {
 public:
  // `pattern` has passed the Airlock's decoder. With "", tags are read by VersionOfTag.
  explicit TagPattern(const std::string& pattern);
  std::optional<TagVersion> Read(const std::string& tag) const;

 private:
  std::shared_ptr<const re2::RE2> pattern_;
};

// `range` has passed the Airlock's decoder; "" is every version. Pre-releases match only an alternative that names one.
bool IsInRange(std::string_view version, std::string_view range);

}  // namespace rempart::reception
