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
};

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

  // These two return nothing until the last piece has arrived. Restore stages the backup.
  Result<std::optional<BackupReport>> Verify(const BackupPiece& piece, const Progress& progress);
  Result<std::optional<BackupReport>> Restore(const BackupPiece& piece, bool force, const Progress& progress);
  // Stages the token that the last restore replaced. It needs `force` if that token lacks keys.
  Result<BackupReport> Undo(bool force, const Progress& progress);
  // The keys of these labels, one a line, are unusable from the next start on.
  Status NoteDestroyed(std::string_view labels);

  // `name` is one of ListReplacedTokens. Whoever knows the digest has a copy.
  Result<std::string> ReadReplaced(const std::string& name) const;
  Status RemoveReplaced(const std::string& name, const std::string& sha256);

 private:
  Status CheckEmbedded() const;
  Result<TokenBackup> ReadToken(const Progress& progress) const;
  Result<std::set<std::string>> Open(const TokenBackup& backup, const Progress& progress) const;
  Result<std::optional<std::string>> Receive(const BackupPiece& piece);
  Result<TokenBackup> Decode(std::string_view bytes) const;
  Result<BackupReport> Examine(std::string_view bytes, const TokenBackup& backup, const Progress& progress) const;
  Result<BackupReport> Stage(std::string_view bytes, bool may_lack_keys, const Progress& progress);
  Status CheckReplaceable() const;
  Status CheckKeepable() const;

  const AdminDeps& deps_;
  const AdminOptions& options_;
  std::mutex mutex_;
  std::string upload_, upload_sha256_;                               // guarded by mutex_
  std::deque<std::pair<std::string, std::set<std::string>>> taken_;  // digests and labels; guarded by mutex_
};

}  // namespace rempart::keys
