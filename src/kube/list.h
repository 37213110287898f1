// Paginated lists that are read once and not cached. The reflector lists watched resources.
#pragma once

#include <chrono>
#include <functional>
#include <stop_token>
#include <string>

#include "src/base/result.h"
#include "src/kube/api.h"
#include "src/kube/decode.h"
#include "src/kube/object.h"

namespace rempart::kube {

struct ListCall {
  std::string query;    // selectors, percent-encoded: "labelSelector=a%3Db"; "" for all objects
  int page_size = 250;  // at first; 0 for all in one answer
  std::string purpose;  // for error messages: "for the audit"; may be empty
  bool obey_retry_after = true;
  std::chrono::milliseconds timeout{30'000};  // for each page
  std::string ns;                             // "" for all namespaces
  bool metadata_only = false;                 // so that the contents of Secrets are never sent
};

// Calls `each` with every object; the view is valid only during the call. A page that is too large or unreadable is
// requested again in smaller pages, down to single objects, so that one tenant's large objects hide nobody else's.
// Errors: those of the calls; kNotFound if the resource is not served; kGone if the resource was removed or the
// continue token expired during the list, which must then be restarted.
Status ForEachListed(Api& api, const Resource& resource, const ListCall& list, const std::function<void(View)>& each,
                     std::stop_token stop);

}  // namespace rempart::kube
