// The real cluster, clock and standard streams of kubectl-rempart. main() owns it. Main thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "operator/cli/common/command_context.h"
#include "operator/cli/common/command_result.h"
#include "operator/main/plugin/cluster_access.h"
#include "src/base/result.h"

namespace rempart::plugin {

class PluginContext final : public cli::CommandContext {
 public:
  // `flags` outlives it.
  explicit PluginContext(const cli::GlobalFlags& flags) : flags_(flags) {}

  const cli::GlobalFlags& flags() const override { return flags_; }
  std::string version() const override;
  Clock& clock() override { return clock_; }
  Result<kube::Api*> Connect() override;
  std::string Namespace(const std::string& own) const override;
  void Show(const std::string& text) override;
  std::optional<bool> Confirm(const std::string& question) override;
  cli::Page page() const override;
  Result<std::string> ReadStdin() override;

  // Usable once Connect has succeeded.
  Cluster& cluster() { return cluster_; }

 private:
  const cli::GlobalFlags& flags_;
  SystemClock clock_;
  Cluster cluster_;
};

// Returns the exit code.
int Print(const cli::CommandResult& result);

Result<std::size_t> ReadStdin(char* to, std::size_t bytes);
Result<std::string> ReadAllStdin();

}  // namespace rempart::plugin
