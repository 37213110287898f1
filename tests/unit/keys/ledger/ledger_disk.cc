#include "tests/unit/keys/ledger/ledger_disk.h"

#include <algorithm>

namespace rempart::keys::test {

class MemoryDisk::File final : public LedgerFile {
 public:
  File(MemoryDisk& disk, std::shared_ptr<Data> data) : disk_(disk), data_(std::move(data)), life_(disk.life_) {}

  Result<std::uint64_t> Size() override { return data_->now.size(); }
  Result<std::uint64_t> SizeByPath() override {
    const bool there = std::ranges::any_of(disk_.files_, [&](const auto& file) { return file.second == data_; });
    return there ? Size() : Fail(Error::NotFound("No such file or directory"));
  }
  Result<std::size_t> Read(std::uint64_t offset, char* to, std::size_t bytes) override {
    if (offset >= data_->now.size()) return 0;
    return data_->now.copy(to, bytes, offset);
  }
  Status Write(std::uint64_t offset, std::string_view bytes) override {
    if (life_ != disk_.life_) return Gone();
    const Fate fate = disk_.Step();
    const std::size_t end = offset + bytes.size();
    const std::size_t grows = end > data_->now.size() ? end - data_->now.size() : 0;
    const std::size_t room = disk_.room - std::min(disk_.room, disk_.Used());
    const bool fits = grows <= room;
    std::size_t part = fate == Fate::kDone ? bytes.size() : disk_.Part(bytes.size());
    if (!fits) part = std::min(part, bytes.size() - (grows - room));
    if (data_->now.size() < offset + part) data_->now.resize(offset + part, '\0');
    std::ranges::copy(bytes.substr(0, part), data_->now.begin() + static_cast<std::ptrdiff_t>(offset));
    if (fate != Fate::kDone) return Broken(fate);
    return fits ? Status() : Fail(Error::Transient("No space left on device"));
  }
  Status Truncate(std::uint64_t size) override {
    if (life_ != disk_.life_) return Gone();
    if (const Fate fate = disk_.Step(); fate != Fate::kDone) return Broken(fate);
    data_->now.resize(size, '\0');
    return {};
  }
  Status Sync() override {
    if (life_ != disk_.life_) return Gone();
    if (disk_.on_sync) disk_.on_sync();
    ++disk_.syncs;
    const Fate fate = disk_.Step();
    // After an error, nobody knows what has reached the disk.
    data_->synced = fate == Fate::kDone ? data_->now : disk_.AfterPowerLoss(*data_);
    return fate == Fate::kDone ? Status() : Broken(fate);
  }

 private:
  Status Broken(Fate fate) { return fate == Fate::kKilled ? Gone() : Fail(Error::Transient("Input/output error")); }
  static Status Gone() { return Fail(Error::Cancelled("the process was killed")); }

  MemoryDisk& disk_;
  const std::shared_ptr<Data> data_;
  const std::uint64_t life_;
};

class MemoryDisk::Folder final : public LedgerFolder {
 public:
  explicit Folder(MemoryDisk& disk) : disk_(disk), life_(disk.life_) {}
  ~Folder() override {
    if (has_lock_ && life_ == disk_.life_) disk_.is_locked_ = false;
  }

  std::string path() const override { return "/ledger"; }
  Status Lock() override {
    if (disk_.is_locked_) return Fail(Error::Conflict("another process writes this ledger"));
    disk_.is_locked_ = has_lock_ = true;
    return {};
  }
  Result<std::vector<std::string>> List() override { return disk_.Names(); }
  Result<std::unique_ptr<LedgerFile>> Open(const std::string& name) override {
    const auto at = disk_.files_.find(name);
    if (at == disk_.files_.end()) return Fail(Error::NotFound(name));
    return std::make_unique<File>(disk_, at->second);
  }
  Result<std::unique_ptr<LedgerFile>> Create(const std::string& name) override {
    if (life_ != disk_.life_) return Fail(Error::Cancelled("the process was killed"));
    if (disk_.files_.contains(name)) return Fail(Error::Transient("File exists"));
    if (disk_.Step() != Fate::kDone) return Fail(Error::Transient("No space left on device"));
    disk_.files_[name] = std::make_shared<Data>();
    return Open(name);
  }
  Status Sync() override {
    if (life_ != disk_.life_ || disk_.Step() != Fate::kDone) return Fail(Error::Transient("Input/output error"));
    for (const auto& [name, data] : disk_.files_) data->has_name = true;
    return {};
  }

 private:
  MemoryDisk& disk_;
  const std::uint64_t life_;
  bool has_lock_ = false;
};

std::unique_ptr<LedgerFolder> MemoryDisk::Mount() { return std::make_unique<Folder>(*this); }

MemoryDisk::Fate MemoryDisk::Step() {
  const std::size_t step = steps++;
  if (step == kill_at) ++life_;
  return step == kill_at ? Fate::kKilled : step == fail_at ? Fate::kFails : Fate::kDone;
}

std::string MemoryDisk::AfterPowerLoss(const Data& data) {
  constexpr std::size_t kBlock = 64;  // smaller than a record, so that there is something to lose
  const auto [shorter, longer] = std::minmax({data.now.size(), data.synced.size()});
  std::string left(shorter + Part(longer - shorter), '\0');
  for (std::size_t at = 0; at < left.size(); at += kBlock) {
    const std::string& from = random_.Next() % 2 == 0 ? data.now : data.synced;
    if (at < from.size())
      std::ranges::copy(from.substr(at, std::min(kBlock, left.size() - at)),
                        left.begin() + static_cast<std::ptrdiff_t>(at));
  }
  return left;
}

void MemoryDisk::Restart(End end) {
  ++life_;
  is_locked_ = false;
  kill_at = fail_at = kNever;
  steps = 0;
  if (end == End::kKilled) return;
  std::erase_if(files_, [&](const auto& file) { return !file.second->has_name && random_.Next() % 2 == 0; });
  for (const auto& [name, data] : files_) {
    data->now = AfterPowerLoss(*data);
    data->synced = data->now;
    data->has_name = true;
  }
}

std::vector<std::string> MemoryDisk::Names() const {
  std::vector<std::string> names;
  for (const auto& [name, data] : files_) names.push_back(name);
  return names;
}

void MemoryDisk::Put(const std::string& name, const std::string& content) {
  files_[name] = std::make_shared<Data>(Data{content, content, true});
}

std::string MemoryDisk::All() const {
  std::string all;
  for (const SegmentFile& segment : SegmentsAmong(Names())) all += Content(segment.name);
  return all;
}

std::size_t MemoryDisk::Used() const {
  std::size_t used = 0;
  for (const auto& [name, data] : files_) used += data->now.size();
  return used;
}

}  // namespace rempart::keys::test
