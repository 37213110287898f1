// Collects what the HSM says about a coming outage: see Token::Warning. Internal to this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include <map>
#include <mutex>
#include <string>

#include "src/base/clock.h"

namespace rempart::pkcs11 {

// Owned by the TokenLogin. Thread-safe; it never calls the module.
class TokenWarning {
 public:
  void NoteInfo(const CK_TOKEN_INFO& info);
  void SetFull(bool full);
  bool full() const;
  // For a `need` that takes more room than the test that ends SetFull. The warning lasts until it fits, or for an hour.
  void NoteNoRoom(const std::string& need, MonoTime now);
  void NoteRoom(const std::string& need);
  // Returns true once in ten seconds: the caller then asks the HSM again.
  bool TakeTurn(MonoTime now);
  std::string Text() const;

 private:
  mutable std::mutex mutex_;
  CK_FLAGS flags_ = 0;                     // guarded by mutex_
  bool full_ = false;                      // guarded by mutex_
  bool low_on_memory_ = false;             // guarded by mutex_
  MonoTime next_turn_{};                   // guarded by mutex_
  std::map<std::string, MonoTime> unmet_;  // when each need last failed; guarded by mutex_
};

}  // namespace rempart::pkcs11
