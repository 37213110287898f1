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
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/label_file.h"
#include "src/base/log.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/crypto/digest.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kMaxUnconfirmedBackups = 4, kMaxReportedFromBackup = 51;

// For an error message, which the client cuts at 1 KiB.
std::string NameSome(const std::vector<std::string>& keys) {
  return Printable(fmt::format("{}", fmt::join(keys, "; ")), 600);
}

}  // namespace

Status BackupService::CheckEmbedded() const {
  if (options_.embedded_hsm && !options_.token_folder.empty()) return {};
  return Fail(
      Error::Conflict("the keys are not in the embedded SoftHSM: back up and restore with the HSM's own tools"));
}

Result<TokenBackup> BackupService::ReadToken(const Progress& progress) const {
  const auto folders = FindTokenFolders(options_.token_folder, options_.token_label);
  if (!folders) return Fail(folders.error());
  if (folders->size() != 1) {
    return Fail(Error::Conflict(fmt::format("{} has {} tokens with the label {}, and a backup needs exactly one",
                                            options_.token_folder, folders->size(), options_.token_label)));
  }
  TokenBackup backup{options_.region, options_.token_label, deps_.clock.Now(), folders->front(), {}};
  // No key is created meanwhile, but SoftHSM rewrites files in place at a login and when the ledger's anchor moves.
  constexpr int kMaxReads = 6;
  for (int i = 0; i < kMaxReads; ++i) {
    progress();
    auto files = ReadTokenContent(options_.token_folder + "/" + backup.folder);
    if (!files) return Fail(std::move(files).error());
    if (i > 0 && *files == backup.files) return backup;
    backup.files = *std::move(files);
  }
  return Fail(Error::Transient("the token's files keep changing: try again"));
}

// A large token takes longer to open than a handler may run without progress.
Result<std::set<std::string>> BackupService::Open(const TokenBackup& backup, const Progress& progress) const {
  auto opening = std::async(std::launch::async, [&] { return deps_.open_backup(backup); });
  while (opening.wait_for(std::chrono::seconds(1)) != std::future_status::ready) progress();
  progress();
  return opening.get();
}

Result<std::string> BackupService::Take(bool force, const Progress& progress) {
  if (Status embedded = CheckEmbedded(); !embedded) return Fail(std::move(embedded).error());
  const std::scoped_lock lock(mutex_);
  Result<TokenBackup> backup = Fail(Error::Transient("a key is being created: try again"));
  ExpectedKeys expected;
  deps_.while_unchanged([&] {
    backup = ReadToken(progress);
    expected = deps_.expected_keys();
  });
  if (!backup) return Fail(std::move(backup).error());
  // The copy is listed, not the HSM, which keeps keys in memory after their files are lost.
  const auto labels = Open(*backup, progress);
  if (labels) {
    backup->inventory = KeyInventory{*labels, expected.destroyed};
    backup->missing = KeysMissingFrom(*labels, expected);
  } else {
    backup->missing = {"possibly all keys: " + labels.error().message};
  }
  if (!force && !backup->missing.empty()) {
    return Fail(Error::Conflict("the backup would lack keys (" + NameSome(backup->missing) +
                                "): keep your earlier backups. The current plugin saves the other keys"));
  }
  auto bytes = EncodeBackup(*backup);
  if (bytes && labels) taken_.emplace_back(crypto::Sha256Hex(*bytes), *labels);
  if (taken_.size() > kMaxUnconfirmedBackups) taken_.pop_front();
  return bytes;
}

Status BackupService::NoteSaved(const std::string& sha256) {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(taken_, sha256, [](const auto& one) { return one.first; });
  if (found == taken_.end()) return Fail(Error::Conflict("sha256: this process has taken no such backup"));
  return AddToLabelFile(options_.state_dir + kBackedUpKeysFile, found->second);
}

Status BackupService::CheckReplaceable() const {
  const Result<bool> has_keys = deps_.has_tenant_keys();
  if (has_keys && !*has_keys) return {};
  if (has_keys) {
    return Fail(Error::Conflict(
        "the token has tenants' keys, and those that are not in the backup would stop working: take a backup first, "
        "then restore with --force"));
  }
  // Labels are encrypted, so without the HSM only a token without any object is known to be unused.
  const auto folders = FindTokenFolders(options_.token_folder, options_.token_label);
  if (!folders) return Fail(folders.error());
  for (const std::string& name : *folders) {
    const auto files = ReadTokenContent(options_.token_folder + "/" + name);
    if (!files) return Fail(files.error());
    if (CountTokenObjects(*files) == 0) continue;
    return Fail(Error::Conflict("the token may have tenants' keys (" + has_keys.error().message +
                                "): restore with --force to replace it anyway"));
  }
  return {};
}

// The next start keeps a copy of the token that it replaces, and exits if it cannot.
Status BackupService::CheckKeepable() const {
  const auto folders = FindTokenFolders(options_.token_folder, options_.token_label);
  if (!folders) return Fail(folders.error());
  for (const std::string& name : *folders) {
    if (const auto files = ReadTokenContent(options_.token_folder + "/" + name); !files)
      return Fail(Error(files.error()).While("keep a copy of the token that the restore replaces"));
  }
  return {};
}

