// Opens the key service's stores: the current one, former HSMs, and the SoftHSM tokens on its volume.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include "operator/keys/admin/admin_api.h"
#include "operator/keys/hsm/hsm.h"
#include "operator/keys/hsm/key_stores.h"
#include "operator/keys/wrapped/wrapped_store.h"
#include "operator/main/keys/keys_options.h"

namespace rempart {

// Owned by the application; `options`, `api` and `clock` outlive it. Keep and CheckToken are for the thread that
// maintains the service. All else is thread-safe.
class ServiceStores {
 public:
  // Changes SoftHSM's PIN if that is due.
  ServiceStores(const KeysOptions& options, kube::Api& api, Clock& clock);

  pkcs11::Token& current() { return wrapped_ ? static_cast<pkcs11::Token&>(*wrapped_) : hsm_; }
  keys::KeyStores& all() { return all_; }
  bool embedded() const { return options_.root.empty() && IsSoftHsm(options_.hsm.module); }
  std::string RootCountries() const;  // see Heartbeat
  bool pin_changed() const { return pin_changed_; }

  // OK once the current store is open, and each former one has been tried. Call it every few seconds.
  Status Keep();

  // See CheckReplicaToken. `needed` fails until the TenantKeys are listed. MayServe returns the last verdict.
  Status CheckToken(const std::function<Result<std::vector<keys::NeededVersions>>()>& needed);
  Status MayServe() const;

  // Sets the members that concern the stores.
  void Provide(keys::AdminDeps& deps);

 private:
  TokenAddress SoftHsmAt(const std::string& folder) const;
  void AddVolumeStore(const std::string& name, const std::string& folder);
  Status FindFormerSoftHsm();
  void MarkVolumeStores();
  // These are in service_roots.cc.
  using WrappedPtr = std::shared_ptr<keys::WrappedStore>;
  std::vector<WrappedPtr> MakeWrappedStores(kube::Api& api) const;
  void AddFormerRoots();
  Status CopyFormerRoots();
  Result<WrappedPtr> StoreWithRoot(const std::string& id) const;
  Result<WrappedPtr> OpenWrappedBackup(const keys::TokenBackup& backup) const;
  Result<std::vector<keys::TokenBackup>> ExportWrapped() const;
  Status ImportWrapped(const keys::TokenBackup& backup, std::set<std::string> labels);

  // Opens a copy of the backup's token, which is in the state folder meanwhile. One thread at a time.
  Status WithCopyOf(const keys::TokenBackup& backup, const std::function<Status(pkcs11::Token&)>& use);

  const KeysOptions& options_;
  Clock& clock_;
  const int replica_;
  const bool pin_changed_;
  keys::Hsm hsm_;
  const std::vector<WrappedPtr> roots_;  // the current one first
  const WrappedPtr wrapped_;             // the current store, or null if that is hsm_
  std::vector<WrappedPtr> uncopied_;
  keys::KeyStores all_;
  bool searched_ = false, marked_ = false;
  mutable std::shared_mutex mutex_;
  Status may_serve_;  // guarded by mutex_
};

}  // namespace rempart
