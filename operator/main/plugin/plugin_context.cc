#include "operator/main/plugin/plugin_context.h"

#include <unistd.h>

#include <cstdio>

#include "operator/main/plugin/terminal.h"
#include "src/base/read_file.h"
#include "src/daemon/version.h"

namespace rempart::plugin {

std::string PluginContext::version() const { return VersionText(); }

Result<kube::Api*> PluginContext::Connect() {
  if (!cluster_.connected()) {
    if (const Status connected = cluster_.Connect(flags_); !connected) return Fail(connected.error());
  }
  return &cluster_.api();
}

std::string PluginContext::Namespace(const std::string& own) const {
  for (const std::string& ns : {own, flags_.ns, cluster_.default_namespace()})
    if (!ns.empty()) return ns;
  return "default";
}

void PluginContext::Show(const std::string& text) { Print({text}); }

std::optional<bool> PluginContext::Confirm(const std::string& question) { return rempart::Confirm(question); }

cli::Page PluginContext::page() const {
  constexpr std::size_t kUsualWidth = 100;
  return PageOf(STDOUT_FILENO, kUsualWidth);
}

Result<std::string> PluginContext::ReadStdin() { return ReadAllStdin(); }

int Print(const cli::CommandResult& result) {
  std::fputs(result.output.c_str(), stdout);
  std::fputs(result.error.c_str(), stderr);
  // Truncated output, as on a full disk, must not count as success.
  return std::fflush(stdout) == 0 ? result.exit_code : 2;
}

Result<std::size_t> ReadStdin(char* to, std::size_t bytes) {
  const std::size_t read = std::fread(to, 1, bytes, stdin);
  if (read == 0 && std::ferror(stdin) != 0) return Fail(Error::Transient("read standard input"));
  return read;
}

Result<std::string> ReadAllStdin() {
  constexpr std::size_t kMaxStdin = 512 * 1024 * 1024;
  return ReadDescriptor(STDIN_FILENO, "standard input", kMaxStdin);
}

}  // namespace rempart::plugin
