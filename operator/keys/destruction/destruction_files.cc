#include "operator/keys/destruction/destruction_files.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "operator/keys/destruction/known_destructions.h"
#include "operator/keys/destruction/restore_detection.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/label_file.h"
#include "src/base/log.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/kube/decode.h"

namespace rempart::keys {
namespace {

constexpr char kRecordsFolder[] = "destructions", kCertificatesFolder[] = "certificates";
constexpr char kRecordsEnding[] = ".records", kClockFile[] = "clock";

template <class T>
T ReadOrForget(const std::string& path, Result<T> (*decode)(std::string_view)) {
  const auto text = ReadFile(path, kube::kMaxObjectBytes);
  auto read = text ? decode(*text) : Fail(text.error());
  if (read) return *std::move(read);
  log::Error("cannot read the progress of key destructions; their waiting periods are suspended",
             {{"file", path}, {"error", read.error()}});
  return {};
}

Status SyncStateFolder(const std::string& folder) {
  const int error = SyncFolder(folder.c_str()) ? 0 : errno;
  if (error != 0) return Fail(Error::Transient("sync " + folder + ": " + std::generic_category().message(error)));
  return {};
}

}  // namespace

DestructionFiles::DestructionFiles(std::string state_dir) : state_dir_(std::move(state_dir)) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(state_dir_ + "/" + kRecordsFolder, error), end; !error && at != end;
       at.increment(error)) {
    const std::filesystem::path& path = at->path();
    if (path.filename() == kClockFile) clock_ = ReadOrForget(path, DecodeWaitingClock);
    const std::string stem = path.stem();
    const std::size_t dot = stem.find('.');  // a namespace's name has none
    if (path.extension() != kRecordsEnding || dot == std::string::npos) continue;
    if (DestructionRecords records = ReadOrForget(path, DecodeRecords); !records.empty())
      records_[{stem.substr(0, dot), stem.substr(dot + 1)}] = std::move(records);
  }
  copied_ = HasCopiedMarker(state_dir_ + "/" + kRecordsFolder);
  AddDestroyedKeysFile();
}

void DestructionFiles::AddDestroyedKeysFile() {
  const auto labels = ReadLabelFile(state_dir_ + kDestroyedKeysFile);
  if (!labels) return log::Error("cannot read the list of destroyed keys", {{"error", labels.error()}});
  std::map<kube::ObjectKey, std::vector<std::string>> by_name;
  for (const std::string& text : *labels) {
    if (const auto label = ReadKeyLabel(text)) by_name[{label->ns, label->name}].push_back(text);
  }
  for (const auto& [name, own] : by_name) AddDestroyedLabels(own, records_[name]);
}

DestructionRecords DestructionFiles::RecordsOf(const kube::ObjectKey& name) const {
  const auto it = records_.find(name);
  return it == records_.end() ? DestructionRecords() : it->second;
}

std::set<std::string> DestructionFiles::DestroyedLabels() const {
  std::set<std::string> labels;
  for (const auto& [name, records] : records_) {
    for (const DestructionRecord& record : records)
      if (record.IsCommitted()) labels.insert(record.labels.begin(), record.labels.end());
  }
  return labels;
}

Status DestructionFiles::SaveRecords(const kube::ObjectKey& name, const DestructionRecords& records) {
  if (records == RecordsOf(name)) return {};
  const std::string file = name.ns + "." + name.name + kRecordsEnding;
  if (!records.empty()) {
    if (Status written = Write(kRecordsFolder, file, EncodeRecords(records)); !written) return written;
    records_[name] = records;
    return {};
  }
  // If a crash brings the file back, its records are dropped again.
  std::error_code error;
  std::filesystem::remove(std::filesystem::path(state_dir_) / kRecordsFolder / file, error);
  if (error) return Fail(Error::Transient("remove " + file + ": " + error.message()));
  records_.erase(name);
  return {};
}

Status DestructionFiles::SaveClock(const WaitingClock& clock) {
  if (clock == clock_) return {};
  Status written = Write(kRecordsFolder, kClockFile, EncodeWaitingClock(clock));
  if (written) written = RenewMarker(state_dir_ + "/" + kRecordsFolder);
  if (written) clock_ = clock;
  return written;
}

Status DestructionFiles::SaveCertificate(const std::string& approval_name, const std::string& certificate) {
  return Write(kCertificatesFolder, approval_name + ".json", certificate + "\n");
}

Status DestructionFiles::Write(const std::string& folder, const std::string& file, const std::string& content) const {
  const std::string path = state_dir_ + "/" + folder;
  std::error_code error;
  if (std::filesystem::create_directory(path, error)) {
    if (Status synced = SyncStateFolder(state_dir_); !synced) return synced;
  }
  if (error) return Fail(Error::Transient("create " + path + ": " + error.message()));
  return WriteFile(path + "/" + file, content);
}

}  // namespace rempart::keys
