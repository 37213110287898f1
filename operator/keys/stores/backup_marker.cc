#include "operator/keys/stores/backup_marker.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "operator/keys/model/key_label.h"
#include "src/base/json.h"
#include "src/base/parse_number.h"

namespace rempart::keys {
namespace {

std::int64_t CreatedSecond(const std::string& label) {
  return std::chrono::floor<std::chrono::seconds>(ReadKeyLabel(label).value_or(KeyLabel()).created.time_since_epoch())
      .count();
}

}  // namespace

std::string BackupMarkerPrefix(const std::string& region) { return "rempart-backup/" + region + "/"; }

std::string BackupMarker(const std::string& region, const std::set<std::string>& labels) {
  std::int64_t newest = 0;
  for (const std::string& label : labels) newest = std::max(newest, CreatedSecond(label));
  return fmt::format("{}{}/{}", BackupMarkerPrefix(region), newest,
                     DigestOf(fmt::format("{}", fmt::join(labels, " "))));
}

std::set<std::string> LabelsOfBackupMarker(const std::string& marker, const std::string& region,
                                           std::set<std::string> labels) {
  std::string_view rest = std::string_view(marker).substr(std::min(BackupMarkerPrefix(region).size(), marker.size()));
  const std::int64_t newest = ConsumeNumber<std::int64_t>(rest).value_or(0);
  std::erase_if(labels, [&](const std::string& label) { return CreatedSecond(label) > newest; });
  if (BackupMarker(region, labels) != marker) labels.clear();
  return labels;
}

}  // namespace rempart::keys
