// Restores a SoftHSM token in two steps, because its files cannot be replaced while SoftHSM has them open: the running
// service stages the backup and stops, and applies it when it starts again. One thread at a time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/keys/admin/token_backup.h"
#include "src/base/result.h"

namespace rempart::keys {

// Writes STATE/restore.backup. `backup` has passed DecodeBackup.
Status StageRestore(const std::string& state_dir, std::string_view backup);

// Call it before the HSM is opened; it does nothing unless a backup is staged. Keeps the present token as
// STATE/replaced-token-ID.backup, puts the backup's token in its place, and leaves the file STATE/restored. Tokens with
// other labels stay. After an error or a crash, call it again; do not open the HSM before it has succeeded.
Status ApplyStagedRestore(const std::string& state_dir, const std::string& token_folder);

// Returns the names of the replaced tokens in the state folder, the last one first.
Result<std::vector<std::string>> ListReplacedTokens(const std::string& state_dir);

// Creates `folder` with these files, which only their owner can read. Does not sync.
Status WriteTokenContent(const std::string& folder, const TokenContent& files);

}  // namespace rempart::keys
