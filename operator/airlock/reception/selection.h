// Which versions of a channel are received, and which of its releases are kept up to date. Pure; any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "operator/airlock/release/history.h"
#include "operator/api/airlock.h"

namespace rempart::reception {

// A version that every image of a channel has a tag for.
struct OfferedVersion {
  std::string version;
  std::vector<std::string> tags;  // of each image; "" for one whose tag comes from the chart
};
// Returns the versions in the channel's range, the newest first. `tags` has the tag list of each image.
std::vector<OfferedVersion> CommonVersions(const api::SourceChannel& channel,
                                           const std::vector<std::vector<std::string>>& tags);
// Returns the image's tag for a chart's appVersion, if that is a version. A tag like `latest` would move.
std::optional<std::string> TagOfAppVersion(const api::SourceImage& image, const std::vector<std::string>& tags,
                                           const std::string& app_version);
// Says why CommonVersions finds none, with examples of the tags.
std::string WhyNoVersion(const api::SourceChannel& channel, const std::vector<std::vector<std::string>>& tags);

// The cluster's state for one channel of an airlock.
struct ChannelState {
  std::vector<api::ReleasePtr> releases;  // the newest first
  airlock::History history;
};
// The newest first.
std::vector<api::ReleasePtr> ReleasesOfChannel(const std::string& airlock, const std::string& channel,
                                               std::vector<api::ReleasePtr> releases);
ChannelState StateOfChannel(const api::Airlock& airlock, const std::string& channel,
                            std::vector<api::ReleasePtr> releases);

// Why the version must not become a new Release; "" if it may.
std::string WhyNotNew(const std::string& version, const ChannelState& state);
// Returns the versions to try, in order, until one is received. `versions` must be sorted newest first.
std::vector<std::string> SelectNewVersions(const std::vector<std::string>& versions, const ChannelState& state);

// Whether unsigned versions take up all the places that SelectNewVersions looks at.
bool IsBlockedByUnsigned(const std::vector<std::string>& versions, const ChannelState& state);

bool HasRecordedApproval(const api::Release& release);

// Returns the releases whose evidence is still copied and evaluated: those in progress, the running one, and the one
// before it. A waiting release is included only if it is among the newest ten, or has an approval.
std::vector<api::ReleasePtr> SelectActive(
    const std::vector<api::ReleasePtr>& newest_first,
    const std::function<bool(const api::Release&)>& has_approval = HasRecordedApproval);

// A valid object name: "web-2.4.1".
std::string ReleaseName(const std::string& channel, const std::string& version);

}  // namespace rempart::reception
