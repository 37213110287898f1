#include "operator/main/keys/kms_app.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "operator/keys/hsm/hsm.h"
#include "operator/keys/kms/grpc/grpc_adapter.h"
#include "operator/keys/kms/plugin.h"
#include "operator/keys/model/key_label.h"
#include "operator/main/keys/keys_options.h"
#include "operator/main/keys/kms_options.h"
#include "operator/main/keys/kms_socket.h"
#include "src/base/log.h"
#include "src/base/unique_fd.h"
#include "src/daemon/process.h"
#include "src/daemon/servers.h"
#include "src/daemon/version.h"

namespace rempart {
namespace {

using keys::kms::GrpcServer;

constexpr std::chrono::seconds kMaintainKmsEvery{1};
constexpr std::chrono::milliseconds kAcceptWait{250};  // then it sees a stop, or a deleted socket
constexpr std::chrono::milliseconds kLockRetry{100};
constexpr std::chrono::seconds kLockWait{30};  // a command, or a plugin that is starting or stopping, has the lock
constexpr std::chrono::seconds kSoftHsmPinRetry{15};
constexpr std::chrono::minutes kHsmStuck{5};
constexpr char kKmsRegionPrefix[] = "kms.";  // a node's ledger has the region kms.NODE

std::string AdminSocket(const KmsOptions& options) { return options.state_dir + "/admin.sock"; }
std::string RefusedPinFile(const KmsOptions& options) { return options.state_dir + "/refused-pin"; }

Result<std::vector<std::string>> ListKmsNodes(pkcs11::Token& token) {
  const std::string prefix = keys::LedgerKeyLabel(kKmsRegionPrefix);
  auto nodes = token.List(prefix);
  if (!nodes) return nodes;
  for (std::string& label : *nodes) label.erase(0, prefix.size());
  return nodes;
}

// Each node has a ledger, a signing key and an anchor of its own, also on a shared HSM. Unless the ledger is required,
// a refused one is set aside at once: it stays as evidence, and waiting for an admin would only lose records.
Result<std::unique_ptr<keys::Ledger>> OpenKmsLedger(const KmsOptions& options, pkcs11::Token& token,
                                                    const keys::KeyStores& stores, Clock& clock, Metrics& metrics) {
  LedgerFlags flags = options.ledger;
  keys::LedgerRefusal refusal;
  const auto open = [&] {
    return OpenServiceLedger(flags, options.state_dir, kKmsRegionPrefix + options.node, 0, token, clock, metrics,
                             stores.Former(), &refusal);
  };
  auto ledger = open();
  if (ledger || refusal.name.empty()) return ledger;
  if (options.require_ledger) {  // the key service's advice names a chart value, and the plugin has no chart
    ledger.error().message = keys::DescribeRefusal(
        refusal, fmt::format("REMPART_NEW_LEDGER={} in the static pod or in /etc/rempart-kms/env", refusal.name));
    return ledger;
  }
  flags.new_ledger = {refusal.name};
  log::Error("the ledger is damaged or was changed; setting it aside", {{"error", refusal.why}});
  return open();
}

// For the process that holds the lock on the state folder.
struct LocalPlugin {
  LocalPlugin(const KmsOptions& options, Clock& clock)
      : hsm(options.hsm, options.pin_file, RefusedPinFile(options), pkcs11::OpenToken, clock),
        stores(hsm, clock),
        plugin({.token = stores,
                .connect = [this, &options, &clock] { return Connect(options, clock); },
                .open_ledger = [this, &options, &clock] { return OpenKmsLedger(options, hsm, stores, clock, metrics); },
                .clock = clock,
                .metrics = metrics,
                .list_nodes = [this] { return ListKmsNodes(hsm); }},
               {.state_dir = options.state_dir,
                .node = options.node,
                .require_ledger = options.require_ledger,
                .shared_token = !IsSoftHsm(options.hsm.module),
                .expected_key = options.expected_key}) {
    AdoptPin(options.hsm, options.pin_file, options.former.pin_files);
    AddFormerHsms(options.former, options.hsm, options.state_dir, stores);
  }

