#include "operator/api/region_registry.h"

#include "operator/api/images.h"

namespace rempart::api {

RegistryAddress RegionRegistryOf(const Airlock& airlock) {
  const std::size_t slash = airlock.registry.find('/');
  return {airlock.registry.substr(0, slash), slash == std::string::npos ? "" : airlock.registry.substr(slash + 1),
          airlock.registry_ca};
}

std::string_view ReleaseRepositoryOf(std::string_view image, const Airlock* airlock) {
  const std::string_view name = ImageName(image);
  if (airlock != nullptr && name.starts_with(airlock->registry) &&
      name.substr(airlock->registry.size()).starts_with('/'))
    return name.substr(airlock->registry.size() + 1);
  return ImageRepository(image);
}

}  // namespace rempart::api
