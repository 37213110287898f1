// WithVolumeCopies of wrapped_objects.h.

#include <filesystem>
#include <mutex>
#include "operator/keys/model/key_label.h"
#include "operator/keys/wrapped/wrapped_objects.h"
#include "src/base/json.h"
#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kMaxCopyBytes = 32 * 1024;

std::string DestroyedMarker(const std::string& label) { return "rempart-destroyed/" + DigestOf(label); }

class ObjectsWithCopies final : public WrappedObjects {
 public:
  ObjectsWithCopies(std::unique_ptr<WrappedObjects> cluster, std::string folder)
      : cluster_(std::move(cluster)), folder_(std::move(folder)) {
    std::error_code error;
    std::filesystem::create_directories(folder_, error);
    std::map<std::string, std::string> files;
    for (std::filesystem::directory_iterator at(folder_, error), end; !error && at != end; at.increment(error))
      if (at->path().extension() == ".object") files[at->path()] = ReadFile(at->path(), kMaxCopyBytes).value_or("");
    for (const WrappedKey& key : BackupObjects(files)->List("rempart").value_or(std::vector<WrappedKey>()))
      copies_[key.label] = key;
  }

  Result<std::vector<WrappedKey>> List(const std::string& prefix) override {
    std::map<std::string, WrappedKey> lost;
    {
      const std::scoped_lock lock(mutex_);
      for (auto at = copies_.lower_bound(prefix); at != copies_.end() && at->first.starts_with(prefix); ++at)
        lost.insert(*at);
    }
    auto keys = cluster_->List(prefix);
    if (!keys) return keys;
    for (const WrappedKey& key : *keys)
      if (lost.erase(key.label) == 0) Copy(key);
    for (const auto& [label, key] : lost) {
      const auto marker = cluster_->Get(DestroyedMarker(label));
      if (!marker && marker.error().kind != ErrorKind::kNotFound) return Fail(marker.error());
      const Status done = marker ? RemoveCopy(label) : cluster_->Create(key);
      if (!done && done.error().kind != ErrorKind::kConflict) return Fail(done.error());
      if (marker) continue;
      log::Warn("the cluster had lost a WrappedKey; created it from the volume's copy", {{"label", label}});
      keys->push_back(key);
    }
    return keys;
  }

  Result<WrappedKey> Get(const std::string& label) override {
    auto key = cluster_->Get(label);
    if (key) Copy(*key);
    return key;
  }

  Status Create(const WrappedKey& key) override {
    Status created = cluster_->Create(key);
    if (created) Copy(key);
    return created;
  }

  Status Destroy(const std::string& label) override {
    if (!ReadKeyLabel(label)) return cluster_->Destroy(label);
    Status done = cluster_->Create({.label = DestroyedMarker(label), .algorithm = "AES"});
    if (done || done.error().kind == ErrorKind::kConflict) done = RemoveCopy(label);
    return done ? cluster_->Destroy(label) : done;
  }

  Status Delete(const std::string& label) override { return cluster_->Delete(label); }

 private:
  // After a failure, the next List tries again.
  void Copy(const WrappedKey& key) {
    const std::scoped_lock lock(mutex_);
    if (copies_.contains(key.label) || !(ReadKeyLabel(key.label) || key.label.starts_with("rempart-ledger/"))) return;
    for (const auto& [name, content] : AsBackupFiles({key}))
      if (WriteFile(folder_ + "/" + name, content)) copies_[key.label] = key;
  }

  Status RemoveCopy(const std::string& label) {
    const std::scoped_lock lock(mutex_);
    std::error_code error;
    const bool removed =
        std::filesystem::remove(folder_ + "/" + AsBackupFiles({{.label = label}}).begin()->first, error);
    if (error || (removed && !SyncFolder(folder_.c_str())))
      return Fail(Error::Transient("cannot remove a destroyed key's copy from " + folder_));
    copies_.erase(label);
    return {};
  }

  const std::unique_ptr<WrappedObjects> cluster_;
  const std::string folder_;
  std::mutex mutex_;
  std::map<std::string, WrappedKey> copies_;  // by label; guarded by mutex_
};

}  // namespace

std::unique_ptr<WrappedObjects> WithVolumeCopies(std::unique_ptr<WrappedObjects> cluster, std::string folder) {
  return std::make_unique<ObjectsWithCopies>(std::move(cluster), std::move(folder));
}

}  // namespace rempart::keys
