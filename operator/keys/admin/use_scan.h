// Finds one TenantKey's records in a replica's ledgers, a page at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "src/base/clock.h"
#include "src/base/json.h"
#include "src/base/result.h"

namespace rempart::keys {

struct ScanPosition {
  std::string folder;
  std::uint64_t segment = 0;  // its first record
  std::uint64_t offset = 0;   // bytes, uncompressed
};

struct UseQuery {
  std::string ns, key;
  WallTime since{};
  std::optional<ScanPosition> from;
  std::size_t max_records = 5000;
  std::uint64_t max_bytes = 64 * 1024 * 1024;  // read for one page, so that tenants take turns
};

struct UsePage {
  std::vector<Json> records;         // without `number` and `prev`, which tell how much other tenants do
  std::optional<ScanPosition> next;  // nothing at the end
  // Only on the first page: records between `since` and this time may have been pruned.
  std::optional<WallTime> pruned_before;
};

// `go_on` is called after each MiB; false cancels. Any thread.
Result<UsePage> ScanUses(const std::string& state_dir, const UseQuery& query, const std::function<bool()>& go_on);

// Keeps positions on the server and hands out names for them, since a position also tells how much others do. Each
// namespace has its own few, for some minutes. Owned by the AdminApi. Thread-safe.
class ScanCursors {
 public:
  static constexpr std::size_t kMaxPerNamespace = 32;
  static constexpr Duration kLifetime = std::chrono::minutes(5);

  std::string Put(const std::string& ns, ScanPosition position, WallTime now);
  std::optional<ScanPosition> Find(const std::string& ns, const std::string& cursor);

 private:
  struct Cursor {
    std::string name;
    WallTime created{};
    ScanPosition position;
  };
  struct Cursors {
    std::uint64_t issued = 0;
    std::deque<Cursor> latest;  // never empty
  };
  std::mutex mutex_;
  std::map<std::string, Cursors> namespaces_;  // guarded by mutex_
};

}  // namespace rempart::keys
