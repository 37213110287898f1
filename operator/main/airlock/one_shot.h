// What the commands of rempart-airlock that run once have in common. Any thread.
#pragma once

#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <stop_token>
#include <utility>
#include <vector>

#include "operator/main/airlock/airlock_options.h"
#include "operator/main/registry/registry_stores.h"
#include "src/base/printable.h"
#include "src/kube/list.h"

namespace rempart {

// Prints the error, and returns the exit code.
inline int Complain(const Error& error) {
  fmt::print(stderr, "error: {}\n", Printable(error.message, 2000));
  return 1;
}

inline StoreSettings SettingsOf(const AirlockOptions& options) {
  return {"rempart-airlock", options.login_file, options.registry_timeout};
}

// Skips an object that cannot be decoded.
template <class T>
Result<std::vector<std::shared_ptr<const T>>> ListDecoded(kube::Api& api, const kube::Resource& resource,
                                                          Result<T> (*decode)(kube::View),
                                                          const std::stop_token& stop) {
  std::vector<std::shared_ptr<const T>> objects;
  const auto add = [&](kube::View item) {
    if (auto object = decode(item)) objects.push_back(std::make_shared<T>(*std::move(object)));
  };
  if (auto listed = kube::ForEachListed(api, resource, {}, add, stop); !listed) return Fail(std::move(listed).error());
  return objects;
}

}  // namespace rempart
