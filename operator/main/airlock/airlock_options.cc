#include "operator/main/airlock/airlock_options.h"

#include <CLI/CLI.hpp>
#include <utility>

namespace rempart {

Parsed<AirlockOptions> ParseAirlockOptions(int argc, const char* const* argv) {
  using Command = AirlockOptions::Command;
  AirlockOptions options;
  std::string interval = "1m", timeout = "60s", rescan = "24h", scan_timeout = "30m";
  CLI::App app("Receives suppliers' releases into a quarantine, evaluates them, and promotes approved ones.",
               "rempart-airlock");
  PrepareCommandLine(app);
  app.require_subcommand(1);
  const auto add = [&](const char* name, Command command, const char* description) {
    CLI::App* one = app.add_subcommand(name, description);
    one->callback([&options, command] { options.command = command; });
    one->add_option(
           "--registry-login-file", options.login_file,
           "Registry credentials: a Docker config.json or a mounted pull Secret; defaults to the file of docker login")
        ->envname("REMPART_REGISTRY_LOGIN_FILE");
    one->add_option("--registry-timeout", timeout, "Idle timeout of registry requests")
        ->envname("REMPART_REGISTRY_TIMEOUT")
        ->capture_default_str();
    if (command != Command::kExport) AddClusterOptions(*one, options);
    return one;
  };
  CLI::App* receive = add("receive", Command::kReceive, "Copy new versions into quarantine, and create their Releases");
  CLI::App* evaluate =
      add("evaluate", Command::kEvaluate, "Evaluate Releases, and copy approved ones to the region's registry");
  for (CLI::App* daemon : {receive, evaluate}) {
    AddListeningOptions(*daemon, options);
    AddLogOptions(*daemon, options);
    daemon
        ->add_option("--workers", options.workers,
                     "Channels or releases to process concurrently; one airlock gets at most half")
        ->envname("REMPART_WORKERS")
        ->capture_default_str()
        ->check(CLI::Range(1, 64));
  }
  evaluate->add_option("--interval", interval, "How often to poll the quarantine for new evidence")
      ->envname("REMPART_INTERVAL")
      ->capture_default_str();
  CLI::App* write =
      add("export", Command::kExport, "Write releases and their evidence to an OCI layout archive; needs no cluster");
  write->add_option("ARCHIVE", options.archive, "The tar file to write")->required();
  write
      ->add_option("--airlock,--airlock-file", options.airlock, "File with the Airlock's manifest, for its spec.source")
      ->required();
  write
      ->add_option("--release", options.releases,
                   "CHANNEL or CHANNEL=VERSION; can be repeated; defaults to the newest version of each channel")
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  CLI::App* read =
      add("import", Command::kImport, "Copy an archive's releases into quarantine, and create their Releases");
  read->add_option("ARCHIVE", options.archive, "A tar file that export wrote")->required();
  read->add_option("--airlock", options.airlock, "The Airlock's name")->required();
  CLI::App* scan =
      add("scan", Command::kScan, "Scan waiting and running releases with Trivy or Grype, and attest the reports");
  scan->add_option("--tool", options.tool, "trivy or grype")
      ->capture_default_str()
      ->check(CLI::IsMember({"trivy", "grype"}));
  scan->add_option("--program", options.program, "The scanner's path; defaults to the tool's name in PATH");
  scan->add_option("--database", options.database, "Trivy's cache folder, or Grype's database folder")->required();
  scan->add_option("--key,--private-key", options.key, "File with the private key of one of vulnerabilities.signers")
      ->required();
  scan->add_option("--airlock", options.airlock, "Only this Airlock; defaults to all that list the key");
  scan->add_option("--rescan-after", rescan, "When to scan an image again although the database is unchanged")
      ->capture_default_str();
  scan->add_option("--scan-timeout", scan_timeout, "Time limit of one scan")->capture_default_str();
  scan->add_option("--work-dir", options.folder, "Where an image is stored during its scan; defaults to TMPDIR");
  app.add_subcommand("copy-self", "Copy this program and its libraries to a folder, to run it in a scanner's image")
      ->callback([&options] { options.command = Command::kCopySelf; })
      ->add_option("FOLDER", options.folder, "An existing folder")
      ->required();

  if (auto end = ParseCommandLine(app, argc, argv)) return {std::nullopt, std::move(end->text), end->exit_code};
  options.interval = ParseDuration(interval).value_or(Duration());
  options.registry_timeout = ParseDuration(timeout).value_or(Duration());
  if (std::min(options.interval, options.registry_timeout) < std::chrono::seconds(1))
    return {std::nullopt,
            "--interval and --registry-timeout: give a duration of at least one second, like 1m\nSee --help.\n", 2};
  options.scan_timeout = ParseDuration(scan_timeout).value_or(Duration());
  if (options.command == Command::kScan) options.interval = ParseDuration(rescan).value_or(Duration());
  if (std::min(options.interval, options.scan_timeout) < std::chrono::seconds(1))
    return {std::nullopt,
            "--rescan-after and --scan-timeout: give a duration of at least one second, like 24h\nSee --help.\n", 2};
  return {options, "", 0};
}

}  // namespace rempart
