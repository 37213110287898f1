// rempart-airlock: reads the command line, and runs one of its commands with the real clock and network.
#include <cstdio>

#include "operator/main/airlock/airlock_app.h"
#include "src/daemon/process.h"

int main(int argc, char** argv) {
  using namespace rempart;
  using Command = AirlockOptions::Command;
  const auto parsed = ParseAirlockOptions(argc, argv);
  if (!parsed.options) return parsed.Print();
  const AirlockOptions& options = *parsed.options;
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  RunProcess(options.log_level, options.log_format, [&](Clock& clock, Random& random, const std::stop_token& stop) {
    if (options.command == Command::kExport) return ExportReleases(options, clock, stop);
    if (options.command == Command::kImport) return ImportReleases(options, clock, random, stop);
    if (options.command == Command::kScan) return ScanReleases(options, clock, random, stop);
    if (options.command == Command::kCopySelf) return CopySelf(options.folder);
    return RunAirlockDaemon(options, clock, random, stop);
  });
}
