// `rempart-airlock scan`.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "operator/airlock/scan/release_scan.h"
#include "operator/main/airlock/airlock_app.h"
#include "operator/main/airlock/one_shot.h"
#include "src/base/read_file.h"
#include "src/crypto/pem_text.h"
#include "src/daemon/cluster_client.h"
#include "src/daemon/environment.h"
#include "src/kube/exec_plugin.h"

namespace rempart {
namespace {

Result<crypto::PrivateKey> ReadScannerKey(const std::string& file) {
  const auto pem = ReadFile(file, crypto::kMaxPrivateKeyPem);
  if (!pem) return Fail(pem.error());
  auto key = crypto::PrivateKeyIn(crypto::Secret(*pem));
  if (key && (key->kind() == crypto::KeyKind::kEcdsaP256 || key->kind() == crypto::KeyKind::kEcdsaP384)) return key;
  return Fail(Error::Invalid(
      file +
      ": expected an ECDSA key without a passphrase: create one with `kubectl rempart keygen --kind ecdsa-p256`"));
}

scan::Scanner ScannerOf(const AirlockOptions& options) {
  return {.tool = options.tool == "grype" ? scan::Tool::kGrype : scan::Tool::kTrivy,
          .program = options.program.empty() ? options.tool : options.program,
          .database = options.database,
          .run = [&options](const kube::ExecPlugin& command) {
            return kube::RunExecPluginWithin(
                command, "",
                {.time = std::chrono::ceil<std::chrono::milliseconds>(options.scan_timeout), .name = command.command});
          }};
}

// Returns the exit code. One image that fails costs that image alone.
int ScanAirlock(const scan::ReleaseScan& job, const std::vector<api::ReleasePtr>& releases,
                const scan::ScanSchedule& schedule) {
  int code = 0;
  for (const api::ReleasePtr& release : scan::Shuffled(scan::ReleasesToScan(*job.airlock, releases), job.random)) {
    if (job.stop.stop_requested()) return 1;
    const std::string& name = release->meta.key.name;
    const auto outcomes = job.Run(*release, schedule);
    if (outcomes.empty()) fmt::print("{}: no scan is due\n", name);
    for (const scan::ScanOutcome& one : outcomes) {
      if (one.is_unverified)
        fmt::print("{}: {}: not scanned, because it has no valid signature\n", name, one.what);
      else if (one.attested)
        fmt::print("{}: {}: scanned and attested\n", name, one.what);
      else
        code = Complain(Error(one.attested.error()).While(name + ": " + one.what));
    }
  }
  return code;
}

}  // namespace

int ScanReleases(const AirlockOptions& options, Clock& clock, Random& random, const std::stop_token& stop) {
  const auto key = ReadScannerKey(options.key);
  const auto public_key = key ? crypto::VendorKey::FromPem(key->public_key().ToPem()) : Fail(key.error());
  if (!public_key) return Complain(public_key.error());
  const scan::Scanner scanner = ScannerOf(options);
  const auto database = scanner.DatabaseTime();
  if (!database) return Complain(database.error());
  Metrics metrics;
  const auto cluster = ConnectToCluster("rempart-airlock", options.kubeconfig, options.context, clock, random, metrics);
  if (!cluster) return Complain(cluster.error());
  auto airlocks = ListDecoded(*cluster->api, api::kAirlocks, api::DecodeAirlock, stop);
  if (!airlocks) return Complain(airlocks.error());
  std::erase_if(*airlocks, [&](const api::AirlockPtr& one) {
    return (!options.airlock.empty() && one->meta.key.name != options.airlock) ||
           scan::SignerNameOf(*one, public_key->id()).empty();
  });
  if (airlocks->empty())
    return Complain(
        Error::NotFound("no Airlock lists this key: add its public key to spec.evidence.vulnerabilities.signers"));
  const auto releases = ListDecoded(*cluster->api, api::kReleases, api::DecodeRelease, stop);
  if (!releases) return Complain(releases.error());

  std::string folder =
      (options.folder.empty() ? FromEnvironment("TMPDIR").value_or("/tmp") : options.folder) + "/rempart-scan.XXXXXX";
  if (mkdtemp(folder.data()) == nullptr)
    return Complain(Error::Transient("create " + folder + ": " + std::generic_category().message(errno)));
  const std::string work = folder + "/work";
  int code = 0;
  for (const api::AirlockPtr& airlock : scan::Shuffled(*airlocks, random)) {
    const auto quarantine =
        OpenStore(airlock->reception.value_or(api::Reception()).quarantine, SettingsOf(options), clock);
    const scan::ScanSchedule schedule{scan::SignerNameOf(*airlock, public_key->id()), scanner.format(), *database,
                                      options.interval, clock.Now()};
    const int its =
        quarantine ? ScanAirlock({airlock, **quarantine, scanner, *key, work, clock, random, stop}, *releases, schedule)
                   : Complain(quarantine.error());
    code = std::max(code, its);
  }
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return code;
}

}  // namespace rempart
