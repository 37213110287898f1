#include "operator/airlock/reception/selection.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "operator/airlock/reception/version_range.h"
#include "operator/airlock/release/admission.h"
#include "operator/airlock/release/release_status.h"
#include "operator/airlock/release/status_json.h"
#include "operator/airlock/rollout/version.h"
#include "operator/api/conditions.h"

namespace rempart::reception {
namespace {

using airlock::CompareVersions;
using airlock::State;

// Older ones are never received by themselves: a channel whose newest versions are all refused must not work its way
// back through years of tags.
constexpr std::size_t kNewestVersionsTried = 3;
constexpr int kMaxWaitingReleases = 10;  // of a channel, that were never admitted

bool IsNewer(const std::string& a, const std::string& b) {
  const auto order = CompareVersions(a, b);
  return order != 0 ? order > 0 : a < b;
}

// Anybody who can push may create a tag 99.0.0, and it must not end the channel's updates.
bool IsKnownUnsigned(const api::Release& release) {
  const Json status = api::StatusBefore(release.status_json);
  return std::ranges::any_of(MemberList(ValueAt(status, {"evaluation"}), "checks"), [](const Json& check) {
    return MemberText(check, "name") == "signature" && MemberText(check, "result") == "Failed";
  });
}

bool IsWithdrawnBySupplier(const api::Release& release) {
  const Json status = api::StatusBefore(release.status_json);
  return ValueAt(status, {"evaluation", "promotion", "reason"}) == api::kWithdrawnBySupplier;
}

struct VersionTag {
  std::string tag;
  TagVersion read;
};
using TagsByVersion = std::map<std::string, VersionTag>;  // by the version without its v, and with three numbers

TagsByVersion ReadTags(const api::SourceImage& image, const std::vector<std::string>& tags) {
  const TagPattern pattern(image.tag_pattern);
  // 16 and 16.0 are one version. The longer tag is less likely to move.
  const auto rank = [](const VersionTag& one) {
    return std::tuple(-std::ranges::count(one.read.version, '.'), one.read.version, one.tag);
  };
  TagsByVersion versions;
  for (const std::string& tag : tags) {
    const auto read = pattern.Read(tag);
    if (!read) continue;
    std::string key = read->version.substr(read->version.starts_with('v') ? 1 : 0);
    const std::size_t end = std::min(key.find_first_of("-+"), key.size());
    for (auto dots = std::ranges::count(key.substr(0, end), '.'); dots < 2; ++dots) key.insert(end, ".0");
    const VersionTag one{tag, *read};
    if (const auto [it, added] = versions.try_emplace(key, one); !added && rank(one) < rank(it->second))
      it->second = one;
  }
  return versions;
}

std::string ExamplesOf(const std::vector<std::string>& tags) {
  constexpr std::size_t kExamples = 3;
  if (tags.empty()) return " (it has no tags)";
  return fmt::format(" (it has {})", fmt::join(std::span(tags).last(std::min(tags.size(), kExamples)), ", "));
}

State StateOf(const api::Release& release) {
  return airlock::ParseReleaseState(release.state).value_or(State::kPending);
}

}  // namespace

std::vector<OfferedVersion> CommonVersions(const api::SourceChannel& channel,
                                           const std::vector<std::vector<std::string>>& tags) {
  std::vector<TagsByVersion> by_image;
  by_image.reserve(tags.size());
  for (std::size_t i = 0; i < tags.size(); ++i) by_image.push_back(ReadTags(channel.images.at(i), tags[i]));
  std::vector<OfferedVersion> versions;
  if (by_image.empty()) return versions;
  for (const auto& [key, first] : by_image.front()) {
    OfferedVersion offered{first.read.version, {}};
    for (std::size_t i = 0; i < by_image.size(); ++i) {
      if (channel.images[i].HasTagFromChart())
        offered.tags.emplace_back();
      else if (const auto it = by_image[i].find(key); it != by_image[i].end())
        offered.tags.push_back(it->second.tag);
    }
    if (offered.tags.size() == tags.size() && IsInRange(first.read.upstream, channel.versions))
      versions.push_back(std::move(offered));
  }
  std::ranges::sort(versions, IsNewer, &OfferedVersion::version);
  return versions;
}

std::optional<std::string> TagOfAppVersion(const api::SourceImage& image, const std::vector<std::string>& tags,
                                           const std::string& app_version) {
  if (!api::kVersionRule.holds(app_version)) return std::nullopt;
  if (std::string tag = airlock::TagOfVersion(app_version);
      image.tag_pattern.empty() && std::ranges::count(tags, tag) > 0)
    return tag;
  std::optional<VersionTag> newest;  // of its revisions
  for (const auto& [key, one] : ReadTags(image, tags))
    if (CompareVersions(one.read.upstream, app_version) == 0 &&
        (!newest || IsNewer(one.read.version, newest->read.version)))
      newest = one;
  return newest ? std::optional(newest->tag) : std::nullopt;
}

std::string WhyNoVersion(const api::SourceChannel& channel, const std::vector<std::vector<std::string>>& tags) {
  std::vector<std::string> newest;
  for (std::size_t i = 0; i < tags.size(); ++i) {
    const api::SourceImage& image = channel.images.at(i);
    if (image.HasTagFromChart()) continue;
    const TagsByVersion versions = ReadTags(image, tags[i]);
    if (versions.empty())
      return fmt::format("no tag of {} {}{}: {} the channel's tagPattern", image.repository,
                         image.tag_pattern.empty() ? "is a version like 2.4.1" : "matches and yields a version",
                         ExamplesOf(tags[i]), image.tag_pattern.empty() ? "set" : "check");
    const auto last =
        std::ranges::min(std::views::values(versions), IsNewer, [](const VersionTag& one) { return one.read.version; });
    newest.push_back(image.repository + ":" + last.tag);
  }
  return fmt::format(
      "no version in the channel's range is a tag of every image; the newest tags are {}: check `versions`, and set "
      "tagPattern for tags like 16.4 or 1.2.3-alpine",
      fmt::join(newest, ", "));
}

std::vector<api::ReleasePtr> ReleasesOfChannel(const std::string& airlock, const std::string& channel,
                                               std::vector<api::ReleasePtr> releases) {
  std::erase_if(releases, [&](const auto& one) { return one->airlock != airlock || one->channel != channel; });
  std::ranges::sort(releases, IsNewer, [](const auto& one) { return one->version; });
  return releases;
}

ChannelState StateOfChannel(const api::Airlock& airlock, const std::string& channel,
                            std::vector<api::ReleasePtr> releases) {
  auto history = airlock::ReadHistory(ValueAt(api::StatusBefore(airlock.status_json), {"history"}));
  std::erase_if(history, [&](const airlock::HistoryEntry& entry) { return entry.channel != channel; });
  return {ReleasesOfChannel(airlock.meta.key.name, channel, std::move(releases)), std::move(history)};
}

std::string WhyNotNew(const std::string& version, const ChannelState& state) {
  std::set<std::string> present;
  for (const api::ReleasePtr& release : state.releases) {
    present.insert(release->meta.uid);
    const auto order = CompareVersions(version, release->version);
    const State its = StateOf(*release);
    if (order == 0) return "it was already received as the Release " + release->meta.key.name;
    const bool is_out =
        release->aborted || airlock::IsWithdrawn(its) || its == State::kStopped ||
        (release->released_into.empty() && (IsKnownUnsigned(*release) || IsWithdrawnBySupplier(*release)));
    if (order < 0 && !is_out) return "it is older than the Release " + release->meta.key.name;
  }
  for (const airlock::HistoryEntry& entry : state.history) {
    const auto order = CompareVersions(version, entry.version);
    if (order == 0) return "it was released before: see `kubectl rempart release history`";
    if (order < 0 && entry.state == State::kRolledOut && !present.contains(entry.uid))
      return "it is older than " + entry.version + ", which has rolled out";
  }
  return {};
}

std::vector<std::string> SelectNewVersions(const std::vector<std::string>& versions, const ChannelState& state) {
  std::vector<std::string> selected;
  for (std::size_t i = 0; i < std::min(versions.size(), kNewestVersionsTried); ++i)
    if (WhyNotNew(versions[i], state).empty()) selected.push_back(versions[i]);
  return selected;
}

bool IsBlockedByUnsigned(const std::vector<std::string>& versions, const ChannelState& state) {
  const auto is_unsigned = [&](const std::string& version) {
    return std::ranges::any_of(state.releases, [&](const api::ReleasePtr& one) {
      return CompareVersions(version, one->version) == 0 && IsKnownUnsigned(*one);
    });
  };
  return versions.size() > kNewestVersionsTried &&
         std::ranges::all_of(versions | std::views::take(kNewestVersionsTried), is_unsigned);
}

bool HasRecordedApproval(const api::Release& release) { return !airlock::ReadRecordedApprovals(release).empty(); }

std::vector<api::ReleasePtr> SelectActive(const std::vector<api::ReleasePtr>& newest_first,
                                          const std::function<bool(const api::Release&)>& has_approval) {
  std::vector<api::ReleasePtr> active;
  int proven = 0, waiting = 0;
  for (const api::ReleasePtr& release : newest_first) {
    const State state = StateOf(*release);
    bool is_active = false;
    if (airlock::IsProven(*release)) {
      is_active = ++proven <= 2;
    } else if (!release->released_into.empty() || airlock::IsFinal(state)) {
      // `release resume` raises the attempt, and the state follows once that is promoted.
      is_active = !airlock::IsFinal(state) || (release->attempt > 1 && !release->aborted && proven == 0);
    } else {
      is_active = proven == 0 && (++waiting <= kMaxWaitingReleases || has_approval(*release));
    }
    if (is_active && release->Usable() && !release->meta.deleting) active.push_back(release);
  }
  return active;
}

std::string ReleaseName(const std::string& channel, const std::string& version) {
  const std::string plain = channel + "-" + version;
  std::string name;
  for (std::size_t i = 0; i < plain.size(); ++i) {
    const auto is_word = [&](std::size_t at) {
      return at < plain.size() && std::isalnum(static_cast<unsigned char>(plain[at])) != 0;
    };
    if (is_word(i))
      name += static_cast<char>(std::tolower(static_cast<unsigned char>(plain[i])));
    else
      name += plain[i] == '.' && is_word(i - 1) && is_word(i + 1) ? '.' : '-';
  }
  return name.ends_with('-') ? name + "0" : name;
}

}  // namespace rempart::reception
