// A PIN that the HSM refused, remembered on the volume: some HSMs lock after a few wrong ones, so that a process that
// is started again and again must not try the same one again and again. Kept is a slow digest, never the PIN.
#pragma once

#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::keys {

// Thread-safe, as long as nobody else writes the file.
class RefusedPin {
 public:
  explicit RefusedPin(std::string path) : path_(std::move(path)) {}

  // Whether this very PIN was refused. Errors: the file cannot be read; then nothing should be tried.
  Result<bool> Is(std::string_view pin) const;
  // It is on the disk when this returns. Errors: kTransient, kDenied from the disk.
  Status Remember(std::string_view pin) const;
  const std::string& path() const { return path_; }

 private:
  const std::string path_;
};

}  // namespace rempart::keys
