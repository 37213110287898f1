#include "operator/keys/admin/token_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "operator/keys/admin/folder_entries.h"
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/zstd/zstd.h"

namespace rempart::keys {
namespace {

constexpr const char* kBackupKind = "RempartKeyBackup";
// Version 2 is written only where a reader of version 1 would miss keys.
constexpr int kBackupVersion = 1, kVersionWithStores = 2;
constexpr std::size_t kMaxBackupStores = 64;
constexpr std::size_t kMaxBackupJson = 64 * 1024 * 1024;
constexpr std::size_t kTokenLabelBytes = 32;  // PKCS#11 pads a label with spaces
constexpr const char* kTokenDescription = "token.object";
constexpr const char* kTokenDescriptionCopy = "token.object.good";  // see src/pkcs11/token_files.h

bool DescribesToken(std::string_view description, std::string label) {
  label.resize(kTokenLabelBytes, ' ');
  // SoftHSM writes the length before the value, and 32 is a space: so "x-rempart" is never taken for "rempart".
  return description.contains(' ' + label);
}

bool HoldsToken(const TokenContent& files, const std::string& label) {
  return std::ranges::any_of(files, [&](const auto& file) {
    return (file.first == kTokenDescription || file.first == kTokenDescriptionCopy) &&
           DescribesToken(file.second, label);
  });
}

std::unexpected<Error> BadBackup(const std::string& why) {
  return Fail(Error::Invalid("this is not a usable backup: " + why));
}

// A damaged inventory counts as absent: it must not prevent a restore.
std::optional<KeyInventory> DecodeInventory(const Json& json) {
  const Json& keys = ValueAt(json, {"keys"});
  const Json& destroyed = ValueAt(json, {"destroyed"});
  for (const Json* list : {&keys, &destroyed})
    if (!list->is_array() || !std::ranges::all_of(*list, &Json::is_string)) return std::nullopt;
  return KeyInventory{keys.get<std::set<std::string>>(), destroyed.get<std::set<std::string>>()};
}

Json EncodeToken(const TokenBackup& token) {
  Json json = {{"token", token.label}, {"folder", token.folder}, {"sha256", TokenChecksum(token.files)}};
  Json& files = json["files"] = Json::object();
  for (const auto& [name, content] : token.files) files[name] = crypto::EncodeBase64(content);
  return json;
}

Status DecodeToken(const Json& json, TokenBackup& token) {
  token.label = MemberText(json, "token");
  token.folder = MemberText(json, "folder");
  if (!IsPlainName(token.folder)) return BadBackup("folder is not a plain name");
  const Json& files = ValueAt(json, {"files"});
  if (!files.is_object()) return BadBackup("files is not an object");
  for (const auto& [name, value] : files.items()) {
    if (!IsPlainName(name)) return BadBackup("files has " + Printable(name, 100) + ", which is not a plain name");
    auto content = crypto::DecodeBase64(TextOrEmpty(value));
    if (!value.is_string() || !content) return BadBackup("the file " + name + " is not base64");
    token.files.emplace(name, *std::move(content));
  }
  if (TokenChecksum(token.files) != MemberText(json, "sha256")) return BadBackup("its checksum does not match");
  if (!token.wrapped() && !HoldsToken(token.files, token.label))
    return BadBackup("it does not contain the token that it names");
  return {};
}

}  // namespace

std::string TokenLabelIn(const std::string& path) {
  // The end of SoftHSM's attribute CKA_OS_TOKENLABEL, then its kind and length in 8 bytes each.
  constexpr std::string_view kBefore("\x80\0\x53\x49\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\x20", 20);
  for (const char* file : {kTokenDescription, kTokenDescriptionCopy}) {
    const std::string description = ReadFile(path + "/" + file, kMaxTokenBytes).value_or("");
    const std::size_t at = description.find(kBefore);
    if (at == std::string::npos) continue;
    const std::string label = description.substr(at + kBefore.size(), kTokenLabelBytes);
    return label.substr(0, label.find_last_not_of(' ') + 1);
  }
  return "";
}

Result<std::vector<std::string>> FindTokenFolders(const std::string& token_folder, const std::string& label) {
  auto names = FolderEntries(token_folder);
  if (!names) return names;
  std::erase_if(*names, [&](const std::string& name) {
    for (const char* file : {kTokenDescription, kTokenDescriptionCopy}) {
      const auto description = ReadFile(fmt::format("{}/{}/{}", token_folder, name, file), kMaxTokenBytes);
      if (description && DescribesToken(*description, label)) return false;
    }
    return true;
  });
  return names;
}

Result<TokenContent> ReadTokenContent(const std::string& path) {
  const auto names = FolderEntries(path);
  if (!names) return Fail(names.error());
  TokenContent files;
  std::size_t bytes = 0;
  for (const std::string& name : *names) {
    const std::string file = fmt::format("{}/{}", path, name);
    std::error_code ignored;
    // SoftHSM creates an object's empty lock file again when it needs it.
    if (name.ends_with(".lock") || !IsPlainName(name) || std::filesystem::is_directory(file, ignored)) continue;
    auto content = ReadFile(file, kMaxTokenBytes);
    if (!content && content.error().kind == ErrorKind::kNotFound) continue;  // destroyed meanwhile
    if (!content) return Fail(std::move(content).error());
    bytes += content->size();
    files.emplace(name, *std::move(content));
    if (bytes > kMaxTokenBytes || files.size() > kMaxTokenFiles) {
      return Fail(Error::Invalid(fmt::format("the token in {} has more than {} MiB or {} files: use a volume snapshot",
                                             path, kMaxTokenBytes >> 20U, kMaxTokenFiles)));
    }
  }
  return files;
}

bool IsTokenObject(const std::string& name, const std::string& content) {
  return name.ends_with(".object") && name != kTokenDescription && !content.empty();
}

std::size_t CountTokenObjects(const TokenContent& files) {
  return static_cast<std::size_t>(
      std::ranges::count_if(files, [](const auto& file) { return IsTokenObject(file.first, file.second); }));
}

std::string TokenChecksum(const TokenContent& files) {
  std::string list;  // as sha256sum prints it
  for (const auto& [name, content] : files) list += fmt::format("{}  {}\n", crypto::Sha256Hex(content), name);
  return crypto::Sha256Hex(list);
}

Result<std::string> EncodeBackup(const TokenBackup& backup) {
  Json json = EncodeToken(backup);
  json.update({{"kind", kBackupKind},
               {"version", backup.former.empty() && !backup.wrapped() ? kBackupVersion : kVersionWithStores},
               {"region", backup.region},
               {"created", FormatTime(backup.created)}});
  std::size_t files = backup.files.size();
  for (const TokenBackup& token : backup.former) {
    json["former"].push_back(EncodeToken(token));
    files += token.files.size();
  }
  if (!backup.endorsements.empty()) json["endorsements"] = backup.endorsements;
  // DecodeBackup limits the entries of all lists together.
  if (const auto& inventory = backup.inventory;
      inventory && files + inventory->keys.size() + inventory->destroyed.size() <= kMaxTokenFiles) {
    json["keys"] = inventory->keys;
    json["destroyed"] = inventory->destroyed;
  }
  if (!backup.missing.empty()) json["missing"] = backup.missing;
  const std::string text = CompactJson(json);
  auto bytes = zstd::Compress(text);
  if (files > kMaxTokenFiles || text.size() > kMaxBackupJson || (bytes && bytes->size() > kMaxBackupBytes))
    return Fail(
        Error::Invalid(fmt::format("the backup is larger than {} MiB: use a volume snapshot", kMaxBackupBytes >> 20U)));
  return bytes;
}

Result<TokenBackup> DecodeBackup(std::string_view bytes) {
  const auto text = zstd::Decompress(bytes, kMaxBackupJson);
  if (!text) return BadBackup(text.error().message);
  // Few bytes of a list such as [0,0,…] take much memory when parsed. A backup has one comma for each member.
  if (static_cast<std::size_t>(std::ranges::count(*text, ',')) > kMaxTokenFiles + 1000)
    return BadBackup("it has too many files");
  const auto json = ParseJson(*text, {.max_bytes = kMaxBackupJson, .max_depth = 5, .unique_keys = true});
  if (!json) return BadBackup(json.error().message);
  if (MemberText(*json, "kind") != kBackupKind) return BadBackup("give a file that `kubectl rempart key backup` wrote");
  if (const Json& version = ValueAt(*json, {"version"}); version != kBackupVersion && version != kVersionWithStores)
    return BadBackup("its version is not 1 or 2: use a newer Rempart");

  TokenBackup backup{.region = MemberText(*json, "region"),
                     .inventory = DecodeInventory(*json),
                     .endorsements = MemberText(*json, "endorsements")};
  for (const Json& key : ValueAt(*json, {"missing"})) backup.missing.push_back(TextOrEmpty(key));
  const auto created = ParseTime(MemberText(*json, "created"));
  if (!created) return BadBackup("created is not a time");
  backup.created = *created;
  if (Status read = DecodeToken(*json, backup); !read) return Fail(std::move(read).error());
  for (const Json& token : ValueAt(*json, {"former"})) {
    if (backup.former.size() == kMaxBackupStores) return BadBackup("it has too many former stores");
    if (Status read = DecodeToken(token, backup.former.emplace_back()); !read) return Fail(std::move(read).error());
  }
  return backup;
}

}  // namespace rempart::keys
