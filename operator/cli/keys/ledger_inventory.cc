#include "operator/cli/keys/ledger_inventory.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "operator/keys/admin/folder_entries.h"
#include "operator/keys/admin/ledger_files.h"
#include "operator/keys/ledger/ledger_folder.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/base/parse_number.h"
#include "src/base/read_file.h"
#include "src/base/unique_fd.h"
#include "src/zstd/zstd.h"

namespace rempart::cli {
namespace {

constexpr std::string_view kZstdSuffix = keys::kCompressedSuffix;
constexpr std::array<std::string_view, 4> kOtherCompressions = {".gz", ".xz", ".bz2", ".lz4"};
constexpr std::size_t kMaxOtherFiles = 10'000;

bool IsOtherwiseCompressed(std::string_view name) {
  return std::ranges::any_of(kOtherCompressions, [&](std::string_view end) { return name.ends_with(end); });
}

Result<keys::ReadSome> OpenPlainSegment(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return Fail(Error::NotFound("open: " + std::generic_category().message(errno)));
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
  return [file = std::make_shared<UniqueFd>(fd)](char* to, std::size_t bytes) -> Result<std::size_t> {
    for (;;) {
      const ssize_t read = ::read(file->get(), to, bytes);
      if (read >= 0) return static_cast<std::size_t>(read);
      if (errno != EINTR) return Fail(Error::Transient("read: " + std::generic_category().message(errno)));
    }
  };
}

Result<keys::ReadSome> OpenSegment(const std::string& path) {
  auto file = OpenPlainSegment(path);
  if (path.ends_with(kZstdSuffix)) return file ? zstd::Decompressing(*std::move(file)) : file;
  if (file) return file;
  // A running service may have compressed it since the folder was listed.
  auto compressed = OpenPlainSegment(path + std::string(kZstdSuffix));
  return compressed ? zstd::Decompressing(*std::move(compressed)) : file;
}

std::optional<int> ReplicaOfFolder(std::string_view name) {
  constexpr std::string_view kPrefix = "replica-";
  if (!name.starts_with(kPrefix)) return std::nullopt;
  return ParseNumber<int>(name.substr(kPrefix.size()));
}

// Also for names like NAME.zst.differs.
Result<keys::ReadSome> OpenAnyCopy(const std::string& path) {
  auto file = OpenPlainSegment(path);
  const bool compressed = std::filesystem::path(path).filename().string().contains(kZstdSuffix);
  return file && compressed ? zstd::Decompressing(*std::move(file)) : file;
}

enum class CopyIs { kContained, kLonger, kDifferent, kUnreadable };

// Compares whole records. A segment that cannot be read is reported when it is verified.
CopyIs CompareWithSegment(const std::string& copy, const std::string& segment) {
  auto read_copy = OpenAnyCopy(copy), read_segment = OpenSegment(segment);
  if (!read_copy || !read_segment) return CopyIs::kUnreadable;
  keys::LineReader copy_lines(*std::move(read_copy)), segment_lines(*std::move(read_segment));
  const auto is_end = [](std::string_view line) { return !line.ends_with('\n') && line.size() < keys::kMaxLedgerLine; };
  for (;;) {
    const auto ours = copy_lines.Next(), theirs = segment_lines.Next();
    if (!ours || !theirs) return CopyIs::kUnreadable;
    if (is_end(*ours)) return CopyIs::kContained;
    if (is_end(*theirs)) return CopyIs::kLonger;
    if (*ours != *theirs) return CopyIs::kDifferent;
  }
}

bool MayHaveRecords(const std::filesystem::path& path) {
  if (const std::string name = path.filename(); name.starts_with("ledger-") && name.contains(".jsonl")) return true;
  auto read = OpenAnyCopy(path);
  if (!read) return true;
  keys::LineReader lines(*std::move(read));
  return keys::ReadLineStart(lines.Next().value_or("")).has_value();
}

std::string CanonicalPath(const std::string& path) {
  std::error_code error;
  const auto canonical = std::filesystem::weakly_canonical(path, error);
  return error ? path : canonical.string();
}

class InventoryTaker {
 public:
  explicit InventoryTaker(const std::vector<crypto::PublicKey>& public_keys) : public_keys_(public_keys) {}

  Status Add(const std::string& given) {
    std::error_code error;
    if (!std::filesystem::is_directory(given, error)) return AddSegment(given, std::nullopt, inventory_.copies);
    const std::size_t before = current_segments_;
    const auto replica = ReplicaOfFolder(std::filesystem::canonical(given, error).filename().string());
    if (auto added = AddFolder(given, replica, Level::kGiven, inventory_.copies); !added) return added;
    if (current_segments_ > before) return {};
    return Fail(Error::Invalid(given + ": contains no ledger segment, like " + keys::SegmentName(1)));
  }

