// The records of destructions, the waiting clock and the certificates on the replica's volume:
//
//   STATE/destructions/NAMESPACE.NAME.records   one file per TenantKey name, so that a write costs others nothing
//   STATE/destructions/clock, and a marker: see restore_detection.h
//   STATE/destroyed-keys                        read only: see label_file.h
//   STATE/certificates/NAMESPACE.NAME.REQUEST.json
#pragma once

#include <map>
#include <set>
#include <string>

#include "operator/keys/destruction/destruction_record.h"
#include "src/base/result.h"
#include "src/kube/object.h"

namespace rempart::keys {

// Only the DestructionController's instance writes. One thread at a time. Saved data is on disk when the call
// returns; errors are those of WriteFile.
class DestructionFiles {
 public:
  // Reads what is there. A damaged file is logged and counts as missing, which suspends its waiting periods.
  explicit DestructionFiles(std::string state_dir);

  const std::map<kube::ObjectKey, DestructionRecords>& all() const { return records_; }
  DestructionRecords RecordsOf(const kube::ObjectKey& name) const;
  // Returns the HSM labels of all versions whose destruction can no longer be cancelled.
  std::set<std::string> DestroyedLabels() const;
  Status SaveRecords(const kube::ObjectKey& name, const DestructionRecords& records);

  const WaitingClock& saved_clock() const { return clock_; }
  bool were_copied() const { return copied_; }  // before this process started
  Status SaveClock(const WaitingClock& clock);

  Status SaveCertificate(const std::string& approval_name, const std::string& certificate);

 private:
  void AddDestroyedKeysFile();
  Status Write(const std::string& folder, const std::string& file, const std::string& content) const;

  const std::string state_dir_;
  std::map<kube::ObjectKey, DestructionRecords> records_;
  WaitingClock clock_;
  bool copied_ = false;
};

}  // namespace rempart::keys
