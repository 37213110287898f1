#include "operator/main/plugin/helm_runner.h"

#include <fmt/format.h>

#include <re2/re2.h>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "src/base/write_file.h"
#include "src/daemon/environment.h"
#include "src/kube/exec_plugin.h"

namespace rempart::plugin {
namespace {

Result<std::string> RunHelmIn(const std::string& folder, const cli::HelmInput& input) {
  kube::ExecPlugin helm{.command = "helm",
                        .args = {"template"},
                        .env = {{"HOME", folder}, {"PATH", FromEnvironment("PATH").value_or("")}},
                        .install_hint = "install Helm 3.16 or newer"};
  helm.args.insert(helm.args.end(), input.flags.begin(), input.flags.end());
  Status written = WriteFile(folder + "/chart.tgz", input.archive);
  for (std::size_t i = 0; written && i < input.values.size(); ++i) {
    const std::string file = fmt::format("{}/values-{}.yaml", folder, i);
    written = WriteFile(file, input.values[i]);
    helm.args.push_back("--values=" + file);
  }
  if (!written) return Fail(std::move(written).error());
  helm.args.insert(helm.args.end(), {"--", input.release_name, folder + "/chart.tgz"});
  // Large public charts render in a second or two, with a few MiB of output.
  return kube::RunExecPluginWithin(helm, "",
                                   {.time = std::chrono::seconds(20),
                                    .output_bytes = 32 * 1024 * 1024,
                                    .name = "helm template",
                                    .inherits_environment = false,
                                    .memory_bytes = std::size_t{2} << 30U});
}

}  // namespace

Result<std::string> RunHelmTemplate(const cli::HelmInput& input) {
  std::string folder = FromEnvironment("TMPDIR").value_or("/tmp") + "/rempart-chart.XXXXXX";
  if (mkdtemp(folder.data()) == nullptr)
    return Fail(Error::Transient("create " + folder + ": " + std::generic_category().message(errno)));
  auto output = RunHelmIn(folder, input);
  // Go's runtime has several wordings, each with a long stack trace.
  static const re2::RE2 out_of_memory("fatal error: [a-z: ]*(out of memory|cannot allocate memory)");
  if (!output && re2::RE2::PartialMatch(output.error().message, out_of_memory))
    output = Fail(Error::Invalid("helm template: needs more than 2 GiB of memory"));
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return output;
}

}  // namespace rempart::plugin
