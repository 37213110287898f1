// Takes backups of the running service's token, and verifies and restores those that it receives. Callers are already
// authorized.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <future>
#include "operator/keys/admin/admin_api.h"
#include "operator/keys/admin/token_backup.h"
#include "src/base/result.h"

namespace rempart::keys {

struct BackupPiece {
  std::string sha256;        // of the whole file, in hex
  std::uint64_t size = 0;    // of the whole file
  std::uint64_t offset = 0;  // 0 begins again
  std::string_view bytes;
};

// Describes a backup that opens with the service's PIN.
struct BackupReport {
  std::string sha256;
  WallTime created{};
  std::set<std::string> labels;                 // of the tenants' key versions that work
  std::vector<std::string> missing, destroyed;  // see KeysMissingFrom and DestroyedKeysIn
  bool replaces = false;                        // of a restore: it is staged to replace the current token
  std::vector<std::string> stores{};            // that a restore added, or that its undo removed
  std::size_t added = 0;                        // key versions
};

// A large token takes longer to open or list than a handler may run without progress.
auto WithProgress(const std::function<void()>& progress, auto work) {
  auto result = std::async(std::launch::async, std::move(work));
  while (result.wait_for(std::chrono::seconds(1)) != std::future_status::ready) progress();
  progress();
  return result.get();
}

// For an error message, which the client cuts at 1 KiB.
std::string NameSome(const std::vector<std::string>& keys);

// Owned by the AdminApi, like `deps` and `options`. Thread-safe; calls run one at a time, which bounds their memory.
// Errors: kConflict where the service's state forbids it, kInvalid for a bad file, and those of the disk.
class BackupService {
 public:
  using Progress = std::function<void()>;

  BackupService(const AdminDeps& deps, const AdminOptions& options) : deps_(deps), options_(options) {}

  // Without `force`, an incomplete backup is kConflict: an older plugin would write it over a good one.
  Result<std::string> Take(bool force, const Progress& progress);
  // The keys of a backup count as saved only once its receiver has it on disk.
  Status NoteSaved(const std::string& sha256);

  // These two return nothing until the last piece has arrived. Restore adds those of the backup's tokens that have new
  // keys as former stores. It replaces the current token if that has no tenant's key; with `force`, also if it has none
  // that the backup lacks, or does not open.
  Result<std::optional<BackupReport>> Verify(const BackupPiece& piece, const Progress& progress);
  Result<std::optional<BackupReport>> Restore(const BackupPiece& piece, bool force, const Progress& progress);
  // Removes the stores that the last restore added, or stages the token that it replaced. These two need `force` if
  // keys would stop working.
  Result<BackupReport> Undo(bool force, const Progress& progress);
  Status RemoveStore(const std::string& name, bool force, const Progress& progress);
  Json DescribeStores(const Progress& progress) const;  // see admin_protocol.h
  // The keys of these labels, one a line, are unusable from the next start on.
  Status NoteDestroyed(std::string_view labels);

  // `name` is one of ListReplacedTokens. Whoever knows the digest has a copy.
  Result<std::string> ReadReplaced(const std::string& name) const;
  Status RemoveReplaced(const std::string& name, const std::string& sha256);

 private:
  struct OpenedToken {
    const TokenBackup* token;
    std::set<std::string> labels;
  };
  struct OpenedBackup {
    std::vector<OpenedToken> tokens;    // the backup's own first
    std::set<std::string> labels;       // of all
    std::vector<std::string> problems;  // why a former store's token is not among them
  };

  std::vector<StoreContent> ReadStores(const Progress& progress) const;
  Result<TokenBackup> ReadTokens(const std::vector<StoreContent>& stores, const Progress& progress) const;
  Result<OpenedBackup> Open(const TokenBackup& backup, const Progress& progress) const;
  Result<std::optional<std::string>> Receive(const BackupPiece& piece);
  Status NoteBackedUp(const std::set<std::string>& labels) const;
  Result<TokenBackup> Decode(std::string_view bytes) const;
  ExpectedKeys ExpectedWith(const TokenBackup& backup) const;
  // `elsewhere`: labels that the backup need not have.
  static BackupReport Examine(std::string_view bytes, const TokenBackup& backup, const OpenedBackup& opened,
                              std::set<std::string> elsewhere, const ExpectedKeys& expected);
  std::set<std::string> LabelsInVendorHsms(const std::vector<StoreContent>& stores) const;

  // These are in backup_restore.cc.
  Result<BackupReport> Merge(std::string_view bytes, const TokenBackup& backup, const OpenedBackup& opened, bool force,
                             const Progress& progress);
  Result<bool> ShouldReplace(const StoreContent& current, const OpenedToken& with, bool force) const;
  Status RemoveStores(const std::vector<std::string>& names, bool force, const Progress& progress);
  Status RemoveCopies(const StoreContent& copies, bool force, const Progress& progress);
  Status CheckKeepable() const;

  const AdminDeps& deps_;
  const AdminOptions& options_;
  std::mutex mutex_;
  bool restored_ = false;                                            // guarded by mutex_
  std::string upload_, upload_sha256_;                               // guarded by mutex_
  std::deque<std::pair<std::string, std::set<std::string>>> taken_;  // digests and labels; guarded by mutex_
};

}  // namespace rempart::keys
