#include "src/kube/list_one.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

namespace rempart::kube {

Result<Json> ListOne(Api& api, const Resource& resource, const ObjectKey& key, std::stop_token stop,
                     std::uint64_t not_older_than) {
  const std::string version =
      not_older_than == 0 ? "" : "&resourceVersionMatch=NotOlderThan&resourceVersion=" + std::to_string(not_older_than);
  const std::string doing = "look for " + std::string(resource.plural) + " " + key.ToString();
  const auto reply =
      api.Do({.method = "GET",
              .target = resource.Path(key.ns) + "?fieldSelector=metadata.name%3D" + Escape(key.name) + version,
              .doing = doing},
             std::move(stop));
  if (!reply) return Fail(Error(reply.error()));
  auto list = ParseJson(reply->body);
  if (!list) return Fail(std::move(list.error()).While(doing));
  const auto items = list->is_object() ? list->find("items") : list->end();
  if (items == list->end() || !items->is_array() || items->empty()) return Fail(Error::NotFound(doing + ": not found"));
  return std::move(items->front());
}

}  // namespace rempart::kube