  LedgerInventory Take() && {
    ChooseForms(inventory_.copies);
    for (FormerLedger& former : inventory_.former) ChooseForms(former.copies);
    for (OtherFile& file : unsorted_) {
      if (!seen_.insert(CanonicalPath(file.path)).second) continue;
      Sort(file);
      inventory_.others.push_back(std::move(file));
    }
    std::ranges::sort(inventory_.others, {}, &OtherFile::path);
    return std::move(inventory_);
  }

 private:
  using enum OtherFile::State;
  enum class Level { kGiven, kReplica, kLedger };

  Status AddFolder(const std::string& folder, std::optional<int> replica, Level level,
                   std::vector<keys::LedgerCopy>& copies) {
    const auto names = keys::FolderEntries(folder);
    if (!names) return Fail(Error::Invalid(names.error().message));
    for (const std::string& name : *names) {
      const std::string path = std::filesystem::path(folder) / name;
      const bool compressed = name.ends_with(kZstdSuffix) || IsOtherwiseCompressed(name);
      std::error_code error;
      const bool has_ledgers = level != Level::kLedger && std::filesystem::is_directory(path, error);
      Status added;
      if (keys::FirstOf(name) || (name.starts_with("ledger-") && compressed)) {
        added = AddSegment(path, replica, copies);
      } else if (has_ledgers && replica && name == keys::kLiveLedger) {
        added = AddFolder(path, replica, Level::kLedger, copies);
      } else if (has_ledgers && name.starts_with(keys::kFormerLedger)) {
        added = AddFormer(path, replica);
      } else if (has_ledgers && level == Level::kGiven && ReplicaOfFolder(name)) {
        added = AddReplica(path, ReplicaOfFolder(name));
      } else if (!IsServiceFile(path)) {
        added = AddOthers(path, replica);
      }
      if (!added) return added;
    }
    return {};
  }

  Status AddReplica(const std::string& folder, std::optional<int> replica) {
    const std::size_t before = current_segments_;
    Status added = AddFolder(folder, replica, Level::kReplica, inventory_.copies);
    if (current_segments_ == before)
      inventory_.others.push_back({folder, replica, kUnknown, "has no segment of a current ledger: export it again"});
    return added;
  }

  // Each is a chain of its own.
  Status AddFormer(const std::string& folder, std::optional<int> replica) {
    FormerLedger former{folder, replica};
    Status added = AddFolder(folder, replica, Level::kLedger, former.copies);
    if (!former.copies.empty()) inventory_.former.push_back(std::move(former));
    return added;
  }

  Status AddSegment(const std::string& path, std::optional<int> replica, std::vector<keys::LedgerCopy>& copies) {
    if (IsOtherwiseCompressed(path)) {
      return Fail(Error::Invalid(
          path + ": is compressed: decompress it first, or use a pipe: zcat … | kubectl rempart ledger verify -"));
    }
    if (&copies == &inventory_.copies) ++current_segments_;
    if (seen_.insert(CanonicalPath(path)).second)
      copies.push_back({path, [path] { return OpenSegment(path); }, replica});
    return {};
  }

  // The files without records that the service keeps beside its segments.
  static bool IsServiceFile(const std::filesystem::path& path) {
    constexpr std::uintmax_t kLessThanARecord = 64;
    std::error_code error;
    return (path.filename() == "lock" || path.filename() == ".ledger" || path.filename() == ".archived") &&
           std::filesystem::file_size(path, error) < kLessThanARecord;
  }

  // A file, or all the files in a folder.
  Status AddOthers(const std::string& path, std::optional<int> replica) {
    if (++other_entries_ > kMaxOtherFiles)
      return Fail(Error::Invalid(path + ": too many files that are not segments: name only the ledger's folders"));
    std::error_code error;
    const bool is_folder = std::filesystem::is_directory(std::filesystem::symlink_status(path, error));
    const auto names = is_folder ? keys::FolderEntries(path) : Fail(Error::Invalid("not a folder"));
    if (!names) {
      unsorted_.push_back({path, replica});
      return {};
    }
    for (const std::string& name : *names)
      if (Status added = AddOthers(path + "/" + name, replica); !added) return added;
    return {};
  }

  // A segment exists twice while it is compressed, and in an export that a download of the archive has completed.
  void ChooseForms(std::vector<keys::LedgerCopy>& copies) {
    std::map<std::string, std::string> plain;  // by canonical path
    for (const keys::LedgerCopy& copy : copies)
      if (!copy.name.ends_with(kZstdSuffix)) plain[CanonicalPath(copy.name)] = copy.name;
    std::set<std::string> dropped;
    for (const keys::LedgerCopy& copy : copies) {
      if (!copy.name.ends_with(kZstdSuffix)) continue;
      const auto twin = plain.find(CanonicalPath(copy.name.substr(0, copy.name.size() - kZstdSuffix.size())));
      if (twin == plain.end()) continue;
      inventory_.others.push_back(SpareForm(copy, twin->second));
      dropped.insert(inventory_.others.back().path);
    }
    std::erase_if(copies, [&](const keys::LedgerCopy& copy) { return dropped.contains(copy.name); });
  }

