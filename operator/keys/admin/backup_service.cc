#include "operator/keys/admin/backup_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <ranges>
#include <system_error>
#include <utility>

#include "operator/keys/admin/staged_restore.h"
#include "operator/keys/ledger/ledger_endorsement.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/label_file.h"
#include "src/base/json_members.h"
#include "src/base/log.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/crypto/digest.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kMaxUnconfirmedBackups = 4, kMaxReportedFromBackup = 51;

Result<TokenBackup> ReadStableToken(const std::string& path, const std::string& label,
                                    const BackupService::Progress& progress) {
  TokenBackup token{.label = label, .folder = std::filesystem::path(path).filename()};
  // No key is created meanwhile, but SoftHSM rewrites files in place at a login and when the ledger's anchor moves.
  constexpr int kMaxReads = 6;
  for (int i = 0; i < kMaxReads; ++i) {
    progress();
    auto files = ReadTokenContent(path);
    if (!files) return Fail(std::move(files).error());
    if (i > 0 && *files == token.files) return token;
    token.files = *std::move(files);
  }
  return Fail(Error::Transient("the token's files keep changing: try again"));
}

}  // namespace

std::string NameSome(const std::vector<std::string>& keys) {
  return Printable(fmt::format("{}", fmt::join(keys, "; ")), 600);
}

std::vector<StoreContent> BackupService::ReadStores(const Progress& progress) const {
  return WithProgress(progress, [this] { return deps_.stores.Contents(); });
}

Result<TokenBackup> BackupService::ReadTokens(const std::vector<StoreContent>& stores, const Progress& progress) const {
  std::vector<Result<TokenBackup>> tokens;
  if (options_.embedded_hsm) {
    const auto folders = FindTokenFolders(options_.token_folder, options_.token_label);
    if (!folders) return Fail(folders.error());
    if (folders->size() != 1) {
      return Fail(Error::Conflict(fmt::format("{} has {} tokens with the label {}, and a backup needs exactly one",
                                              options_.token_folder, folders->size(), options_.token_label)));
    }
    tokens.push_back(ReadStableToken(options_.token_folder + "/" + folders->front(), options_.token_label, progress));
  }
  auto wrapped = WithProgress(progress, [this] { return deps_.stores.ExportWrapped(); });
  if (!wrapped) return Fail(std::move(wrapped).error());
  std::ranges::move(*wrapped, std::back_inserter(tokens));
  for (const StoreContent& store : stores) {
    const std::string label = store.folder.empty() ? "" : TokenLabelIn(store.folder);
    if (!label.empty()) tokens.push_back(ReadStableToken(store.folder, label, progress));
  }
  if (tokens.empty())
    return Fail(
        Error::Conflict("the keys are not in the embedded SoftHSM: back up and restore with the HSM's own tools"));
  for (const auto& token : tokens)
    if (!token) return token;
  TokenBackup backup = *std::move(tokens.front());
  for (std::size_t i = 1; i < tokens.size(); ++i) backup.former.push_back(*std::move(tokens[i]));
  backup.region = options_.region;
  backup.created = deps_.clock.Now();
  if (const Json all = ReadEndorsements(options_.state_dir); !all.empty()) backup.endorsements = CompactJson(all);
  return backup;
}

Result<BackupService::OpenedBackup> BackupService::Open(const TokenBackup& backup, const Progress& progress) const {
  OpenedBackup opened;
  for (std::size_t i = 0; i <= backup.former.size(); ++i) {
    const TokenBackup& token = i == 0 ? backup : backup.former[i - 1];
    auto labels = WithProgress(progress, [&] { return deps_.stores.Open(token); });
    if (!labels && i == 0) return Fail(std::move(labels).error());
    if (!labels) {
      opened.problems.push_back("the keys of a former store: " + labels.error().message);
      continue;
    }
    opened.labels.insert(labels->begin(), labels->end());
    opened.tokens.push_back({&token, *std::move(labels)});
  }
  return opened;
}

std::set<std::string> BackupService::LabelsInVendorHsms(const std::vector<StoreContent>& stores) const {
  std::set<std::string> labels;
  for (const StoreContent& store : stores) {
    const bool covered = store.name.empty() ? options_.embedded_hsm : !store.folder.empty();
    if (!covered && store.labels && store.protection != pkcs11::kWrapped)
      labels.insert(store.labels->begin(), store.labels->end());
  }
  return labels;
}

