#include "operator/keys/wrapped/unlisted_copies.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "operator/keys/model/key_label.h"

namespace rempart::keys {
namespace {

std::string StoreNameOf(const std::string& folder) {
  constexpr std::size_t kDigits = 8;
  return "copies-" + folder.substr(0, kDigits);
}

}  // namespace

UnlistedCopies::UnlistedCopies(std::string parent, const std::vector<std::string>& folders)
    : parent_(std::move(parent)) {
  for (const std::string& folder : folders) by_folder_[folder] = ReadCopies(parent_ + folder);
}

std::vector<WrappedKey> UnlistedCopies::Keys() const {
  const MutexLock lock(mutex_);
  std::vector<WrappedKey> all;
  for (const auto& [folder, keys] : by_folder_) all.append_range(keys);
  return all;
}

std::map<std::string, std::set<std::string>> UnlistedCopies::LabelsByStore() const {
  const MutexLock lock(mutex_);
  std::map<std::string, std::set<std::string>> stores;
  for (const auto& [folder, keys] : by_folder_)
    for (const WrappedKey& key : keys)
      if (ReadKeyLabel(key.label)) stores[StoreNameOf(folder)].insert(key.label);
  return stores;
}

Status UnlistedCopies::Erase(const std::function<bool(const std::string& label)>& matches) {
  const MutexLock lock(mutex_);
  Status done;
  for (auto& [folder, keys] : by_folder_) {
    std::erase_if(keys, [&, path = parent_ + folder](const WrappedKey& key) {
      if (!done || !ReadKeyLabel(key.label) || !matches(key.label)) return false;
      done = RemoveCopy(path, key.label);
      return done.has_value();
    });
  }
  return done;
}

Status UnlistedCopies::RemoveStore(const std::string& name) {
  const MutexLock lock(mutex_);
  for (auto& [folder, keys] : by_folder_) {
    if (StoreNameOf(folder) != name) continue;
    std::error_code error;
    std::filesystem::remove_all(parent_ + folder, error);
    if (error) return Fail(Error::Transient("remove " + parent_ + folder + ": " + error.message()));
    keys.clear();
  }
  return {};
}

}  // namespace rempart::keys