// Returns the whole file after its last piece.
Result<std::optional<std::string>> BackupService::Receive(const BackupPiece& piece) {
  if (Status embedded = CheckEmbedded(); !embedded) return Fail(std::move(embedded).error());
  if (piece.size > kMaxBackupBytes || piece.offset > piece.size || piece.bytes.size() > piece.size - piece.offset) {
    return Fail(Error::Invalid(
        fmt::format("size: a backup has at most {} MiB, and each piece lies within it", kMaxBackupBytes >> 20U)));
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
  if (!backup || (backup->region == options_.region && backup->label == options_.token_label)) return backup;
  return Fail(Error::Invalid(fmt::format(
      "the backup is of the region {} and the token {}, but this service has {} and {}: install it with the "
      "backup's --region and --hsm-token",
      Printable(backup->region, 100), Printable(backup->label, 100), options_.region, options_.token_label)));
}

Result<BackupReport> BackupService::Examine(std::string_view bytes, const TokenBackup& backup,
                                            const Progress& progress) const {
  auto labels = Open(backup, progress);
  if (!labels) return Fail(std::move(labels).error());
  ExpectedKeys expected = deps_.expected_keys();
  if (backup.inventory) {
    expected.labels.insert(backup.inventory->keys.begin(), backup.inventory->keys.end());
    expected.destroyed.insert(backup.inventory->destroyed.begin(), backup.inventory->destroyed.end());
  }
  BackupReport report{crypto::Sha256Hex(bytes), backup.created, *labels, KeysMissingFrom(*labels, expected),
                      DestroyedKeysIn(*labels, expected)};
  // In a new cluster, no TenantKey shows what is needed yet.
  for (const std::string& text : backup.missing | std::views::take(kMaxReportedFromBackup)) {
    if (std::ranges::find(report.missing, text) == report.missing.end())
      report.missing.push_back(Printable(text, 400) + " (when it was taken)");
  }
  return report;
}

Result<std::optional<BackupReport>> BackupService::Verify(const BackupPiece& piece, const Progress& progress) {
  const std::scoped_lock lock(mutex_);
  const auto bytes = Receive(piece);
  if (!bytes) return Fail(bytes.error());
  if (!*bytes) return std::nullopt;
  const auto backup = Decode(**bytes);
  auto report = backup ? Examine(**bytes, *backup, progress) : Fail(backup.error());
  if (!report) return Fail(std::move(report).error());
  if (Status noted = AddToLabelFile(options_.state_dir + kBackedUpKeysFile, report->labels); !noted)
    return Fail(std::move(noted).error());
  return *std::move(report);
}

Result<BackupReport> BackupService::Stage(std::string_view bytes, bool may_lack_keys, const Progress& progress) {
  const auto backup = Decode(bytes);
  if (!backup) return Fail(backup.error());
  progress();
  if (Status keepable = CheckKeepable(); !keepable) return Fail(std::move(keepable).error());
  auto report = Examine(bytes, *backup, progress);
  if (!report) return report;
  if (!may_lack_keys && !report->missing.empty())
    return Fail(Error::Conflict("these keys would stop working, so add --force: " + NameSome(report->missing)));
  Status staged = backup->inventory
                      ? AddToLabelFile(options_.state_dir + kDestroyedKeysFile, backup->inventory->destroyed)
                      : Status();
  if (staged) staged = StageRestore(options_.state_dir, bytes);
  return staged ? report : Fail(std::move(staged).error());
}

Result<std::optional<BackupReport>> BackupService::Restore(const BackupPiece& piece, bool force,
                                                           const Progress& progress) {
  const std::scoped_lock lock(mutex_);
  const auto bytes = Receive(piece);
  if (!bytes) return Fail(bytes.error());
  if (!*bytes) return std::nullopt;
  if (Status replaceable = force ? Status() : CheckReplaceable(); !replaceable)
    return Fail(std::move(replaceable).error());
  auto report = Stage(**bytes, true, progress);
  if (!report) return Fail(std::move(report).error());
  if (const Status noted = AddToLabelFile(options_.state_dir + kBackedUpKeysFile, report->labels); !noted)
    log::Warn("cannot note which keys the restored backup has", {{"error", noted.error()}});
  return *std::move(report);
}

Result<BackupReport> BackupService::Undo(bool force, const Progress& progress) {
  if (Status embedded = CheckEmbedded(); !embedded) return Fail(std::move(embedded).error());
  const std::scoped_lock lock(mutex_);
  const auto names = ListReplacedTokens(options_.state_dir);
  if (!names) return Fail(names.error());
  if (names->empty()) return Fail(Error::Conflict("there is no restore to undo: the volume has no replaced token"));
  const auto bytes = ReadReplaced(names->front());
  if (!bytes) return Fail(bytes.error());
  return Stage(*bytes, force, progress);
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
  if (std::ranges::find(*names, name) == names->end())
    return Fail(Error::Invalid("path: give a replaced token, as listed"));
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