Result<std::string> BackupService::Take(bool force, const Progress& progress) {
  const std::scoped_lock lock(mutex_);
  Result<TokenBackup> backup = Fail(Error::Transient("a key is being created: try again"));
  ExpectedKeys expected;
  const auto stores = ReadStores(progress);
  deps_.stores.WhileUnchanged([&] {
    expected = deps_.expected_keys();  // first, since other replicas may create wrapped keys meanwhile
    backup = ReadTokens(stores, progress);
  });
  if (!backup) return Fail(std::move(backup).error());
  // The copy is listed, not the HSM, which keeps keys in memory after their files are lost.
  const auto opened = Open(*backup, progress);
  if (opened) {
    std::set<std::string> safe = LabelsInVendorHsms(stores);
    safe.insert(opened->labels.begin(), opened->labels.end());
    backup->inventory = KeyInventory{opened->labels, expected.destroyed};
    backup->missing = KeysMissingFrom(safe, expected);
    std::ranges::copy(opened->problems, std::back_inserter(backup->missing));
  } else {
    backup->missing = {"possibly all keys: " + opened.error().message};
  }
  if (!force && !backup->missing.empty()) {
    return Fail(
        Error::Conflict("the backup would lack keys (" + NameSome(backup->missing) +
                        "): keep your earlier backups. Upgrade the kubectl plugin to back up the remaining keys"));
  }
  auto bytes = EncodeBackup(*backup);
  if (bytes && opened) taken_.emplace_back(crypto::Sha256Hex(*bytes), opened->labels);
  if (taken_.size() > kMaxUnconfirmedBackups) taken_.pop_front();
  return bytes;
}

Status BackupService::NoteSaved(const std::string& sha256) {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(taken_, sha256, [](const auto& one) { return one.first; });
  if (found == taken_.end())
    return Fail(Error::Conflict("sha256: this key service process has not created a backup with this checksum"));
  return NoteBackedUp(found->second);
}

Status BackupService::NoteBackedUp(const std::set<std::string>& labels) const {
  Status noted = AddToLabelFile(options_.state_dir + kBackedUpKeysFile, labels);
  return noted ? deps_.stores.ShareBackup(labels) : noted;
}

// Returns the whole file after its last piece.
Result<std::optional<std::string>> BackupService::Receive(const BackupPiece& piece) {
  if (piece.size > kMaxBackupBytes || piece.offset > piece.size || piece.bytes.size() > piece.size - piece.offset) {
    return Fail(Error::Invalid(
        fmt::format("size: a backup must be at most {} MiB, and each uploaded chunk must be within its size",
                    kMaxBackupBytes >> 20U)));
  }
  if (piece.offset == 0) {
    upload_.clear();
    upload_sha256_ = piece.sha256;
  }
  if (piece.sha256 != upload_sha256_ || piece.offset > upload_.size())
    return Fail(Error::Conflict("the upload was interrupted by a restart or by another upload: run it again"));
  upload_.resize(piece.offset);  // a piece may be sent twice
  upload_ += piece.bytes;
  if (upload_.size() < piece.size) return std::nullopt;
  std::string bytes = std::exchange(upload_, {});
  if (crypto::Sha256Hex(bytes) != piece.sha256) return Fail(Error::Invalid("sha256: the upload is damaged"));
  return bytes;
}

Result<TokenBackup> BackupService::Decode(std::string_view bytes) const {
  auto backup = DecodeBackup(bytes);
  if (!backup || backup->region == options_.region) return backup;
  return Fail(Error::Invalid(fmt::format(
      "the backup is from the region {}, but this key service serves {}: install it with the backup's --region",
      Printable(backup->region, 100), options_.region)));
}

ExpectedKeys BackupService::ExpectedWith(const TokenBackup& backup) const {
  ExpectedKeys expected = deps_.expected_keys();
  if (backup.inventory) {
    expected.labels.insert(backup.inventory->keys.begin(), backup.inventory->keys.end());
    expected.destroyed.insert(backup.inventory->destroyed.begin(), backup.inventory->destroyed.end());
  }
  return expected;
}

BackupReport BackupService::Examine(std::string_view bytes, const TokenBackup& backup, const OpenedBackup& opened,
                                    std::set<std::string> elsewhere, const ExpectedKeys& expected) {
  elsewhere.insert(opened.labels.begin(), opened.labels.end());
  BackupReport report{crypto::Sha256Hex(bytes), backup.created, opened.labels, KeysMissingFrom(elsewhere, expected),
                      DestroyedKeysIn(opened.labels, expected)};
  // `expected` has the inventory, so it shows whether a store that does not open has any key of its own.
  if (!backup.inventory || !report.missing.empty())
    std::ranges::copy(opened.problems, std::back_inserter(report.missing));
  // In a new cluster, no TenantKey shows what is needed yet.
  for (const std::string& text : backup.missing | std::views::take(kMaxReportedFromBackup)) {
    if (!std::ranges::contains(report.missing, text))
      report.missing.push_back(Printable(text, 400) + " (already missing at backup time)");
  }
  return report;
}

