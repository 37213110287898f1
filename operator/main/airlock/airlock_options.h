// The command line of rempart-airlock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/base/clock.h"
#include "src/daemon/command_line.h"

namespace rempart {

struct AirlockOptions : DaemonOptions {
  enum class Command : std::uint8_t {
    kReceive,
    kEvaluate,
    kExport,
    kImport,
    kScan,
    kCopySelf
  } command = Command::kReceive;
  std::string login_file;  // "" for the user's Docker configuration
  Duration registry_timeout{};
  int workers = 8;
  Duration interval{};                // of evaluate
  std::string airlock;                // export: a file with its manifest; import and scan: its name
  std::vector<std::string> releases;  // of export: CHANNEL or CHANNEL=VERSION
  std::string archive;
  // Of scan. `interval` is the time between two scans of an image.
  std::string tool = "trivy", program, database, key;
  Duration scan_timeout{};
  std::string folder;  // scan: for images and reports; copy-self: the target
};

Parsed<AirlockOptions> ParseAirlockOptions(int argc, const char* const* argv);

}  // namespace rempart
