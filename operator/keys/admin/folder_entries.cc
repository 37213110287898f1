#include "operator/keys/admin/folder_entries.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

namespace rempart::keys {

Result<std::vector<std::string>> FolderEntries(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    names.push_back(at->path().filename());
  if (error) {
    const std::string text = "list " + folder + ": " + error.message();
    return Fail(error == std::errc::no_such_file_or_directory ? Error::NotFound(text) : Error::Transient(text));
  }
  std::ranges::sort(names);
  return names;
}

bool IsPlainName(std::string_view name) {
  constexpr std::size_t kMaxName = 128;
  return !name.empty() && name.size() <= kMaxName && name.front() != '.' && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_.:").contains(c);
  });
}

}  // namespace rempart::keys
