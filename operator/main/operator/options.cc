#include "operator/main/operator/options.h"

#include <CLI/CLI.hpp>
#include <utility>

namespace rempart {

ParsedOptions ParseOptions(int argc, const char* const* argv) {
  Options options;
  std::string audit_interval = "5m", check_interval = "30s";
  CLI::App app("Restricts tenant workloads to the nodes of their sovereign region.", "rempart-operator");
  PrepareCommandLine(app);
  app.footer("To apply this version's CRDs: rempart-operator upgrade-crds --help");
  AddClusterOptions(app, options);
  app.add_flag("--leader-elect,!--no-leader-elect", options.leader_elect,
               "Use leader election: reconcile only while holding the Lease (default true)")
      ->envname("REMPART_LEADER_ELECT");
  app.add_option("--lease-namespace", options.lease_namespace,
                 "Namespace of the Lease; default the pod's, or the context's")
      ->envname("REMPART_LEASE_NAMESPACE");
  app.add_option("--lease-name", options.lease_name, "Name of the Lease")
      ->envname("REMPART_LEASE_NAME")
      ->capture_default_str();
  AddListeningOptions(app, options);
  app.add_option("--workers", options.workers, "Number of concurrent reconciles")
      ->envname("REMPART_WORKERS")
      ->capture_default_str()
      ->check(CLI::Range(1, 256));
  AddLogOptions(app, options);
  app.add_option("--audit-interval", audit_interval,
                 "How often existing objects are audited against the rules, like 5m or 1h; 0 disables it")
      ->envname("REMPART_AUDIT_INTERVAL")
      ->capture_default_str();
  app.add_option("--check-interval", check_interval,
                 "How often the compliance checks run, and the heartbeat is written; 1s to 5m")
      ->envname("REMPART_CHECK_INTERVAL")
      ->capture_default_str();
  app.add_option("--history", options.history,
                 "Record the checks' results over time, in ConfigMaps of the operator's namespace")
      ->envname("REMPART_HISTORY")
      ->default_str("true");
  app.add_option("--keys-address", options.keys_address,
                 "URL of the key service for workloads, like https://rempart-keys.rempart-system.svc:8200")
      ->envname("REMPART_KEYS_ADDRESS");
  app.add_option("--keys-ca-file", options.keys_ca_file, "CA certificate of the key service, in PEM")
      ->envname("REMPART_KEYS_CA_FILE");
  app.add_option("--keys-audience", options.keys_audience, "Audience of pods' tokens for the key service")
      ->envname("REMPART_KEYS_AUDIENCE")
      ->capture_default_str();
  app.add_option("--registry-login-file", options.registry_login_file,
                 "Credentials for the airlocks' registries, as a Docker config.json; reread at each login")
      ->envname("REMPART_REGISTRY_LOGIN_FILE");
  app.add_option("--service-tokens", options.service_tokens,
                 "Folder with bearer tokens for airlocks' Prometheus and webhooks: one file per host name")
      ->envname("REMPART_SERVICE_TOKENS");
  app.add_flag("--dry-run", options.dry_run,
               "Print the changes as a server-side dry run; write nothing; exit once everything is reconciled")
      ->envname("REMPART_DRY_RUN");

  if (auto end = ParseCommandLine(app, argc, argv)) return {std::nullopt, std::move(end->text), end->exit_code};
  const Result<Duration> interval = audit_interval == "0" ? Duration::zero() : ParseDuration(audit_interval);
  if (!interval || (*interval != Duration::zero() && *interval < std::chrono::seconds(1)))
    return {std::nullopt, "--audit-interval: give a time like 5m, one second at least, or 0 for none\nSee --help.\n",
            2};
  options.audit_interval = *interval;
  options.check_interval = ParseDuration(check_interval).value_or(Duration::zero());
  if (options.check_interval < std::chrono::seconds(1) || options.check_interval > std::chrono::minutes(5))
    return {std::nullopt, "--check-interval: give a time from 1s to 5m\nSee --help.\n", 2};
  if (options.keys_address.empty() != options.keys_ca_file.empty())
    return {std::nullopt, "--keys-address and --keys-ca-file: give both, or none\nSee --help.\n", 2};
  return {options, "", 0};
}

}  // namespace rempart
