// The few things that the ledger asks of a disk, so that tests can end the process, or fill the disk, between any two
// of them; and how its files are called.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.h"

namespace rempart::keys {

// Errors, here and below: kTransient (full, broken, read-only), kDenied, each naming the file. One thread at a time.
class LedgerFile {
 public:
  virtual ~LedgerFile() = default;
  virtual Result<std::uint64_t> Size() = 0;
  // The same, asked by its full path. kNotFound if that no longer leads to this file.
  virtual Result<std::uint64_t> SizeByPath() = 0;
  virtual Result<std::size_t> Read(std::uint64_t offset, char* to, std::size_t bytes) = 0;  // 0 at the end
  virtual Status Write(std::uint64_t offset, std::string_view bytes) = 0;                   // all, or some and an error
  virtual Status Truncate(std::uint64_t size) = 0;
  virtual Status Sync() = 0;  // what was written and the size are on the disk
};

class LedgerFolder {
 public:
  virtual ~LedgerFolder() = default;
  virtual std::string path() const = 0;
  virtual Status Lock() = 0;  // for as long as the folder lives. kConflict: another process has it
  virtual Result<std::vector<std::string>> List() = 0;
  virtual Result<std::unique_ptr<LedgerFile>> Open(const std::string& name) = 0;  // kNotFound
  // Never one that is there. kTransient while path() does not lead to this folder.
  virtual Result<std::unique_ptr<LedgerFile>> Create(const std::string& name) = 0;
  virtual Status Sync() = 0;  // names of new files are on the disk
};
// Makes the folder where there is none.
Result<std::unique_ptr<LedgerFolder>> OpenLedgerFolder(const std::string& path);

// "ledger-000000000001.jsonl": a segment is called by its first record, so that names in order are records in order.
std::string SegmentName(std::uint64_t first);
std::optional<std::uint64_t> FirstOf(std::string_view name);  // nothing where it is no segment's

struct SegmentFile {
  std::uint64_t first = 0;
  std::string name;
};
std::vector<SegmentFile> SegmentsAmong(const std::vector<std::string>& names);  // in order

}  // namespace rempart::keys
