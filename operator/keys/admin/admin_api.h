// The key service's routes for `kubectl rempart`: backup, restore, ledger export, and tenants' own records.
// admin_protocol.h has the wire format. Kubernetes RBAC authorizes each call.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "operator/keys/admin/backup_loss.h"
#include "operator/keys/admin/token_backup.h"
#include "operator/keys/ledger/ledger.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/http/server/https_server.h"
#include "src/kube/api.h"

namespace rempart::keys {

struct AdminOptions {
  std::string region;
  std::string audience;  // the service's --audience; tokens must be for this plus "-admin"
  std::string state_dir;
  std::string token_label;
  std::string token_folder;   // SoftHSM's directories.tokendir
  bool embedded_hsm = false;  // the current store is SoftHSM, in that folder
  int replica = 0;
};

// The references outlive the AdminApi. The functions are called from request threads, several at a time.
struct AdminDeps {
  kube::Api& api;
  Clock& clock;
  // Appends to the ledger, or counts a repeat. An error while the ledger is not open.
  std::function<Status(LedgerEntry)> record;
  // Runs the function while no key is being created, also if the HSM is not open.
  std::function<void(const std::function<void()>&)> while_unchanged;
  std::function<std::vector<StoreContent>()> stores;  // with tenants' keys; see KeyStores::Contents
  std::function<void(bool)> freeze;                   // see KeyStores::Freeze
  std::function<ExpectedKeys()> expected_keys;        // must not wait for the HSM
  // Opens a copy of one token with the service's PINs, and returns the labels of the tenants' key versions that work.
  // One call at a time. Errors: kInvalid if the backup is at fault.
  std::function<Result<std::set<std::string>>(const TokenBackup&)> open_backup;
  // Has that token's ledger key endorse the current one; with `mutual`, also the reverse. One call at a time.
  std::function<Status(const TokenBackup&, bool mutual)> endorse;
  std::function<Result<std::vector<TokenBackup>>()> export_wrapped = [] { return std::vector<TokenBackup>(); };
  // Creates these tenants' keys of a wrapped store's backup. One call at a time.
  std::function<Status(const TokenBackup&, const std::set<std::string>& labels)> import_wrapped;
  std::function<std::optional<WallTime>(const std::string& ns)> namespace_created;  // nothing: no such namespace
  std::function<std::vector<int>()> replicas;                                       // ordinals; may be empty
  std::function<void()> restart;  // asks the service to stop and start again; returns at once
};

// Owned by the application, and outlives the HTTPS server. Thread-safe.
class AdminApi {
 public:
  AdminApi(AdminDeps deps, AdminOptions options);
  ~AdminApi();
  AdminApi(const AdminApi&) = delete;
  AdminApi& operator=(const AdminApi&) = delete;

  static bool Matches(std::string_view target);
  http::ServiceReply Answer(const http::ServiceRequest& request, const std::stop_token& stop);

 private:
  class Routes;
  std::unique_ptr<Routes> routes_;
};

}  // namespace rempart::keys
