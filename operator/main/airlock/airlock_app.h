// The commands of rempart-airlock, put together with the real registries and API server. Each returns the exit code.
#pragma once

#include <stop_token>

#include "operator/main/airlock/airlock_options.h"
#include "src/base/clock.h"
#include "src/base/random.h"

namespace rempart {

// receive and evaluate: until `stop`.
int RunAirlockDaemon(const AirlockOptions& options, Clock& clock, Random& random, const std::stop_token& stop);

// airlock_archives.cc
int ExportReleases(const AirlockOptions& options, Clock& clock, const std::stop_token& stop);
int ImportReleases(const AirlockOptions& options, Clock& clock, Random& random, const std::stop_token& stop);

// airlock_scan.cc
int ScanReleases(const AirlockOptions& options, Clock& clock, Random& random, const std::stop_token& stop);
// copy_self.cc. The copy runs in any image as: FOLDER/ld.so --library-path FOLDER FOLDER/rempart-airlock
int CopySelf(const std::string& folder);

}  // namespace rempart
