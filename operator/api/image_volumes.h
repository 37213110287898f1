// The images that a pod mounts as volumes. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "operator/api/images.h"

namespace rempart::api {

// Returns ReadContainerImages, followed by the image volumes. Their `container` is the volume's name.
std::vector<ContainerImage> ReadContainerAndVolumeImages(kube::View pod_spec);

// Returns the JSON pointer to the image's reference, below the pod's spec: "volumes/0/image/reference".
std::string PathOfReference(const ContainerImage& image);

}  // namespace rempart::api
