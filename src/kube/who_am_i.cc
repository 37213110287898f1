#include "src/kube/who_am_i.h"

#include <nlohmann/json.hpp>

#include "src/base/json_members.h"
#include "src/kube/decode.h"

namespace rempart::kube {

Result<Json> ReviewSelf(Api& api, std::stop_token stop) {
  constexpr Resource kReviews{"authentication.k8s.io", "v1", "selfsubjectreviews", "SelfSubjectReview", false};
  const auto reply = api.Create(kReviews, "", R"({"apiVersion":"authentication.k8s.io/v1","kind":"SelfSubjectReview"})",
                                std::move(stop));
  if (!reply) return Fail(Error(reply.error()).While("get the current user"));
  auto review = ParseAnswerJson(reply->body);
  if (!review || TextOrEmpty(ValueAt(*review, {"status", "userInfo", "username"})).empty())
    return Fail(Error::Internal("get the current user: the response has no user name"));
  return review;
}

Result<std::string> WhoAmI(Api& api, std::stop_token stop) {
  const auto review = ReviewSelf(api, std::move(stop));
  if (!review) return Fail(review.error());
  return TextOrEmpty(ValueAt(*review, {"status", "userInfo", "username"}));
}

}  // namespace rempart::kube
