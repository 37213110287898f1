#include "operator/main/keys_app.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "operator/keys/auth/cluster_facts.h"
#include "operator/keys/auth/sessions.h"
#include "operator/keys/hsm/hsm.h"
#include "operator/keys/key_reconciler.h"
#include "operator/keys/key_service.h"
#include "operator/keys/ledger/ledger.h"
#include "operator/keys/ledger/ledger_key.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/key_ring.h"
#include "operator/keys/model/use_counts.h"
#include "operator/keys/vault/vault_api.h"
#include "src/base/log.h"
#include "src/base/metrics.h"
#include "src/crypto/digest.h"
#include "src/crypto/public_key.h"
#include "src/crypto/tokens.h"
#include "src/daemon/cluster_client.h"
#include "src/daemon/process.h"
#include "src/daemon/servers.h"
#include "src/daemon/version.h"
#include "src/http/service.h"
#include "src/kube/events.h"
#include "src/kube/queue.h"
#include "src/kube/runner.h"

namespace rempart {
namespace {

constexpr Duration kLook = std::chrono::seconds(2);   // at the HSM, and at what is not open yet
constexpr Duration kCount = std::chrono::minutes(1);  // how often uses are written into statuses
constexpr int kWorkers = 4;
constexpr Duration kStuck = std::chrono::minutes(5);  // the HSM's module: then another process is to try
// Of request bodies under way: one of the largest. Each takes nine times its size while it is worked on, and the
// chart's pod has 512 MiB.
constexpr std::size_t kBodies = 32 * 1024 * 1024;

// For what is reconciled after the workers have ended.
class LastLook final : public kube::ReconcileContext {
 public:
  explicit LastLook(kube::ObjectKey key) : key_(std::move(key)) {}
  const kube::ObjectKey& key() const override { return key_; }
  std::stop_token stop() const override { return {}; }
  void Wrote(const kube::StoreProgress&, std::uint64_t) override {}

 private:
  const kube::ObjectKey key_;
};

class KeysApp {
 public:
  KeysApp(const KeysOptions& options, Clock& clock, Random& random, kube::Api& api, Metrics& metrics)
      : options_(options),
        clock_(clock),
        random_(random),
        api_(api),
        metrics_(metrics),
        facts_(options.rules.region, clock),
        hsm_(options.hsm, options.pin_file, options.state_dir + "/refused-pin", pkcs11::OpenToken, clock),
        ring_(hsm_, options.rules.region, clock),
        sessions_(clock, crypto::SecretBytes),
        queue_(clock, random, metrics),
        runner_(queue_, clock, random, metrics),
        events_(api, clock, random, metrics, "rempart.dev/keys", ProcessIdentity(random)),
        service_({facts_, api, hsm_, ring_, sessions_, uses_, clock, metrics},
                 {.audience = options.audience,
                  .rules = options.rules,
                  .changed = [this](const kube::ObjectKey& key) { wake_->Now(key); }}),
        reconciler_(facts_, ring_, uses_, api, events_, clock, options.rules,
                    [this](const keys::LedgerEntry& entry) { return service_.RecordMade(entry); }) {
    wake_ = runner_.AddController(
        {"tenantkey", [this](kube::ReconcileContext& context) { return reconciler_.Reconcile(context); }});
    keys::WakeKeys(facts_, *wake_);
    facts_.pods.AddListener([this](const keys::PodPtr& before, const keys::PodPtr& after) {
      if (before && (!after || after->meta.uid != before->meta.uid)) sessions_.EndPod(before->meta.uid);
    });
  }

  int Run(const std::stop_token& stop) {
    const auto servers = ServeHealthAndMetrics(
        options_, [this] { return Awaited(); }, metrics_);
    if (!servers) return CannotListen(servers.error());
    keys::VaultApi vault(service_, clock_, random_, {.version = VersionText(), .cluster = options_.rules.region});
    auto clients = Listen(vault);
    if (!clients) return CannotListen(clients.error());
    log::Info("serving keys", {{"region", options_.rules.region}, {"port", (*clients)->port()}});
    if (!options_.rules.check_addresses) log::Warn("tokens are taken from any address (--check-addresses=false)");

    std::stop_source working;  // what was done last is still written
    std::vector<std::jthread> threads;
    threads.emplace_back([this, token = working.get_token()] { facts_.Watch(api_, random_, metrics_, token); });
    threads.emplace_back([this, token = working.get_token()] { events_.Run(token); });
    threads.emplace_back([this, token = working.get_token()] {
      if (facts_.AwaitSynced(token)) runner_.Run(kWorkers, token);
    });
    const bool asked = Maintain(stop);

    clients->reset();  // nobody is answered from here on
    service_.Tick(true);
    queue_.ShutDown();
    working.request_stop();
    threads.clear();  // joins
    WriteUses();
    return asked ? 0 : 1;
  }

 private:
  static int CannotListen(const Error& error) {
    log::Error("cannot listen", {{"error", error}});
    return 1;
  }

