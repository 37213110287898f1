// Takes backups of the running service's token, and receives one to restore. Callers are already authorized.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "operator/keys/admin/admin_api.h"
#include "operator/keys/admin/token_backup.h"
#include "src/base/result.h"

namespace rempart::keys {

struct RestorePiece {
  std::string sha256;      // of the whole file, in hex
  std::uint64_t size = 0;  // of the whole file
  std::uint64_t offset = 0;
  std::string_view bytes;
  bool force = false;
};

// Owned by the AdminApi, like `deps` and `options`. Thread-safe; calls run one at a time, which bounds their memory.
// Errors: kConflict where the service's state forbids it, kInvalid for a bad file, and those of the disk.
class BackupService {
 public:
  BackupService(const AdminDeps& deps, const AdminOptions& options) : deps_(deps), options_(options) {}

  Result<std::string> Take(const std::function<void()>& progress);
  // True once the last piece has arrived and the backup is staged. Offset 0 begins again.
  Result<bool> Receive(const RestorePiece& piece, const std::function<void()>& progress);

 private:
  Status CheckEmbedded() const;
  Result<TokenBackup> ReadToken(const std::function<void()>& progress) const;
  Status CheckReplaceable() const;
  Status CheckKeepable() const;

  const AdminDeps& deps_;
  const AdminOptions& options_;
  std::mutex mutex_;
  std::string upload_, upload_sha256_;  // guarded by mutex_
};

}  // namespace rempart::keys