  static OtherFile SpareForm(const keys::LedgerCopy& compressed, const std::string& plain) {
    switch (CompareWithSegment(compressed.name, plain)) {
      case CopyIs::kContained:
        return {compressed.name, compressed.replica, kVerified, "has only records of " + plain};
      case CopyIs::kLonger:
        return {plain, compressed.replica, kVerified, "has only records of " + compressed.name};
      case CopyIs::kDifferent:
        return {compressed.name, compressed.replica, kDiffers, "differs from " + plain + ": verify each alone"};
      case CopyIs::kUnreadable:
        break;
    }
    return {compressed.name, compressed.replica, kUnknown,
            "cannot be compared with " + plain + ", which was read instead: replace or remove the damaged file"};
  }

  // The segment that `path` is a copy of by its name, such as NAME.differs, NAME.bak or .NAME.zst; "" for none.
  std::string SegmentBehind(const std::string& path) const {
    constexpr std::string_view kEnd = ".jsonl";
    const std::size_t end = path.rfind(kEnd);
    if (end == path.npos) return "";
    std::string plain = path.substr(0, end + kEnd.size());
    if (const std::size_t name = plain.rfind('/') + 1; plain[name] == '.') plain.erase(name, 1);
    if (!keys::FirstOf(std::filesystem::path(plain).filename().string())) return "";
    for (const std::string& form : {plain + std::string(kZstdSuffix), plain})
      if (IsRead(form)) return form;
    return "";
  }

  bool IsRead(const std::string& path) const {
    const auto has = [&](const std::vector<keys::LedgerCopy>& copies) {
      return std::ranges::contains(copies, path, &keys::LedgerCopy::name);
    };
    return has(inventory_.copies) || std::ranges::any_of(inventory_.former, has, &FormerLedger::copies);
  }

  bool IsGivenKey(const std::string& path) const {
    const auto key = crypto::PublicKey::FromPem(ReadFile(path, crypto::kMaxPublicKeyPem).value_or(""));
    return key &&
           std::ranges::any_of(public_keys_, [&](const crypto::PublicKey& given) { return given.SameKey(*key); });
  }

  void Sort(OtherFile& file) const {
    const auto set = [&](OtherFile::State state, std::string what) {
      file.state = state;
      file.what = std::move(what);
    };
    const std::string name = std::filesystem::path(file.path).filename();
    std::error_code error;
    if (std::filesystem::is_directory(file.path, error)) return set(kUnknown, "is a folder that was not read");
    if (!std::filesystem::is_regular_file(file.path, error)) return set(kSkipped, "is not a regular file");
    if (name.starts_with("ledger") && name.ends_with(".part"))
      return set(kUnknown, "is left from an interrupted export: export again, or remove it");
    if (const std::string segment = SegmentBehind(file.path);
        !segment.empty() && CompareWithSegment(file.path, segment) == CopyIs::kContained)
      return set(kVerified, "has only records of " + segment);
    if (name.starts_with("ledger-") && name.contains(".differs"))
      return set(kDiffers, "is from an earlier export, and the service's segment has changed since: compare the two");
    if (MayHaveRecords(file.path))
      return set(kUnknown, "may have records that were not verified: verify it alone, and move it out of the folder");
    if (!name.ends_with(".pem")) return set(kSkipped, "is not part of a ledger");
    if (IsGivenKey(file.path)) return set(kVerified, "is one of the keys given with --key");
    set(kSkipped, "is not one of the keys given with --key, and was not used");
  }

  const std::vector<crypto::PublicKey>& public_keys_;
  LedgerInventory inventory_;
  std::vector<OtherFile> unsorted_;
  std::set<std::string> seen_;  // canonical paths
  std::size_t current_segments_ = 0, other_entries_ = 0;
};

}  // namespace

Result<LedgerInventory> ListLedgerInputs(const std::vector<std::string>& given, const keys::ReadSome& standard_input,
                                         const std::vector<crypto::PublicKey>& public_keys) {
  InventoryTaker taker(public_keys);
  for (const std::string& path : given) {
    if (path == "-") continue;
    if (auto added = taker.Add(path); !added) return Fail(std::move(added).error());
  }
  LedgerInventory inventory = std::move(taker).Take();
  if (!std::ranges::contains(given, "-")) return inventory;
  inventory.copies.push_back(
      {"standard input",
       [read = standard_input, used = std::make_shared<std::atomic<bool>>(false)]() -> Result<keys::ReadSome> {
         if (used->exchange(true)) return Fail(Error::Invalid("can be read only once"));
         return read;
       }});
  return inventory;
}

}  // namespace rempart::cli
