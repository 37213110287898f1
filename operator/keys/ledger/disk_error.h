// The error of a failed system call on a file of the ledger. Pure; any thread.
#pragma once

#include <fmt/format.h>

#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

#include "src/base/result.h"

namespace rempart::keys {

// `error` is an errno. Gives kNotFound, kDenied or kTransient.
inline Error DiskError(std::string_view doing, std::string_view path, int error) {
  const std::string text = fmt::format("{} {}: {}", doing, path, std::generic_category().message(error));
  if (error == ENOENT) return Error::NotFound(text);
  if (error == EACCES || error == EPERM) return Error::Denied(text);
  return Error::Transient(text);
}

}  // namespace rempart::keys
