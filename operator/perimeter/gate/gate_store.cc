#include "operator/perimeter/gate/gate_store.h"

namespace rempart::perimeter {

Result<api::GateObject> StoreGateObject(kube::Api& api, cache::Caches& caches, const GatePlan::Write& write,
                                        GateMemory& memory, kube::ReconcileContext& context) {
  const kube::Resource& resource = api::ResourceOf(write.kind);
  const auto reply = write.create ? api.Create(resource, "", write.body, context.stop())
                                  : api.Replace(resource, {"", write.name}, write.body, context.stop());
  if (!reply) return Fail(reply.error());
  const auto view = kube::ParseOnThread(reply->body);
  if (!view) return Fail(Error(view.error()).While("read the answer"));
  auto stored = api::DecodeGateObject(write.kind, *view);
  if (!stored) return stored;
  context.Wrote(caches.Gate(write.kind), stored->meta.resource_version);
  memory.written[{write.kind, write.name}] = {write.wanted_digest, stored->digest, stored->meta};
  return stored;
}

}  // namespace rempart::perimeter
