#include "operator/workload/try_pods.h"

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "operator/api/names.h"
#include "operator/workload/child.h"
#include "operator/workload/pod_trial.h"
#include "src/base/json_members.h"
#include "src/kube/list_one.h"

namespace rempart::workload {
namespace {

// Bounds how long a slow webhook can block a worker.
constexpr std::chrono::seconds kLongestTrial{10};

bool Says(const Error& error, std::string_view words) { return error.message.find(words) != std::string::npos; }

// Whether the error is about the object, so that any sender would get it.
bool IsOfTheObject(const Error& error) {
  if (Says(error, "does not support dry run") || Says(error, " cannot create resource ")) return false;
  if (error.kind == ErrorKind::kInvalid || error.kind == ErrorKind::kDenied) return error.http_status != 401;
  return error.http_status == 500 && Says(error, "webhook");  // a required webhook is unavailable
}

Result<std::optional<Refusal>> Try(kube::Api& api, const kube::Resource& resource, const Json& object,
                                   std::stop_token stop) {
  const std::string ns = MemberText(FindNonNull(object, "metadata"), "namespace"),
                    doing = "try " + std::string(resource.plural);
  auto reply = api.Do({.method = "POST",
                       .target = resource.Path(ns) + "?dryRun=All",
                       .body = CompactJson(object),
                       .doing = doing,
                       .obey_retry_after = false,
                       .timeout = kLongestTrial},
                      std::move(stop));
  if (reply) return std::nullopt;
  if (!IsOfTheObject(reply.error())) return Fail(std::move(reply.error()));
  std::string_view said = reply.error().message;
  if (said.starts_with(doing + ": ")) said.remove_prefix(doing.size() + 2);
  return ReadRefusal(said);
}

}  // namespace

Result<std::optional<Refusal>> TryPods(kube::Api& api, const WorkloadObservation* observed, const api::Child& child,
                                       std::stop_token stop) {
  // Read the stored child: a webhook may have changed the applied one, for example its registry.
  const auto stored = kube::ListOne(api, api::ResourceOf(child.kind), child.meta.key, stop);
  if (!stored) return Fail(Error(stored.error()));
  const Json pod = PodOf(child.kind, *stored);
  if (pod.is_null()) return Fail(Error::Invalid("the child has no pod template"));
  auto answer = Try(api, api::kPods, pod, stop);
  if (!answer || *answer || child.kind != api::ChildKind::kStatefulSet) return answer;
  // The pods of a plain StatefulSet may not be cached. It creates them in order.
  const std::int64_t ordinal = observed != nullptr ? FirstMissing(*observed, *stored)
                                                   : FirstOrdinal(FindNonNull(*stored, "spec")) +
                                                         MemberInt(ValueAt(*stored, {"status"}), "replicas");
  for (const Json& claim : ClaimsOf(*stored, ordinal)) {
    const std::string name = MemberText(FindNonNull(claim, "metadata"), "name");
    const auto there = kube::ListOne(api, api::kClaims, {child.meta.key.ns, name}, stop);
    if (there) continue;  // an existing claim is reused
    if (there.error().kind != ErrorKind::kNotFound) return Fail(Error(there.error()));
    answer = Try(api, api::kClaims, claim, stop);
    if (answer && *answer) (*answer)->text.insert(0, name + ": ");
    if (!answer || *answer) return answer;
  }
  return answer;
}

}  // namespace rempart::workload
