#include "operator/keys/admin/staged_restore.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <functional>
#include <system_error>
#include <utility>
#include <vector>

#include "operator/keys/admin/folder_entries.h"
#include "operator/keys/admin/token_backup.h"
#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/unique_fd.h"
#include "src/base/write_file.h"

namespace rempart::keys {
namespace {

constexpr const char* kStagedBackup = "/restore.backup";
constexpr const char *kStoresFolder = "/stores/", *kUnfinishedStore = "/.new-store";

Status RestoreStep(std::string_view doing, const std::string& path, const std::error_code& error) {
  return error ? Fail(Error::Transient(fmt::format("{} {}: {}", doing, path, error.message()))) : Status();
}

// One flush of the file system: an fsync for each of thousands of objects would take minutes on some volumes.
Status SyncVolume(const std::string& folder) {
  const UniqueFd fd(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const std::error_code error(!fd || ::syncfs(fd.get()) != 0 ? errno : 0, std::generic_category());
  return RestoreStep("sync", folder, error);
}

Status RemoveTree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return RestoreStep("remove", path, error);
}

Status MoveTree(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::rename(from, to, error);
  return RestoreStep("move", from, error);
}

// Done here and not when the backup is staged: only now is it certain that no further key is created.
Status KeepReplacedToken(const std::string& state_dir, const std::string& token_folder, const std::string& name,
                         const TokenBackup& restored) {
  const std::string path = token_folder + "/" + name;
  auto files = ReadTokenContent(path);
  if (!files) return Fail(std::move(files).error());
  if (*files == restored.files) return {};        // an attempt before a crash put it there
  if (CountTokenObjects(*files) == 0) return {};  // the init container made it after a crash; it is nothing to undo to
  std::error_code error;
  const auto changed = std::filesystem::last_write_time(path, error);
  if (error) return RestoreStep("stat", path, error);
  const std::string kept = fmt::format("{}/replaced-token-{}.backup", state_dir, TokenChecksum(*files).substr(0, 12));
  const auto bytes = EncodeBackup({.region = restored.region,
                                   .label = restored.label,
                                   .created = std::chrono::file_clock::to_sys(changed),
                                   .folder = name,
                                   .files = *std::move(files)});
  if (!bytes) return Fail(bytes.error());
  if (Status written = WriteFile(kept, *bytes); !written) return written;
  log::Info("saved a copy of the token that the restore replaces", {{"file", kept}});
  return {};
}

Status ReplaceToken(const std::string& state_dir, const std::string& token_folder, const TokenBackup& backup) {
  // Two levels down, so that SoftHSM never takes a half-written folder for a token.
  const std::string work = token_folder + "/.restore", fresh = work + "/new";
  const std::string target = token_folder + "/" + backup.folder;
  if (Status removed = RemoveTree(work); !removed) return removed;
  auto replaced = FindTokenFolders(token_folder, backup.label);
  if (!replaced) return Fail(std::move(replaced).error());
  std::error_code ignored;
  if (std::filesystem::exists(target, ignored) && !std::ranges::contains(*replaced, backup.folder))
    replaced->push_back(backup.folder);  // the same token, with a damaged description

  if (Status written = WriteTokenContent(fresh, backup.files); !written) return written;
  if (Status synced = SyncVolume(fresh); !synced) return synced;
  for (const std::string& name : *replaced) {
    if (Status kept = KeepReplacedToken(state_dir, token_folder, name, backup); !kept) return kept;
    if (Status moved = MoveTree(fmt::format("{}/{}", token_folder, name), fmt::format("{}/old-{}", work, name)); !moved)
      return moved;
  }
  if (Status moved = MoveTree(fresh, target); !moved) return moved;
  if (Status removed = RemoveTree(work); !removed) return removed;
  return SyncVolume(token_folder);
}

Status ApplyBackup(const std::string& state_dir, const std::string& token_folder, const TokenBackup& backup) {
  if (token_folder.empty()) return Fail(Error::Invalid("SoftHSM's configuration names no directories.tokendir"));
  if (Status replaced = ReplaceToken(state_dir, token_folder, backup); !replaced) return replaced;
  // A PIN that the replaced token refused may be the right one now.
  if (Status removed = RemoveTree(state_dir + "/refused-pin"); !removed) return removed;
  if (Status marked = WriteFile(state_dir + "/restored", FormatTime(backup.created) + "\n"); !marked) return marked;
  // Durably: a restore that ran again later would drop the keys created in between.
  if (Status removed = RemoveTree(state_dir + kStagedBackup); !removed) return removed;
  return SyncVolume(state_dir);
}

}  // namespace

Status WriteTokenContent(const std::string& folder, const TokenContent& files) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::create_directories(folder, error);
  if (!error) fs::permissions(folder, fs::perms::owner_all, error);
  if (error) return RestoreStep("create", folder, error);
  for (const auto& [name, content] : files) {
    const std::string path = fmt::format("{}/{}", folder, name);
    std::ofstream file(path, std::ios::binary);
    file << content;
    file.close();
    if (!file) return RestoreStep("write", path, {errno == 0 ? EIO : errno, std::generic_category()});
    fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write, error);
    if (error) return RestoreStep("set the mode of", path, error);
  }
  return {};
}

