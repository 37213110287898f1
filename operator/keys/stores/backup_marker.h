// A label that says which key versions a backup has, to a replica that knows the versions but not the backup. Pure; any
// thread.
//
//   rempart-backup/REGION/CREATED/DIGEST   the newest version's time, and the digest of all labels
#pragma once

#include <set>
#include <string>

namespace rempart::keys {

std::string BackupMarkerPrefix(const std::string& region);
std::string BackupMarker(const std::string& region, const std::set<std::string>& labels);
// Returns those of `labels` that the backup has. Returns none unless it has exactly all up to its newest.
std::set<std::string> LabelsOfBackupMarker(const std::string& marker, const std::string& region,
                                           std::set<std::string> labels);

}  // namespace rempart::keys
