// Where `docker login` leaves the user's registry logins. Any thread.
#pragma once

#include <string>

#include "src/daemon/environment.h"

namespace rempart {

inline std::string DockerConfigFile() {
  return FromEnvironment("DOCKER_CONFIG").value_or(FromEnvironment("HOME").value_or("") + "/.docker") + "/config.json";
}

}  // namespace rempart
