#include "operator/main/plugin/helm_runner.h"

#include <fmt/format.h>

#include <re2/re2.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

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
  helm.args.append_range(input.flags);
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

Result<std::string> MakeHelmFolder() {
  std::string folder = FromEnvironment("TMPDIR").value_or("/tmp") + "/rempart-chart.XXXXXX";
  if (mkdtemp(folder.data()) != nullptr) return folder;
  return Fail(Error::Transient("create " + folder + ": " + std::generic_category().message(errno)));
}

std::atomic<pid_t> g_attached_helm = 0;        // NOLINT(*-avoid-non-const-global-variables): for the signal handler
std::atomic<bool> g_helm_interrupted = false;  // NOLINT(*-avoid-non-const-global-variables)

// Helm marks its release as failed when it is interrupted, and this program must outlive it to withdraw its report.
void PassSignalToHelm(int signal) {
  g_helm_interrupted = true;
  if (const pid_t helm = g_attached_helm; helm > 0) kill(helm, signal);
}

Result<cli::UserHelm::Exit> RunHelmAttached(std::vector<std::string> words) {
  using Exit = cli::UserHelm::Exit;
  words.insert(words.begin(), "helm");
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  const auto on_interrupt = std::signal(SIGINT, PassSignalToHelm),
             on_terminate = std::signal(SIGTERM, PassSignalToHelm);
  pid_t pid = 0;
  int status = 0;
  const int error = posix_spawnp(&pid, "helm", nullptr, nullptr, argv.data(), environ);
  g_attached_helm = error == 0 ? pid : 0;
  while (error == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  g_attached_helm = 0;
  (void)std::signal(SIGINT, on_interrupt);
  (void)std::signal(SIGTERM, on_terminate);
  if (error != 0) return Fail(Error::Invalid("run helm: " + std::generic_category().message(error)));
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return Exit::kSucceeded;
  return g_helm_interrupted || WIFSIGNALED(status) ? Exit::kInterrupted : Exit::kFailed;
}

// Values files for one run of Helm.
class HelmFiles {
 public:
  HelmFiles() = default;
  ~HelmFiles() { Remove(); }
  HelmFiles(const HelmFiles&) = delete;
  HelmFiles& operator=(const HelmFiles&) = delete;

  Result<std::string> Save(const std::string& content) {
    if (folder_.empty()) {
      auto made = MakeHelmFolder();
      if (!made) return made;
      folder_ = *std::move(made);
    }
    std::string file = fmt::format("{}/values-{}.yaml", folder_, ++count_);
    if (auto written = WriteFile(file, content); !written) return Fail(std::move(written).error());
    return file;
  }

  void Remove() {
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(std::exchange(folder_, ""), ignored);
  }

 private:
  std::string folder_;
  int count_ = 0;
};

}  // namespace

cli::UserHelm MakeUserHelm() {
  const auto files = std::make_shared<HelmFiles>();
  return {
      .query =
          [](const std::vector<std::string>& words) {
            return kube::RunExecPluginWithin(
                {.command = "helm", .args = words, .install_hint = "install Helm 3.18 or newer"}, "",
                {.time = std::chrono::minutes(2), .output_bytes = 32 * 1024 * 1024, .name = "helm " + words.front()});
          },
      .run =
          [files](const std::vector<std::string>& words) {
            auto exit = RunHelmAttached(words);
            files->Remove();  // a wait may follow, which Ctrl+C ends at once
            return exit;
          },
      .save = [files](const std::string& content) { return files->Save(content); }};
}

Result<std::string> RunHelmTemplate(const cli::HelmInput& input) {
  const auto made = MakeHelmFolder();
  if (!made) return made;
  const std::string& folder = *made;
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