  Result<std::unique_ptr<http::Service>> Listen(keys::VaultApi& vault) {
    http::ServiceOptions options;
    options.address = options_.listen;
    options.certificate_file = options_.certificate_file;
    options.key_file = options_.certificate_key_file;
    options.error_body = keys::VaultApi::ErrorBody;
    options.limits.bodies_bytes = kBodies;
    return http::Service::Listen(
        std::move(options),
        [&vault](const http::ServiceRequest& request, std::stop_token ending) {
          return vault.Answer(request, std::move(ending));
        },
        metrics_);
  }

  std::string Awaited() {
    const Status ready = service_.Ready();
    return ready ? "" : "what keys need: " + ready.error().message;
  }

  // Until it is stopped; false where only another process can go on.
  bool Maintain(const std::stop_token& stop) {
    MonoTime counted = clock_.Mono();
    do {
      if (const Duration stuck = hsm_.Stuck(); stuck > kStuck) {
        log::Error(
            "calls to the HSM do not come back, and no other gets through: ending, so that another process begins",
            {{"for", FormatDuration(stuck)}});
        return false;
      }
      if (facts_.restored()) {
        log::Error("who may use a key is of another past now: ending, so that another process begins");
        return false;
      }
      if (hsm_.Keep()) Open();
      service_.Tick();
      if (clock_.Mono() - counted < kCount) continue;
      counted = clock_.Mono();
      for (const kube::ObjectKey& key : uses_.Close()) wake_->Now(key);
    } while (clock_.SleepFor(kLook, stop));
    return true;
  }

  // What needs the HSM once, and is then there.
  void Open() {
    if (!ring_.loaded()) {
      if (const Status loaded = ring_.Load(); !loaded)
        return Say("the HSM's keys cannot be listed yet", loaded.error());
      for (const api::TenantKeyPtr& key : facts_.keys.List()) wake_->Now(key->meta.key);
    }
    if (ledger_) return;
    if (const Status opened = OpenLedger(); !opened) return Say("the ledger cannot be opened yet", opened.error());
    said_.clear();
  }

  void Say(const char* what, const Error& error) {
    if (std::exchange(said_, error.message) != error.message) log::Error(what, {{"error", error}});
  }

  Result<crypto::PublicKey> LedgerKey(const std::string& label) {
    auto der = hsm_.PublicKey(label);
    if (!der && der.error().kind == ErrorKind::kNotFound) {
      if (Status made = hsm_.Make(label, pkcs11::KeyType::kEcP256); !made) return Fail(std::move(made).error());
      log::Info("a key that signs the ledger was made in the HSM");
      der = hsm_.PublicKey(label);
    }
    if (!der) return Fail(std::move(der).error());
    return crypto::PublicKey::FromDer(*der);
  }

  Status OpenLedger() {
    const std::string label = keys::LedgerKeyLabel(options_.rules.region);
    const auto key = LedgerKey(label);
    if (!key) return Fail(key.error());
    // For whoever verifies the ledger, see docs/ledger.md.
    const auto file = keys::WriteLedgerKey(options_.state_dir, *key);
    if (!file) return Fail(file.error());
    keys::LedgerOptions options;
    options.folder = options_.state_dir + "/ledger";
    options.sign = [this, label](std::string_view text) { return hsm_.Sign(label, crypto::Sha256(text)); };
    options.key_id = key->id();
    auto ledger = keys::Ledger::Open(std::move(options), clock_, metrics_);
    if (!ledger) return Fail(std::move(ledger).error());
    keys::LedgerEntry start;
    start.event = "start";
    start.region = options_.rules.region;
    if (Status written = (*ledger)->Append(start); !written) return written;
    ledger_ = std::move(*ledger);
    log::Info("the ledger is open", {{"folder", options_.state_dir + "/ledger"},
                                     {"last", ledger_->head().number},
                                     {"key", key->id()},
                                     {"key_file", *file}});
    service_.Open(*ledger_);
    return {};
  }

  void WriteUses() {
    for (const kube::ObjectKey& key : uses_.Close()) {
      LastLook last(key);
      if (!reconciler_.Reconcile(last)) return;
    }
  }

  const KeysOptions& options_;
  Clock& clock_;
  Random& random_;
  kube::Api& api_;
  Metrics& metrics_;
  keys::ClusterFacts facts_;
  keys::Hsm hsm_;
  keys::KeyRing ring_;
  keys::Sessions sessions_;
  keys::UseCounts uses_;
  std::optional<kube::Waker> wake_;
  kube::Queue queue_;
  kube::Runner runner_;
  kube::EventSender events_;
  std::unique_ptr<keys::Ledger> ledger_;  // before the service, which writes into it
  keys::KeyService service_;
  keys::KeyReconciler reconciler_;
  std::string said_;
};

}  // namespace

int RunKeys(const KeysOptions& options, Clock& clock, Random& random, std::stop_token stop) {
  log::Info("rempart-keys", {{"version", VersionText()}});
  Metrics metrics;
  const auto cluster = ConnectToCluster("rempart-keys", options.kubeconfig, options.context, clock, random, metrics);
  if (!cluster) {
    log::Error("cannot set up the client of the API server", {{"error", cluster.error()}});
    return 1;
  }
  return KeysApp(options, clock, random, *cluster->api, metrics).Run(stop);
}

}  // namespace rempart
