#include "src/kube/list.h"

#include <utility>

namespace rempart::kube {
namespace {

constexpr std::size_t kMaxPage = 64 * 1024 * 1024;  // the HTTP client's response limit

// The token for the next page; "" for none.
Result<std::string> ReadPage(Api& api, const Api::Call& call, Document& document, const std::function<void(View)>& each,
                             std::stop_token stop) {
  const auto reply = api.Do(call, std::move(stop));
  if (!reply) return Fail(Error(reply.error()));
  const auto page = document.ParseAnswer(reply->body);
  if (!page) return Fail(Error(page.error()).While(call.doing));
  (*page)["items"].ForEachElement(each);
  return std::string((*page)["metadata"]["continue"].Str());
}

}  // namespace

Status ForEachListed(Api& api, const Resource& resource, const ListCall& list, const std::function<void(View)>& each,
                     std::stop_token stop) {
  Api::Call call{.method = "GET",
                 .doing = "list " + std::string(resource.plural) + (list.purpose.empty() ? "" : " " + list.purpose),
                 .obey_retry_after = list.obey_retry_after,
                 .timeout = list.timeout};
  if (list.metadata_only) call.accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
  Document document(kMaxPage);  // kept only for this list: its buffers are large
  std::string next;
  for (int limit = list.page_size;;) {
    std::string query = list.query;
    const auto add = [&query](const char* name, const std::string& value) {
      query.append(query.empty() ? "" : "&").append(name).append("=").append(value);
    };
    if (limit > 0) add("limit", std::to_string(limit));
    if (!next.empty()) add("continue", Escape(next));
    call.target = resource.Path(list.ns) + (query.empty() ? "" : "?" + query);
    auto page = ReadPage(api, call, document, each, stop);
    if (page) {
      if (page->empty()) return {};
      next = *std::move(page);
    } else if (page.error().kind == ErrorKind::kInvalid && limit > 1) {
      limit /= 2;  // no object of the failed page was passed on
    } else if (page.error().kind == ErrorKind::kNotFound && !next.empty()) {
      return Fail(Error::Gone(page.error().message));
    } else {
      return Fail(std::move(page.error()));
    }
  }
}

}  // namespace rempart::kube
