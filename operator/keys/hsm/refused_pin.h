// Records on the volume that the HSM refused a PIN. Some HSMs lock after a few wrong PINs, so a process in a crash loop
// must not retry it. The file holds a slow digest, never the PIN.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::keys {

// Thread-safe, as long as nobody else writes the file.
class RefusedPin {
 public:
  // `retry` is this process's --hsm-pin-retry, which is recorded with a refusal.
  RefusedPin(std::string path, int retry) : path_(std::move(path)), retry_(retry) {}

  // Returns the `retry` with which this very PIN was refused, or nothing if it was not. Errors: the file cannot be
  // read; then nothing should be tried.
  Result<std::optional<int>> Find(std::string_view pin) const;
  // It is on the disk when this returns. Errors: kTransient, kDenied from the disk.
  Status Remember(std::string_view pin) const;
  Status Forget() const;  // errors: kTransient

 private:
  const std::string path_;
  const int retry_;
};

}  // namespace rempart::keys
