#include "operator/main/keys/service_stores.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include "operator/keys/admin/folder_entries.h"
#include "operator/keys/admin/staged_restore.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/replica_token.h"
#include "operator/keys/model/signatures.h"
#include "operator/keys/rsa_stager.h"
#include "src/base/log.h"
#include "src/base/write_file.h"
#include "src/crypto/digest.h"
#include "src/pkcs11/token_files.h"

namespace rempart {
namespace {

constexpr char kBackupCopyFolder[] = "/.backup-check", kRefusedPinFile[] = "/refused-pin";

// See VolumeContent::softhsm_in_use.
constexpr char kSoftHsmInUseFile[] = "/softhsm-in-use";

void RemoveIfPresent(const std::string& path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

bool KeyWorks(pkcs11::Token& token, const std::string& text) {
  const auto label = keys::ReadKeyLabel(text);
  if (!label) return false;
  const std::string digest = crypto::Sha256(text);
  switch (keys::KeyTypeOf(label->algorithm)) {
    case pkcs11::KeyType::kAes256:
      return token.Encrypt(text, digest, text).has_value();
    case pkcs11::KeyType::kHmac:
      return token.Hmac(text, crypto::Hash::kSha256, digest).has_value();
    case pkcs11::KeyType::kEcP256:
      return token.Sign(text, digest) && token.PublicKey(text);
    default:
      return token.SignRsa(text, digest, keys::RsaSigningScheme(label->algorithm, {})) && token.PublicKey(text);
  }
}

Status AddLabels(pkcs11::Token& token, const std::string& prefix, std::set<std::string>& labels) {
  const auto listed = token.List(prefix);
  if (!listed) return Fail(listed.error());
  labels.insert(listed->begin(), listed->end());
  return {};
}

std::vector<keys::Root> MakeRoots(const KeysOptions& options) {
  std::vector<keys::Root> roots;
  const auto add = [&](const std::string& uri) {
    roots.push_back(MakeRoot(uri, options.state_dir, options.hsm.pin_retry).value());  // the flag has checked it
  };
  if (!options.root.empty()) add(options.root);
  std::ranges::for_each(options.former_roots, add);
  return roots;
}

keys::StoreFlags ReadStoreFlags(const KeysOptions& options, const std::vector<keys::Root>& roots) {
  const auto is_softhsm = [](const std::string& uri) {
    return IsSoftHsm(ParseTokenUri(uri).value_or(TokenAddress()).options.module);
  };
  keys::StoreFlags flags{.region = options.rules.region,
                         .module_is_softhsm = IsSoftHsm(options.hsm.module),
                         .root = options.root.empty() ? "" : roots.front().id,
                         .names_softhsm = is_softhsm(options.root) ||
                                          std::ranges::any_of(options.former.uris, is_softhsm) ||
                                          std::ranges::any_of(options.former_roots, is_softhsm)};
  for (const keys::Root& root : roots) flags.former_roots.push_back(root.id);
  return flags;
}

keys::VolumeContent ReadVolume(const std::string& state_dir) {
  std::error_code ignored;
  return {.copies = keys::FolderEntries(state_dir + kWrappedCopiesFolder).value_or(std::vector<std::string>()),
          .softhsm_has_keys = std::getenv("SOFTHSM2_CONF") != nullptr && !pkcs11::TokenFiles().WithKeys().empty(),
          .softhsm_in_use = std::filesystem::exists(state_dir + kSoftHsmInUseFile, ignored)};
}

}  // namespace

ServiceStores::ServiceStores(const KeysOptions& options, kube::Api& api, Clock& clock)
    : options_(options),
      clock_(clock),
      replica_(options.replica.value_or(0)),
      root_keys_(MakeRoots(options)),
      plan_(keys::PlanStores(ReadStoreFlags(options, root_keys_), ReadVolume(options.state_dir))),
      pin_changed_(embedded() && AdoptPin(options.hsm, options.pin_file, options.former.pin_files)),
      hsm_(options.hsm, options.pin_file, options.state_dir + kRefusedPinFile, pkcs11::OpenToken, clock),
      unlisted_(options.state_dir + kWrappedCopiesFolder, plan_.unlisted_copies),
      roots_(MakeWrappedStores(api)),
      wrapped_(options.root.empty() ? nullptr : roots_.front()),
      all_(current(), clock, [this](const std::string& label) { return EraseCopiesOf(label); }) {
  // The token may have refused the new PIN before the former one was given.
  if (embedded() && !options.former.pin_files.empty()) RemoveIfPresent(options.state_dir + kRefusedPinFile);
  // After a crash, these copies would keep keys that are destroyed later.
  RemoveIfPresent(options.state_dir + kBackupCopyFolder);
  keys::RemoveUnfinishedStores(options.state_dir);
  pkcs11::TokenOptions current_hsm = options.hsm;
  if (wrapped_) current_hsm.label.clear();
  AddFormerHsms(options.former, current_hsm, options.state_dir, all_);
  AddFormerRoots();
  for (const auto& [name, folder] : keys::ListRestoredStores(options.state_dir)) AddVolumeStore(name, folder);
}

TokenAddress ServiceStores::SoftHsmAt(const std::string& folder) const {
  TokenAddress address{{.module = embedded() ? options_.hsm.module : kSoftHsmModule,
                        .label = keys::TokenLabelIn(folder),
                        .deadline = options_.hsm.deadline},
                       {options_.pin_file},
                       folder};
  std::ranges::copy(options_.former.pin_files, std::back_inserter(address.pin_files));
  return address;
}

void ServiceStores::AddVolumeStore(const std::string& name, const std::string& folder) {
  all_.Add({name, folder, [this, folder] {
              TokenAddress address = SoftHsmAt(folder);
              // Never a vendor's PIN, which could then be guessed offline from a backup.
              address.set_first_pin = embedded() || (wrapped_ && options_.former.uris.empty());
              return OpenInChild(address, options_.state_dir);
            }});
}

// The token stays where it is, so that `helm rollback` finds it.
Status ServiceStores::FindFormerSoftHsm() {
  using FormerSoftHsm = keys::StorePlan::FormerSoftHsm;
  const std::string note = options_.state_dir + kSoftHsmInUseFile;
  std::error_code ignored;
  // A full volume must not keep the token closed.
  if (embedded() && !std::filesystem::exists(note, ignored)) (void)WriteFile(note, "");
  if (plan_.softhsm == FormerSoftHsm::kNo) return {};
  // The module may be a proxy in front of this very token.
  if (Status open = current().Probe(); !open) return open;
  if (current().Limits().own_files) return {};
  if (plan_.softhsm == FormerSoftHsm::kUnlessMovedEarlier) {
    const auto moved_earlier = current().Has(keys::LedgerKeyLabel(options_.rules.region, replica_));
    if (!moved_earlier) return Fail(moved_earlier.error());
    if (*moved_earlier) return {};
    if (Status written = WriteFile(note, ""); !written) return written;
  }
  AddVolumeStore("softhsm", pkcs11::TokenFiles().WithKeys());
  return {};
}

void ServiceStores::MarkVolumeStores() {
  if (marked_ || embedded() || options_.replica != 0) return;
  const std::string label = keys::VolumeStoreLabel(options_.rules.region);
  const bool wanted = std::ranges::any_of(all_.Former(), [](const auto& store) { return !store.folder.empty(); });
  const auto there = current().Has(label);
  marked_ = there &&
            (*there == wanted || (wanted ? current().Make(label, pkcs11::KeyType::kAes256) : current().Destroy(label)));
}

Status ServiceStores::Keep() {
  Status open = wrapped_ ? wrapped_->Probe() : hsm_.Keep();
  if (open && !searched_) {
    open = FindFormerSoftHsm();
    searched_ = open.has_value();
  }
  all_.Keep();
  if (!open) return open;
  MarkVolumeStores();
  if (const Status copied = CopyFormerRoots(); !copied)
    log::Warn("cannot copy the keys of a former root yet", {{"error", copied.error()}});
  return open;
}

Status ServiceStores::CheckToken(const std::function<Result<std::vector<keys::NeededVersions>>()>& needed) {
  if (embedded() && replica_ == 0) return {};
  keys::ReplicaToken token{options_.rules.region, replica_, embedded()};
  Status listed = AddLabels(all_, keys::LedgerKeyLabel(token.region), token.labels);
  if (listed && replica_ > 0) listed = AddLabels(current(), keys::VolumeStoreLabel(token.region), token.labels);
  if (listed && !token.HasJoined()) {
    auto versions = needed();  // first, since a status names a version only after the store has it
    listed = versions ? AddLabels(all_, keys::LabelPrefix(token.region), token.labels) : Fail(versions.error());
    if (listed) token.needed = *std::move(versions);
  }
  if (!listed) return listed;
  Status verdict = keys::CheckReplicaToken(token);
  if (Status complete = all_.CheckComplete(); !verdict && !complete) verdict = std::move(complete);
  const std::scoped_lock lock(mutex_);
  return may_serve_ = std::move(verdict);
}

Status ServiceStores::MayServe() const {
  const std::shared_lock lock(mutex_);
  return may_serve_;
}

Status ServiceStores::WithCopyOf(const keys::TokenBackup& backup, const std::function<Status(pkcs11::Token&)>& use) {
  if (backup.wrapped()) {
    const auto opened = OpenWrappedBackup(backup);
    return opened ? use(*opened->copy) : Fail(opened.error());
  }
  const std::string copies = options_.state_dir + kBackupCopyFolder, folder = copies + "/" + backup.folder;
  Status done = keys::WriteTokenContent(folder, backup.files);
  if (done) {
    TokenAddress address = SoftHsmAt(folder);
    address.options.deadline = address.options.list_deadline;  // no tenant waits for it
    const auto token = OpenInChild(address, options_.state_dir);
    done = token ? use(**token) : Fail(Error::Invalid("the backup does not open: " + token.error().message));
  }
  RemoveIfPresent(copies);
  return done;
}

std::vector<keys::StoreContent> ServiceStores::Contents() {
  return all_.Contents(keys::LabelPrefix(options_.rules.region));
}

Result<std::set<std::string>> ServiceStores::Open(const keys::TokenBackup& backup) {
  std::set<std::string> labels;
  const Status tried = WithCopyOf(backup, [&](pkcs11::Token& token) {
    Status listed = AddLabels(token, keys::LabelPrefix(options_.rules.region), labels);
    std::erase_if(labels, [&](const std::string& label) { return !KeyWorks(token, label); });
    return listed;
  });
  if (!tried) return Fail(tried.error());
  return labels;
}

Status ServiceStores::Endorse(const keys::TokenBackup& backup, bool mutual) {
  return WithCopyOf(backup, [&](pkcs11::Token& token) {
    std::set<std::string> labels;
    Status done = AddLabels(token, keys::LedgerKeyLabel(options_.rules.region), labels);
    for (const std::string& label : labels) {
      if (done) done = EndorseLedgerKeyOf(current(), token, label, options_.state_dir);
      if (done && mutual) done = EndorseLedgerKeyOf(token, current(), label, options_.state_dir);
    }
    return done;
  });
}

}  // namespace rempart
