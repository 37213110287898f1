#include "operator/keys/destruction/restore_detection.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "operator/api/names.h"
#include "src/base/write_file.h"
#include "src/kube/runtime/watch.h"

namespace rempart::keys {
namespace {

constexpr std::chrono::seconds kProbeSilence{10};

// Unlike the time of the last change, these survive the kubelet's chown for fsGroup.
std::string MarkerNameOf(const std::filesystem::path& file) {
  struct statx about = {};
  if (::statx(AT_FDCWD, file.c_str(), 0, STATX_BTIME | STATX_INO, &about) != 0) return "";
  if ((about.stx_mask & STATX_BTIME) == 0) return fmt::format("marker-inode-{}", about.stx_ino);
  return fmt::format("marker-{}-{}", about.stx_btime.tv_sec, about.stx_btime.tv_nsec);
}

std::vector<std::filesystem::path> MarkersIn(const std::string& folder) {
  std::vector<std::filesystem::path> markers;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (at->path().filename().string().starts_with("marker-")) markers.push_back(at->path());
  }
  return markers;
}

// kGone if the watch cache does not reach back to the revision.
Status WatchBriefly(kube::Api& api, const kube::Resource& resource, std::uint64_t revision,
                    const std::stop_token& stop) {
  kube::WatchDecoder decoder;
  std::optional<Status> first;
  const auto on_event = [&](const kube::WatchEvent& event) -> Status {
    if (!first)
      first = event.type == kube::WatchEvent::Type::kError ? Fail(kube::WatchError(event.object, {})) : Status();
    return {};
  };
  const Status ended = api.Stream(
      fmt::format("{}?watch=true&timeoutSeconds=1&resourceVersion={}", resource.Path(), revision), kProbeSilence,
      [&](std::string_view piece) {
        if (Status fed = decoder.Feed(piece, on_event); !fed && !first) first = std::move(fed);
        return !first;
      },
      stop);
  return first.value_or(ended);
}

}  // namespace

bool HasCopiedMarker(const std::string& folder) {
  return std::ranges::any_of(MarkersIn(folder), [](const auto& file) { return file.filename() != MarkerNameOf(file); });
}

Status RenewMarker(const std::string& folder) {
  const std::string fresh = folder + "/new-marker";
  if (Status written = WriteFile(fresh, ""); !written) return written;
  const std::string name = MarkerNameOf(fresh);
  std::error_code error;
  std::filesystem::rename(fresh, folder + "/" + name, error);
  for (const std::filesystem::path& marker : MarkersIn(folder)) {
    if (!error && marker.filename() != name) std::filesystem::remove(marker, error);
  }
  return error ? Fail(Error::Transient("renew the marker in " + folder + ": " + error.message())) : Status();
}

Result<bool> ApiServerRanSince(kube::Api& api, std::uint64_t revision, const std::stop_token& stop) {
  // Built-in kinds, because a CRD's cache starts at its first request. A cache forgets all but its last hundred
  // changes, so several that rarely change are tried.
  for (const kube::Resource& resource : {api::kDaemonSets, api::kNamespaces, api::kStatefulSets}) {
    const Status watched = WatchBriefly(api, resource, revision, stop);
    if (watched) return true;
    if (watched.error().kind != ErrorKind::kGone) return Fail(watched.error());
  }
  return false;
}

}  // namespace rempart::keys
