#include "operator/main/keys/restore_segment.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <string>

#include "operator/keys/archive/segment_repair.h"
#include "operator/keys/ledger/disk_error.h"
#include "operator/main/keys/keys_options.h"
#include "src/base/clock.h"
#include "src/daemon/command_line.h"

namespace rempart {
namespace {

Result<std::size_t> ReadSegmentCopy(char* to, std::size_t bytes) {
  for (;;) {
    const ssize_t read = ::read(STDIN_FILENO, to, bytes);
    if (read >= 0) return static_cast<std::size_t>(read);
    if (errno != EINTR) return Fail(keys::DiskError("read", "standard input", errno));
  }
}

}  // namespace

int RunRestoreSegment(int argc, const char* const* argv) {
  keys::SegmentRestore restore{.state_dir = KeysOptions().state_dir};
  CLI::App app(
      "Replaces a damaged or missing segment of the ledger (audit log) with the copy on standard input. The service "
      "may run meanwhile.",
      "rempart-keys restore-segment");
  PrepareCommandLine(app);
  app.add_option("NAME", restore.name, "The copy's file name: ledger-N.jsonl, or ledger-N.jsonl.zst")->required();
  app.add_option("--state-dir", restore.state_dir, "The key service's state folder")
      ->envname("REMPART_STATE_DIR")
      ->capture_default_str();
  app.add_flag("--force", restore.force, "Replace the last segment even if it has records that the copy lacks");
  if (const auto end = ParseCommandLine(app, argc, argv)) {
    std::fputs(end->text.c_str(), end->exit_code == 0 ? stdout : stderr);
    return end->exit_code;
  }
  SystemClock clock;
  const auto replaced = keys::RestoreSegment(restore, ReadSegmentCopy, clock);
  if (!replaced) {
    std::fprintf(stderr, "rempart-keys restore-segment: %s\n", replaced.error().message.c_str());
    return 1;
  }
  std::printf("restored %s\n", restore.name.c_str());
  for (const std::string& name : *replaced) std::printf("the replaced file stays on the volume as %s\n", name.c_str());
  return 0;
}

}  // namespace rempart