Result<std::optional<BackupReport>> BackupService::Verify(const BackupPiece& piece, const Progress& progress) {
  const std::scoped_lock lock(mutex_);
  const auto bytes = Receive(piece);
  if (!bytes) return Fail(bytes.error());
  if (!*bytes) return std::nullopt;
  const auto backup = Decode(**bytes);
  const auto opened = backup ? Open(*backup, progress) : Fail(backup.error());
  if (!opened) return Fail(opened.error());
  if (Status noted = NoteBackedUp(opened->labels); !noted) return Fail(std::move(noted).error());
  return Examine(**bytes, *backup, *opened, LabelsInVendorHsms(ReadStores(progress)), ExpectedWith(*backup));
}

Json BackupService::DescribeStores(const Progress& progress) const {
  const auto stores = ReadStores(progress);
  const ExpectedKeys expected = deps_.expected_keys();
  Json list = Json::array(), unused = Json::array();
  const auto describe = [&](const StoreContent& store, const std::vector<std::string>& needed_for) -> Json& {
    return list.emplace_back(Json{{"name", store.name.empty() ? "current" : store.name},
                                  {"protection", store.protection},
                                  {"versions", store.labels ? store.labels->size() : 0},
                                  {"problem", store.labels ? "" : store.labels.error().message},
                                  {"neededFor", needed_for}});
  };
  describe(stores.front(), {});
  for (const StoreContent& store : stores | std::views::drop(1))
    describe(store, VersionsOnlyIn(store.name, stores, expected))["logins"] = deps_.logins(store.name);
  for (const StoreContent& copies : deps_.stores.Copies())
    describe(copies, VersionsOnlyInCopies(copies, stores, expected))["rootKeyMissing"] = true;
  std::map<std::string, std::vector<KeyLabel>> by_key;
  for (const std::string& text : expected.unused)
    if (auto label = ReadKeyLabel(text)) by_key[KeyIdOf(text)].push_back(*std::move(label));
  for (const auto& [id, versions] : by_key) {
    const KeyLabel& first = *std::ranges::min_element(versions, {}, &KeyLabel::created);
    unused.push_back({{"namespace", first.ns},
                      {"name", first.name},
                      {"keyUID", first.key_uid},
                      {"algorithm", ToString(first.algorithm)},
                      {"versions", versions.size()},
                      {"created", FormatTime(first.created)}});
  }
  return {{"stores", std::move(list)}, {"deleted", std::move(unused)}, {"problem", expected.problem}};
}

Status BackupService::NoteDestroyed(std::string_view labels) {
  std::set<std::string> given;
  for (const auto line : std::views::split(labels, '\n')) {
    const std::string text(line.begin(), line.end());
    if (text.empty()) continue;
    if (const auto label = ReadKeyLabel(text); !label || label->region != options_.region)
      return Fail(Error::Invalid(Printable(text, 300) + " is not a key of the region " + options_.region));
    given.insert(text);
  }
  const std::scoped_lock lock(mutex_);
  return AddToLabelFile(options_.state_dir + kDestroyedKeysFile, given);
}

Result<std::string> BackupService::ReadReplaced(const std::string& name) const {
  const auto names = ListReplacedTokens(options_.state_dir);
  if (!names) return Fail(names.error());
  if (!std::ranges::contains(*names, name)) return Fail(Error::Invalid("path: give a replaced token, as listed"));
  return ReadFile(options_.state_dir + "/" + name, kMaxBackupBytes);
}

Status BackupService::RemoveReplaced(const std::string& name, const std::string& sha256) {
  const std::scoped_lock lock(mutex_);
  const auto bytes = ReadReplaced(name);
  if (!bytes) return Fail(bytes.error());
  if (crypto::Sha256Hex(*bytes) != sha256) return Fail(Error::Conflict("sha256: your copy of " + name + " differs"));
  std::error_code error;
  std::filesystem::remove(options_.state_dir + "/" + name, error);
  return error ? Fail(Error::Transient("remove " + name + ": " + error.message())) : Status();
}

}  // namespace rempart::keys
