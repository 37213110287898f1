// ServiceStores' wrapped stores: one for each root key.

#include <fmt/format.h>
#include <algorithm>
#include <filesystem>
#include "operator/keys/model/key_label.h"
#include "operator/main/keys/service_stores.h"
#include "src/base/printable.h"

namespace rempart {

std::vector<ServiceStores::WrappedPtr> ServiceStores::MakeWrappedStores(kube::Api& api) const {
  std::vector<WrappedPtr> stores;
  const std::string copies = options_.state_dir + kWrappedCopiesFolder;
  const std::string& region = options_.rules.region;
  for (const keys::StorePlan::Root& planned : plan_.roots) {
    // In a new cluster, a former root has no objects until a backup is restored, so it creates its wrapping key too.
    stores.push_back(std::make_shared<keys::WrappedStore>(
        *std::ranges::find(root_keys_, planned.id, &keys::Root::id),
        keys::WithVolumeCopies(keys::ClusterObjects(api, region, planned.id), copies + planned.copies),
        keys::WrappedOptions{region, options_.root_grace, true}, clock_));
  }
  // No destruction would reach the copies of another root. The cluster still has its objects.
  std::error_code ignored;
  for (const std::string& folder : plan_.unlisted_copies) std::filesystem::remove_all(copies + folder, ignored);
  return stores;
}

void ServiceStores::AddFormerRoots() {
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    const WrappedPtr& store = roots_[i];
    if (store == wrapped_) continue;
    if (wrapped_) uncopied_.push_back(store);
    all_.Add({.name = plan_.roots[i].name, .open = [store]() -> Result<keys::TokenPtr> {
                if (const Status open = store->Probe(); !open) return Fail(open.error());
                return store;
              }});
  }
}

// The originals stay, because replicas that have not restarted yet use them. Ledger keys and anchors are copied for
// replicas that are stopped.
Status ServiceStores::CopyFormerRoots() {
  for (auto former = uncopied_.begin(); former != uncopied_.end();) {
    if (!(*former)->Probe()) {
      ++former;
      continue;
    }
    for (const std::string prefix :
         {"rempart/", "rempart-grant/", "rempart-login/", "rempart-ledger/", "rempart-anchor/"}) {
      const auto theirs = (*former)->List(prefix);
      const auto own = theirs ? wrapped_->List(prefix) : theirs;
      if (!own) return Fail(own.error());
      if (prefix == "rempart-anchor/" && !own->empty()) continue;  // they have moved on
      for (const std::string& label : *theirs) {
        if (std::ranges::binary_search(*own, label)) continue;
        if (Status copied = wrapped_->CopyFrom(**former, label); !copied) return copied;
      }
    }
    former = uncopied_.erase(former);
  }
  return {};
}

std::string ServiceStores::RootCountries() const {
  std::set<std::string> countries;
  for (const WrappedPtr& store : roots_) countries.insert(store->root().country);
  countries.erase("");
  return fmt::format("{}", fmt::join(countries, ", "));
}

Result<ServiceStores::WrappedPtr> ServiceStores::StoreWithRoot(const std::string& id) const {
  for (const WrappedPtr& store : roots_)
    if (store->root().id == id) return store;
  return Fail(Error::Invalid("the backup does not open: add its root key to keys.formerRoots (--former-root): " +
                             Printable(id, 300)));
}

Result<ServiceStores::WrappedPtr> ServiceStores::OpenWrappedBackup(const keys::TokenBackup& backup) const {
  auto known = StoreWithRoot(backup.label);
  if (!known) return known;
  auto copy =
      std::make_shared<keys::WrappedStore>((*known)->root(), keys::BackupObjects(backup.files),
                                           keys::WrappedOptions{options_.rules.region, options_.root_grace}, clock_);
  if (const Status open = copy->Probe(); !open) return Fail(open.error());
  return copy;
}

Result<std::vector<keys::TokenBackup>> ServiceStores::ExportWrapped() {
  std::vector<keys::TokenBackup> tokens;
  for (const WrappedPtr& store : roots_) {
    if (wrapped_ && store != wrapped_) continue;  // its keys are copied
    const auto objects = store->objects().List("");
    if (!objects) return Fail(objects.error());
    tokens.push_back(
        {.label = store->root().id, .folder = keys::kWrappedFolder, .files = keys::AsBackupFiles(*objects)});
  }
  return tokens;
}

Status ServiceStores::ImportWrapped(const keys::TokenBackup& backup, std::set<std::string> labels) {
  const auto copy = OpenWrappedBackup(backup);
  if (!copy) return Fail(copy.error());
  const WrappedPtr target = wrapped_ ? wrapped_ : StoreWithRoot(backup.label).value();
  for (const char* prefix : {"rempart-grant/", "rempart-login/"})
    for (const std::string& label : (*copy)->List(prefix).value_or(std::vector<std::string>())) labels.insert(label);
  // A service that waited for its keys has no ledger key yet, and takes the one that auditors know.
  if (const std::string ledger = keys::LedgerKeyLabel(options_.rules.region); (*copy)->Has(ledger).value_or(false))
    labels.insert(ledger);
  for (const std::string& label : labels)
    if (Status copied = target->CopyFrom(**copy, label); !copied) return copied;
  return {};
}

}  // namespace rempart
