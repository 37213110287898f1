#include "src/oci/layout/chart_archive.h"

#include <archive.h>
#include <archive_entry.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "src/base/printable.h"
#include "src/oci/layout/layout_format.h"

namespace rempart::oci {

namespace {

constexpr la_int64_t kMaxChartBytes = la_int64_t{100} << 20U;

Result<ChartFiles> ReadChartFiles(std::string_view bytes, bool (*is_wanted)(const std::string& path), la_int64_t room) {
  constexpr int kMaxFiles = 20'000;
  constexpr std::size_t kMaxPath = 1024;
  const std::unique_ptr<archive, decltype(&archive_read_free)> tar(archive_read_new(), archive_read_free);
  if (!tar) return Fail(Error::Transient("out of memory"));
  const auto damaged = [&] { return Fail(Error::Invalid("it is not a valid .tgz: " + WhyArchiveFailed(tar.get()))); };
  if (archive_read_support_format_tar(tar.get()) != ARCHIVE_OK ||
      archive_read_support_filter_gzip(tar.get()) != ARCHIVE_OK ||
      archive_read_open_memory(tar.get(), bytes.data(), bytes.size()) != ARCHIVE_OK)
    return damaged();
  ChartFiles files;
  la_int64_t left = kMaxChartBytes;
  for (int count = 0; count <= kMaxFiles; ++count) {
    archive_entry* entry = nullptr;
    const int result = archive_read_next_header(tar.get(), &entry);
    if (result == ARCHIVE_EOF) return files;
    if (result < ARCHIVE_WARN) return damaged();  // it warns of names that are not in the locale's charset
    const la_int64_t size = archive_entry_size(entry);
    // The second count includes extended headers.
    if (size < 0 || size > left || archive_filter_bytes(tar.get(), 0) > 2 * kMaxChartBytes)
      return Fail(Error::Invalid(fmt::format("it has more than {} MiB unpacked", kMaxChartBytes >> 20U)));
    left -= size;
    const char* name = archive_entry_pathname(entry);
    std::string path = name == nullptr ? "" : name;
    if (path.empty() || path.size() > kMaxPath) return Fail(Error::Invalid("it has a file without a usable name"));
    if (archive_entry_filetype(entry) == AE_IFDIR) continue;
    std::ranges::replace(path, '\\', '/');  // as Helm reads it
    path = std::filesystem::path(path.substr(path.find('/') + 1)).lexically_normal();
    if (!is_wanted(path)) continue;
    if (room -= size; room < 0) return Fail(Error::Invalid("its values and packed subcharts are too large"));
    std::string content(static_cast<std::size_t>(size), '\0');
    if (size > 0 && archive_read_data(tar.get(), content.data(), content.size()) != size) return damaged();
    if (const auto [it, added] = files.try_emplace(path, content); !added && it->second != content)
      return Fail(Error::Invalid(fmt::format("it has two different files named {}", Printable(path, 200))));
  }
  return Fail(Error::Invalid(fmt::format("it has more than {} files", kMaxFiles)));
}

}  // namespace

Result<ChartFiles> ReadChartArchive(std::string_view bytes) {
  return ReadChartFiles(
      bytes, [](const std::string&) { return true; }, kMaxChartBytes);
}

Result<ChartFiles> ReadChartDefaults(std::string_view bytes) {
  const auto has_defaults = [](const std::string& path) {
    return ("/" + path).ends_with("/Chart.yaml") || ("/" + path).ends_with("/values.yaml") || path.ends_with(".tgz");
  };
  return ReadChartFiles(bytes, has_defaults, la_int64_t{16} << 20U);
}

Result<std::string> WriteChartArchive(const ChartFiles& files) {
  std::string bytes;
  const auto append = [](archive* /*tar*/, void* to, const void* data, std::size_t size) {
    static_cast<std::string*>(to)->append(static_cast<const char*>(data), size);
    return static_cast<la_ssize_t>(size);
  };
  const std::unique_ptr<archive, decltype(&archive_write_free)> tar(archive_write_new(), archive_write_free);
  if (!tar) return Fail(Error::Transient("out of memory"));
  const auto failed = [&] { return Fail(Error::Internal("pack the chart: " + WhyArchiveFailed(tar.get()))); };
  if (archive_write_set_format_gnutar(tar.get()) != ARCHIVE_OK ||
      archive_write_add_filter_gzip(tar.get()) != ARCHIVE_OK ||
      archive_write_set_bytes_in_last_block(tar.get(), 1) != ARCHIVE_OK ||
      archive_write_open(tar.get(), &bytes, nullptr, append, nullptr) != ARCHIVE_OK)
    return failed();
  for (const auto& [path, content] : files) {
    const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> entry(archive_entry_new(), archive_entry_free);
    if (!entry) return Fail(Error::Transient("out of memory"));
    archive_entry_set_pathname(entry.get(), ("chart/" + path).c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0644U);
    archive_entry_set_size(entry.get(), static_cast<la_int64_t>(content.size()));
    if (archive_write_header(tar.get(), entry.get()) < ARCHIVE_WARN ||
        archive_write_data(tar.get(), content.data(), content.size()) < 0)
      return failed();
  }
  if (archive_write_close(tar.get()) != ARCHIVE_OK) return failed();
  return bytes;
}

}  // namespace rempart::oci