  // A refused PIN is not tried again, because that can lock an HSM. SoftHSM never locks, and there the cause may be a
  // wrong or half restored token that is about to be replaced.
  Status Connect(const KmsOptions& options, Clock& clock) {
    if (IsSoftHsm(options.hsm.module) && clock.Mono() >= retry_pin_at) {
      retry_pin_at = clock.Mono() + kSoftHsmPinRetry;
      (void)unlink(RefusedPinFile(options).c_str());
    }
    stores.Keep();
    Status open = hsm.Keep();
    if (open) open = stores.CheckComplete();
    if (open && !has_markers && !options.former.uris.empty()) has_markers = CopyMarkers();
    return open;
  }

  // The markers of retirements must outlive a former token.
  bool CopyMarkers() {
    const auto labels = stores.List(keys::kms::kLabelPrefix);
    return labels && std::ranges::all_of(*labels, [this](const std::string& text) {
             const auto label = keys::kms::ParseLabel(text);
             return !label || label->kind == keys::kms::Label::Kind::kKey ||
                    stores.PlaceOf(text).former_store.empty() || stores.Make(text, pkcs11::KeyType::kAes256);
           });
  }

  MonoTime retry_pin_at;
  Metrics metrics;
  bool has_markers = false;
  keys::Hsm hsm;
  keys::KeyStores stores;
  keys::kms::Plugin plugin;
};

void AcceptConnections(const std::stop_token& stop, UnixListener& listener, GrpcServer& server) {
  std::string logged;
  while (!stop.stop_requested()) {
    const Status listening = listener.Listen();
    const std::string error = listening ? "" : listening.error().message;
    if (std::exchange(logged, error) != error && !listening) log::Error("cannot listen; retrying", {{"error", error}});
    if (UniqueFd connection = listener.Accept(kAcceptWait)) server.Serve(connection.Release());
  }
}

Status ServeOn(UnixListener& listener, const KmsOptions& options, Clock& clock, const std::stop_token& stop) {
  LocalPlugin local(options, clock);
  keys::kms::Plugin& plugin = local.plugin;
  const auto awaited = [&plugin] {
    const Status ready = plugin.Ready();
    return ready ? "" : "the key: " + ready.error().message;
  };
  // A port that is taken is no reason to keep the API server from its Secrets.
  const auto monitoring = ServeHealthAndMetrics(options, awaited, local.metrics);
  if (!monitoring) log::Error("running without health and metrics endpoints", {{"error", monitoring.error()}});

  plugin.Connect();  // meanwhile, an API server's first call waits in the socket
  const auto kms = GrpcServer::Start(GrpcServer::Service::kKms, plugin);
  const auto admin = GrpcServer::Start(GrpcServer::Service::kAdmin, plugin);
  if (!kms || !admin) return Fail(kms ? admin.error() : kms.error());
  UnixListener admin_listener(AdminSocket(options));
  const std::jthread accepting([&] { AcceptConnections(stop, listener, **kms); });
  const std::jthread accepting_admins([&] { AcceptConnections(stop, admin_listener, **admin); });
  log::Info("serving KMS v2", {{"node", options.node}});
  do {
    if (const Duration stuck = local.hsm.Stuck(); stuck > kHsmStuck) {
      log::Error("all calls to the HSM hang; exiting to reconnect", {{"for", FormatDuration(stuck)}});
      std::quick_exit(1);  // threads hang in the module, and cannot be joined
    }
    plugin.Maintain();
  } while (clock.SleepFor(kMaintainKmsEvery, stop));
  return {};
}

Status Serve(const KmsOptions& options, Clock& clock, const std::stop_token& stop) {
  log::Info("rempart-keys kms", {{"version", VersionText()}});
  auto activated = TakeActivatedSocket();
  if (!activated) return Fail(activated.error());
  const auto listener = *activated ? std::make_unique<UnixListener>(*std::move(activated))
                                   : std::make_unique<UnixListener>(options.socket);
  if (Status listening = listener->Listen(); !listening) return listening;
  const MonoTime end = clock.Mono() + kLockWait;
  for (;;) {
    const auto lock = LockFolder(options.state_dir);
    if (lock) return ServeOn(*listener, options, clock, stop);
    if (lock.error().kind != ErrorKind::kConflict || clock.Mono() > end || !clock.SleepFor(kLockRetry, stop))
      return Fail(lock.error());
  }
}

// Only one process at a time uses the token and the ledger: SoftHSM is not safe with two.
Result<Json> RunCommand(const keys::kms::Command& command, const KmsOptions& options, Clock& clock,
                        const std::stop_token& stop) {
  const MonoTime end = clock.Mono() + kLockWait;
  for (;;) {
    const auto lock = LockFolder(options.state_dir);
    if (lock) return LocalPlugin(options, clock).plugin.Run(command);
    if (lock.error().kind != ErrorKind::kConflict) return Fail(lock.error());
    auto connection = ConnectUnix(AdminSocket(options));
    if (connection) return keys::kms::RunRemotely(connection->Release(), command);
    if (connection.error().kind != ErrorKind::kNotFound || clock.Mono() > end || !clock.SleepFor(kLockRetry, stop))
      return Fail(std::move(connection).error().While(lock.error().message));
  }
}

void PrintVersions(const Json& result) {
  constexpr std::string_view kRow = "{:<9}{:<31}{:<13}{:<22}{}\n";
  fmt::print(kRow, "VERSION", "KEY ID", "STATE", "LAST ENCRYPT", "LAST DECRYPT");
  for (const Json& row : result.value("versions", Json::array())) {
    fmt::print(kRow, row.value("version", 0), row.value("keyID", ""), row.value("state", ""),
               row.value("lastEncrypt", "-"), row.value("lastDecrypt", "-"));
  }
  fmt::print(
      "\nTimes are those of node {}. API servers cache what they decrypt: a version without recent use may still "
      "be needed.\n",
      result.value("node", ""));
}

int PrintResult(const std::string& verb, const std::string& output, const Result<Json>& result) {
  const auto complain = [&](const std::string& text) { fmt::print(stderr, "rempart-keys kms {}: {}\n", verb, text); };
  if (!result) {
    complain(result.error().message);
    return 1;
  }
  if (output == "json") {
    fmt::print("{}\n", result->dump(2));
  } else if (verb == "list") {
    PrintVersions(*result);
  } else {
    fmt::print("{}\n", result->value("message", ""));
  }
  if (const std::string ledger = result->value("ledgerProblem", ""); !ledger.empty())
    complain("the ledger is unavailable: " + ledger);
  if (const std::string hsm = result->value("hsmWarning", ""); !hsm.empty()) complain("warning: " + hsm);
  const std::string problem = result->value("problem", "");
  if (!problem.empty()) complain((result->value("healthy", false) ? "" : "the plugin is unhealthy: ") + problem);
  return verb == "list" && !problem.empty() ? 1 : 0;  // a change that was made must not be repeated
}

}  // namespace

int RunKms(int argc, const char* const* argv) {
  std::array<char, 256> hostname{};
  (void)gethostname(hostname.data(), hostname.size() - 1);
  const auto parsed = ParseKmsOptions(argc, argv, hostname.data());
  if (!parsed.options) return parsed.Print();
  const KmsOptions& options = *parsed.options;
  RunProcess(options.log_level, options.log_format, [&](Clock& clock, Random&, const std::stop_token& stop) {
    if (const auto& command = options.command)
      return PrintResult(command->verb, options.output, RunCommand(*command, options, clock, stop));
    const Status served = Serve(options, clock, stop);
    if (!served) log::Error("cannot start the KMS plugin", {{"error", served.error()}});
    return served ? 0 : 1;
  });
}

}  // namespace rempart
