#include "src/pkcs11/token_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <vector>

#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"

namespace rempart::pkcs11 {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxConfiguration = 64 * 1024;
constexpr std::size_t kMaxDescription = 1024 * 1024;
constexpr std::size_t kLabelBytes = 32;  // padded with spaces
constexpr char kDescription[] = "token.object";
constexpr char kCopy[] = "token.object.good";  // SoftHSM leaves alone what does not end in .object

std::string Configuration() {
  if (const char* const given = std::getenv("SOFTHSM2_CONF")) return given;
  std::error_code ignored;
  const char* const home = std::getenv("HOME");
  const std::string own = std::string(home == nullptr ? "" : home) + "/.config/softhsm2/softhsm2.conf";
  return fs::exists(own, ignored) ? own : "/etc/softhsm/softhsm2.conf";
}

std::string Trim(const std::string& text) {
  const std::size_t begin = text.find_first_not_of(" \t\r");
  return begin == std::string::npos ? "" : text.substr(begin, text.find_last_not_of(" \t\r") + 1 - begin);
}

// Returns no entries if the folder is unreadable. SoftHSM then finds no token there either.
std::vector<fs::path> Entries(const fs::path& folder) {
  std::vector<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error))
    entries.push_back(entry->path());
  std::ranges::sort(entries);
  return entries;
}

std::uintmax_t SizeOf(const fs::path& file) {
  std::error_code error;
  const std::uintmax_t size = fs::file_size(file, error);
  return error ? 0 : size;
}

bool HasKeys(const fs::path& token) {
  return std::ranges::any_of(Entries(token), [](const fs::path& file) {
    return file.extension() == ".object" && file.filename() != kDescription && SizeOf(file) > 0;
  });
}

}  // namespace

TokenFiles::TokenFiles() {
  const auto text = ReadFile(Configuration(), kMaxConfiguration);
  if (!text) return;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    const std::size_t sign = line.find('=');
    if (sign != std::string::npos && Trim(line.substr(0, sign)) == "directories.tokendir")
      folder_ = Trim(line.substr(sign + 1));
  }
}

Result<int> TokenFiles::Restore() const {
  int restored = 0;
  for (const fs::path& token : Entries(folder_)) {
    // A description only grows. One that an admin recreated is shorter, but then the keys are gone too.
    if (SizeOf(token / kDescription) >= SizeOf(token / kCopy) || !HasKeys(token)) continue;
    const auto copy = ReadFile(token / kCopy, kMaxDescription);
    if (!copy) return Fail(Error(copy.error()).While("restore a SoftHSM token"));
    if (Status written = WriteFile(token / kDescription, *copy); !written)
      return Fail(std::move(written).error().While("restore a SoftHSM token"));
    log::Warn("SoftHSM lost a token's token.object; restored it from the copy", {{"token", token.string()}});
    ++restored;
  }
  return restored;
}

Status TokenFiles::Keep(std::string_view label) const {
  std::string padded(label);
  padded.resize(kLabelBytes, ' ');
  for (const fs::path& token : Entries(folder_)) {
    const auto description = ReadFile(token / kDescription, kMaxDescription);
    // The login just before may have truncated it.
    if (!description || !description->contains(padded) || description->size() < SizeOf(token / kCopy)) continue;
    if (const auto copy = ReadFile(token / kCopy, kMaxDescription); copy && *copy == *description) continue;
    if (Status written = WriteFile(token / kCopy, *description); !written) return written;
  }
  return {};
}

std::string TokenFiles::WithKeys() const {
  for (const fs::path& token : Entries(folder_))
    if (HasKeys(token)) return token.string();
  return "";
}

std::string TokenFiles::FolderOf(std::string_view serial) const {
  for (const fs::path& token : Entries(folder_)) {
    const auto description = ReadFile(token / kDescription, kMaxDescription);
    if (description && description->contains(serial)) return token.string();
  }
  return "";
}

Result<std::vector<std::string>> RemovableObjectFiles(const std::string& token_folder) {
  std::vector<std::string> names;
  if (token_folder.empty()) return names;
  const auto refuse = [](const std::string& what, int error) {
    return Fail(Error::Transient("cannot destroy keys: SoftHSM cannot " + what + ": " +
                                 std::generic_category().message(error) + "; fix its owner and mode"));
  };
  if (::faccessat(AT_FDCWD, token_folder.c_str(), R_OK | W_OK | X_OK, AT_EACCESS) != 0) {
    const int error = errno;
    return refuse("write to " + token_folder, error);
  }
  for (const fs::path& file : Entries(token_folder)) {
    if (file.extension() != ".object") continue;
    const int error = ::faccessat(AT_FDCWD, file.c_str(), R_OK, AT_EACCESS) == 0 ? 0 : errno;
    if (error != 0 && error != ENOENT) return refuse("read " + file.string(), error);
    names.push_back(file.filename());
  }
  return names;
}

}  // namespace rempart::pkcs11
