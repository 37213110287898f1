// Adds, removes and replaces SoftHSM tokens on the volume. The current token is replaced in two steps, because its
// files cannot be replaced while SoftHSM has them open: the running service stages the backup and stops, and applies it
// when it starts again. One thread at a time.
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

// Restored tokens that serve as former key stores are in STATE/stores/NAME/. Returns each token's folder, by NAME.
std::map<std::string, std::string> ListRestoredStores(const std::string& state_dir);
// Returns its NAME. After a crash, it is there whole or not at all.
Result<std::string> AddRestoredStore(const std::string& state_dir, const TokenBackup& token);
// Turns the token in `folder` into a replaced token, so a mistake loses nothing.
Status SetTokenAside(const std::string& state_dir, const std::string& region, const std::string& folder);
// Removes half-written copies, which would keep keys that are destroyed later.
void RemoveUnfinishedStores(const std::string& state_dir);

// Creates `folder` with these files, which only their owner can read. Does not sync.
Status WriteTokenContent(const std::string& folder, const TokenContent& files);

}  // namespace rempart::keys