Result<std::vector<std::string>> ListReplacedTokens(const std::string& state_dir) {
  auto names = FolderEntries(state_dir);
  if (!names) return names;
  std::erase_if(*names,
                [](const auto& name) { return !name.starts_with("replaced-token-") || !name.ends_with(".backup"); });
  std::ranges::sort(*names, std::greater(), [&](const std::string& name) {
    std::error_code ignored;
    return std::filesystem::last_write_time(state_dir + "/" + name, ignored);
  });
  return names;
}

std::map<std::string, std::string> ListRestoredStores(const std::string& state_dir) {
  std::map<std::string, std::string> folders;
  const std::string all = state_dir + kStoresFolder;
  for (const std::string& name : FolderEntries(all).value_or(std::vector<std::string>())) {
    for (const std::string& token : FolderEntries(all + name).value_or(std::vector<std::string>()))
      if (IsPlainName(token)) folders[name] = fmt::format("{}{}/{}", all, name, token);
  }
  return folders;
}

void RemoveUnfinishedStores(const std::string& state_dir) { (void)RemoveTree(state_dir + kUnfinishedStore); }

Result<std::string> AddRestoredStore(const std::string& state_dir, const TokenBackup& token) {
  const std::string all = state_dir + kStoresFolder, fresh = state_dir + kUnfinishedStore;
  std::error_code error;
  std::filesystem::create_directory(all, error);
  std::string name = "restored-1";
  for (int i = 2; std::filesystem::exists(all + name, error); ++i) name = fmt::format("restored-{}", i);
  Status added = RemoveTree(fresh);
  if (added) added = WriteTokenContent(fresh + "/" + token.folder, token.files);
  if (added) added = SyncVolume(fresh);
  if (added) added = MoveTree(fresh, all + name);
  if (added) added = SyncVolume(all);
  RemoveUnfinishedStores(state_dir);
  if (!added) return Fail(std::move(added).error());
  return name;
}

// After a crash, the rest of the token shows as a store that can be removed again.
Status SetTokenAside(const std::string& state_dir, const std::string& region, const std::string& folder) {
  const std::filesystem::path path = folder;
  Status done = KeepReplacedToken(state_dir, path.parent_path(), path.filename(),
                                  {.region = region, .label = TokenLabelIn(folder)});
  if (done) done = RemoveTree(folder);
  return done ? SyncVolume(path.parent_path()) : done;
}

Status StageRestore(const std::string& state_dir, std::string_view backup) {
  return WriteFile(state_dir + kStagedBackup, backup);
}

Status ApplyStagedRestore(const std::string& state_dir, const std::string& token_folder) {
  const std::string staged = state_dir + kStagedBackup;
  const auto bytes = ReadFile(staged, kMaxBackupBytes);
  if (!bytes) return bytes.error().kind == ErrorKind::kNotFound ? Status() : Fail(bytes.error());
  const auto backup = DecodeBackup(*bytes);
  if (!backup) {
    // It is only a copy of the admin's file, and nobody could remove it from a pod that does not start.
    log::Error("the staged backup is damaged, so the restore is cancelled; run `kubectl rempart key restore` again",
               {{"error", backup.error()}});
    return RemoveTree(staged);
  }
  if (Status applied = ApplyBackup(state_dir, token_folder, *backup); !applied)
    return Fail(std::move(applied).error().While("restore " + staged));
  log::Info("the token was restored from a backup",
            {{"created", FormatTime(backup->created)}, {"objects", CountTokenObjects(backup->files)}});
  return {};
}

}  // namespace rempart::keys
