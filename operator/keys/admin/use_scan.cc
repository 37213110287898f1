#include "operator/keys/admin/use_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <tuple>
#include <utility>

#include "operator/keys/admin/ledger_files.h"
#include "operator/keys/ledger/ledger_line.h"
#include "operator/keys/ledger/ledger_segment.h"
#include "src/base/json_members.h"
#include "src/zstd/zstd.h"

namespace rempart::keys {
namespace {

constexpr std::uint64_t kScanStep = 1024 * 1024;
// A file's mtime is that of its last record, but on a network volume by another machine's clock.
constexpr Duration kMtimeSlack = std::chrono::minutes(10);

struct OpenedSegment {
  ReadSome read;
  std::uint64_t offset = 0;  // where `read` begins: a compressed segment can only be read from its start
};

Result<OpenedSegment> OpenSegmentAt(const std::string& state_dir, const ExportedFile& file, std::uint64_t offset) {
  std::string path = state_dir + "/" + file.path;
  if (!path.ends_with(kCompressedSuffix)) {
    auto plain = OpenFileAt(path, offset);
    if (plain) return OpenedSegment{*std::move(plain), offset};
    if (plain.error().kind != ErrorKind::kNotFound) return Fail(std::move(plain).error());
    path += kCompressedSuffix;  // compressed since it was listed
  }
  auto compressed = OpenFileAt(path, 0);
  if (!compressed) return Fail(std::move(compressed).error());
  return OpenedSegment{zstd::Decompressing(*std::move(compressed)), 0};
}

// The latest time at which one of the ledgers begins with another record than its first.
std::optional<WallTime> PrunedBefore(const std::string& state_dir, const std::vector<ExportedFile>& segments) {
  std::optional<WallTime> latest;
  std::string_view folder;
  for (const ExportedFile& file : segments) {
    if (std::exchange(folder, file.folder) == file.folder || file.first == 1) continue;
    WallTime begins = file.changed;  // if its first record cannot be read
    if (auto opened = OpenSegmentAt(state_dir, file, 0)) {
      LineReader lines(std::move(opened->read));
      const auto start = ReadLineStart(lines.Next().value_or(""));
      if (start) begins = ParseTime(start->time).value_or(begins);
    }
    latest = std::max(latest.value_or(begins), begins);
  }
  return latest;
}

class UseScanner {
 public:
  UseScanner(const UseQuery& query, const std::function<bool()>& go_on)
      : query_(query),
        go_on_(go_on),
        since_(FormatMicroTime(query.since)),
        members_(fmt::format(R"(,"namespace":"{}","key":"{}")", query.ns, query.key)) {}

  // Sets page.next if the page is full before the segment ends.
  Status Scan(OpenedSegment segment, ScanPosition from, UsePage& page) {
    LineReader lines(std::move(segment.read));
    for (std::uint64_t offset = segment.offset;;) {
      const auto line = lines.Next();
      if (!line) return Fail(line.error());
      if (line->empty()) return {};
      if (offset >= from.offset) {
        if (page.records.size() >= query_.max_records || scanned_ >= query_.max_bytes) {
          from.offset = offset;
          page.next = std::move(from);
          return {};
        }
        Take(*line, page);
        scanned_ += line->size();
      }
      const std::uint64_t step = offset / kScanStep;
      offset += line->size();
      if (offset / kScanStep != step && !go_on_()) return Fail(Error::Transient("the key service is stopping"));
    }
  }

 private:
  void Take(std::string_view line, UsePage& page) const {
    if (!line.ends_with('\n')) return;  // still being written
    const auto start = ReadLineStart(line);
    // Times have one length and one zone, so they compare as text. Reading the ledger is no use of the key.
    if (!start || start->time < since_ || start->event == "export" || !start->rest.contains(members_)) return;
    auto record = ParseJson(line);
    if (!record || MemberText(*record, "namespace") != query_.ns || MemberText(*record, "key") != query_.key) return;
    record->erase("number");
    record->erase("prev");
    page.records.push_back(*std::move(record));
  }

  const UseQuery& query_;
  const std::function<bool()>& go_on_;
  const std::string since_, members_;
  std::uint64_t scanned_ = 0;
};

}  // namespace

Result<UsePage> ScanUses(const std::string& state_dir, const UseQuery& query, const std::function<bool()>& go_on) {
  auto segments = ListExportedFiles(state_dir);
  if (!segments) return Fail(std::move(segments).error());
  std::erase_if(*segments, [](const ExportedFile& file) { return file.folder.empty(); });
  UsePage page;
  if (!query.from) {
    if (const auto pruned = PrunedBefore(state_dir, *segments); pruned && *pruned > query.since)
      page.pruned_before = pruned;
  }
  const ScanPosition from = query.from.value_or(ScanPosition());
  UseScanner scanner(query, go_on);
  for (const ExportedFile& file : *segments) {
    const auto order = std::tie(file.folder, file.first) <=> std::tie(from.folder, from.segment);
    if (order < 0 || file.changed + kMtimeSlack < query.since) continue;
    if (!go_on()) return Fail(Error::Transient("the key service is stopping"));
    const std::uint64_t offset = order == 0 ? from.offset : 0;
    auto opened = OpenSegmentAt(state_dir, file, offset);
    // Pruned since it was listed: the next attempt says so.
    if (!opened) return Fail(Error::Transient(opened.error().message));
    if (Status scanned = scanner.Scan(*std::move(opened), {file.folder, file.first, offset}, page); !scanned)
      return Fail(Error::Transient(fmt::format("read {}: {}", file.path, scanned.error().message)));
    if (page.next) break;
  }
  return page;
}

std::string ScanCursors::Put(const std::string& ns, ScanPosition position, WallTime now) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(namespaces_, [&](const auto& entry) { return entry.second.latest.back().created + kLifetime < now; });
  Cursors& cursors = namespaces_[ns];
  if (cursors.latest.size() == kMaxPerNamespace) cursors.latest.pop_front();
  ++cursors.issued;
  // With the time, so that a cursor from before a restart names nothing.
  std::string name = fmt::format("{}-{}", now.time_since_epoch().count(), cursors.issued);
  cursors.latest.push_back({name, now, std::move(position)});
  return name;
}

std::optional<ScanPosition> ScanCursors::Find(const std::string& ns, const std::string& cursor) {
  const std::scoped_lock lock(mutex_);
  const auto cursors = namespaces_.find(ns);
  if (cursors == namespaces_.end()) return std::nullopt;
  const auto found = std::ranges::find(cursors->second.latest, cursor, &Cursor::name);
  if (found == cursors->second.latest.end()) return std::nullopt;
  return found->position;
}

}  // namespace rempart::keys
