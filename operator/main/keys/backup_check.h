// Proves that a backup opens with the service's PIN, and that its keys work. A process can load SoftHSM only once, so
// a child process opens a copy of the token: `rempart-keys open-backup`, which is not meant for people.
#pragma once

#include <set>
#include <string>

#include "operator/keys/admin/token_backup.h"
#include "operator/main/keys/keys_options.h"
#include "src/base/result.h"

namespace rempart {

inline constexpr char kOpenBackupMode[] = "open-backup";

// See AdminDeps::open_backup. The copy is in the state folder meanwhile. One thread at a time.
Result<std::set<std::string>> OpenBackupCopy(const keys::TokenBackup& backup, const KeysOptions& options);
// After a crash the copy would keep keys that are destroyed later.
void RemoveBackupCopy(const std::string& state_dir);

// The child's main. `argv` begins with kOpenBackupMode.
int RunOpenBackup(int argc, const char* const* argv);

}  // namespace rempart
