#include "src/daemon/command_line.h"

#include <CLI/CLI.hpp>
#include <vector>

#include "src/base/nearest.h"
#include "src/daemon/environment.h"
#include "src/daemon/version.h"

namespace rempart {
namespace {

std::vector<std::string> LongNames(const CLI::App& app) {
  std::vector<std::string> names;
  for (const auto* option : app.get_options())
    for (const auto& name : option->get_lnames()) names.push_back("--" + name);
  return names;
}

// Unknown arguments, each with the flag that was probably meant.
std::string DescribeUnknownArguments(const CLI::App& app) {
  std::string text;
  for (const auto& word : app.remaining()) {
    text += "unknown argument " + word;
    if (const auto near = Nearest(word.substr(0, word.find('=')), LongNames(app)))
      text += " (did you mean " + *near + "?)";
    text += "\n";
  }
  return text + "See --help.\n";
}

// Debian 13's CLI11 drops a variable whose value fails a check, so a typo would give the default. This throws for it.
void CheckDroppedVariables(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const std::string value = FromEnvironment(option->get_envname().c_str()).value_or("");
    if (option->count() == 0 && !value.empty()) option->add_result(value)->run_callback();
  }
  for (CLI::App* command : app.get_subcommands()) CheckDroppedVariables(*command);
}

}  // namespace

void PrepareCommandLine(CLI::App& app) {
  app.set_version_flag("--version", app.get_name() + " " + VersionText());
  app.option_defaults()->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);  // as in kubectl
  app.allow_extras();  // they are errors too, but with a suggestion
}

void AddClusterOptions(CLI::App& app, DaemonOptions& options) {
  app.add_option("--kubeconfig", options.kubeconfig,
                 "Path of a kubeconfig; default $KUBECONFIG, else in-cluster, else ~/.kube/config")
      ->envname("REMPART_KUBECONFIG");
  app.add_option("--context", options.context, "Context of the kubeconfig; default its current one")
      ->envname("REMPART_CONTEXT");
}

void AddListeningOptions(CLI::App& app, DaemonOptions& options) {
  app.add_option("--metrics-addr", options.metrics_addr, "Listen address for /metrics, host:port; 0 disables it")
      ->envname("REMPART_METRICS_ADDR")
      ->capture_default_str();
  app.add_option("--health-addr", options.health_addr,
                 "Listen address for /healthz and /readyz, host:port; 0 disables it")
      ->envname("REMPART_HEALTH_ADDR")
      ->capture_default_str();
}

void AddLogOptions(CLI::App& app, DaemonOptions& options) {
  app.add_option_function<std::string>(
         "--log-level", [&options](const std::string& text) { options.log_level = *log::ParseLevel(text); },
         "debug, info, warn or error")
      ->envname("REMPART_LOG_LEVEL")
      ->default_str("info")
      ->check(CLI::IsMember({"debug", "info", "warn", "error"}));
  app.add_option_function<std::string>(
         "--log-format", [&options](const std::string& text) { options.log_format = *log::ParseFormat(text); },
         "json or console")
      ->envname("REMPART_LOG_FORMAT")
      ->default_str("json")
      ->check(CLI::IsMember({"json", "console"}));
}

std::optional<EarlyEnd> ParseCommandLine(CLI::App& app, int argc, const char* const* argv) {
  try {
    app.parse(argc, argv);
    CheckDroppedVariables(app);
  } catch (const CLI::ParseError& e) {
    if (e.get_exit_code() == 0)
      return EarlyEnd{e.get_name() == "CallForVersion" ? std::string(e.what()) + "\n" : app.help(), 0};
    return EarlyEnd{std::string(e.what()) + "\nSee --help.\n", 2};
  }
  if (app.remaining_size() > 0) return EarlyEnd{DescribeUnknownArguments(app), 2};
  return std::nullopt;
}

}  // namespace rempart
