#include "operator/api/images.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "operator/api/decoded_text.h"

namespace rempart::api {
namespace {

// Far above real pods. It bounds what one object adds to the caches' indexes.
constexpr std::size_t kMaxImagesOfPod = 256;

bool WaitsForEnvironment(kube::View container_status) {
  const kube::View waiting = container_status["state"]["waiting"];
  const std::string_view reason = waiting["reason"].Str();
  // The kubelet gives this reason for a missing Secret, but also for an image that would run as root.
  if (reason == "CreateContainerConfigError") return !waiting["message"].Str().contains("runAsNonRoot and image");
  return reason == "ContainerCreating" || reason == "PodInitializing";
}

}  // namespace

std::string_view ImageDigest(std::string_view image) {
  constexpr std::size_t kLength = std::string_view("sha256:").size() + 64;
  const auto at = image.find("@sha256:");
  return at != image.npos && image.size() - at - 1 == kLength ? image.substr(at + 1) : std::string_view();
}

std::string_view ImageName(std::string_view image) {
  image = image.substr(0, image.find('@'));
  const auto last = image.find_last_of(":/");
  return last != image.npos && image[last] == ':' ? image.substr(0, last) : image;
}

std::string_view ImageRepository(std::string_view image) {
  const std::string_view name = ImageName(image), first = name.substr(0, name.find('/'));
  const bool is_host = first != name && (first.find_first_of(".:") != first.npos || first == "localhost");
  return is_host ? name.substr(first.size() + 1) : name;
}

std::vector<ContainerImage> ReadContainerImages(kube::View pod_spec) {
  std::vector<ContainerImage> images;
  for (const char* list : {"containers", "initContainers"}) {
    std::size_t index = 0;
    pod_spec[list].ForEachElement([&](kube::View one) {
      if (images.size() < kMaxImagesOfPod)
        images.push_back({KnownText(one["name"]), KnownText(one["image"]), fmt::format("{}/{}", list, index++)});
    });
  }
  return images;
}

std::vector<std::string> ReadImageDigests(kube::View pod_spec) {
  std::set<std::string_view> digests;
  const auto add = [&](kube::View image) {
    if (const auto digest = ImageDigest(image.Str()); !digest.empty() && digests.size() < kMaxImagesOfPod)
      digests.insert(digest);
  };
  for (const char* list : {"containers", "initContainers"})
    pod_spec[list].ForEachElement([&](kube::View container) { add(container["image"]); });
  pod_spec["volumes"].ForEachElement([&](kube::View volume) { add(volume["image"]["reference"]); });
  return {digests.begin(), digests.end()};
}

std::vector<std::string> ReadUnreadyDigests(kube::View pod) {
  bool any_unready = false;
  std::set<std::string_view> suspects;
  for (const char* list : {"containerStatuses", "initContainerStatuses"}) {
    pod["status"][list].ForEachElement([&](kube::View container) {
      if (container["ready"].Bool()) return;
      any_unready = true;
      if (!WaitsForEnvironment(container)) suspects.insert(container["name"].Str());
    });
  }
  if (!any_unready && pod["spec"]["readinessGates"].Size() > 0) return {};
  std::vector<std::string> digests;
  for (const ContainerImage& one : ReadContainerImages(pod["spec"]))
    if (const auto digest = ImageDigest(one.image);
        !digest.empty() && (!any_unready || suspects.contains(one.container)))
      digests.emplace_back(digest);
  return digests;
}

std::vector<ImageRestarts> ReadRestarts(kube::View pod) {
  std::map<std::string_view, std::int32_t> counts;
  for (const char* list : {"containerStatuses", "initContainerStatuses"}) {
    pod["status"][list].ForEachElement([&](kube::View container) {
      if (const auto count = container["restartCount"].Int(); count > 0)
        counts[container["name"].Str()] = static_cast<std::int32_t>(count);
    });
  }
  std::vector<ImageRestarts> restarts;
  if (counts.empty()) return restarts;
  for (const ContainerImage& one : ReadContainerImages(pod["spec"]))
    if (const auto it = counts.find(one.container); it != counts.end() && !ImageDigest(one.image).empty())
      restarts.push_back({std::string(ImageDigest(one.image)), it->second});
  return restarts;
}

}  // namespace rempart::api
