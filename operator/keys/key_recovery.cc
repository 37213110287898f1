// The part of KeyReconciler that compares a TenantKey with its saved state.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/conditions.h"
#include "operator/api/names.h"
#include "operator/keys/key_reconciler.h"
#include "src/base/json_members.h"
#include "src/base/log.h"
#include "src/kube/list_one.h"

namespace rempart::keys {

Result<bool> KeyReconciler::Recover(KeyObservation& observed, kube::ReconcileContext& context) {
  const api::TenantKey& key = *observed.key;
  if (!observed.ring_loaded || key.meta.deleting || RegionOf(key, observed.namespace_region) != deps_.rules.region)
    return false;
  const auto saved = deps_.states.Get(key.meta.key);
  const KeyStatus status = ReadKeyStatus(key, deps_.rules.region);
  const KeyChoice choice = ChooseKeyVersions(key, observed.stored_keys, observed.region.get(), status);
  const KeyInCluster now{key, observed.stored_keys, choice, status, observed.region.get(), saved ? &*saved : nullptr};
  const auto changed = [](const Status& done) { return done ? Result<bool>(true) : Fail(done.error()); };
  const auto grant = [&](const std::vector<KeyVersionsPtr>& keys) {
    return changed(deps_.ring.Grant(key.meta.key, key.meta.uid, keys));
  };
  if (const auto keys = FindKeysOfPredecessor(now); saved && !keys.empty()) {
    const auto is_same = IsInSameNamespace(key, *saved, context.stop());
    if (!is_same || *is_same) return is_same ? grant(keys) : is_same;
  }
  if (choice.answer != KeyChoice::Answer::kHas || !key.Usable()) return false;
  if (const auto stricter = deps_.states.Restrict(key, choice.versions->id))
    return changed(RestoreSpec(*stricter, context));
  if (!status.IsAbout(*choice.versions)) return false;
  SaveState(now);
  // Only replica 0 decides that, since the others' states may lack what it has declined.
  if (deps_.replica != 0 || !saved) return false;
  const auto hidden = FindHiddenKeys(now);
  observed.hides_key = !hidden.empty();
  if (!IsGivenHiddenKey(now, hidden)) return false;
  // Until the status names that key, the entry counts as one with this TenantKey's name.
  Returning entry{key.meta.key.ns, key.meta.key.name, key.meta.created, true, KeysOfLastUser(hidden).front()->id};
  for (const KeyVersionsPtr& one : choice.All()) entry.other_key_uids.push_back(one->id);
  observed.hidden_key_entry = std::move(entry);
  observed.hides_key = false;
  return false;
}

Result<bool> KeyReconciler::HasLockedKey(const kube::ObjectKey& name) const {
  const auto labels = deps_.locked_versions(name);
  if (!labels) return Fail(labels.error());
  return std::ranges::any_of(*labels, [&](const KeyLabel& one) { return !deps_.ring.IsDestroyed(name, one.key_uid); });
}

// The cache may still have the namespace of an earlier owner.
Result<bool> KeyReconciler::IsInSameNamespace(const api::TenantKey& key, const KeyState& saved,
                                              const std::stop_token& stop) {
  const auto cached = deps_.facts.namespaces.Get({"", key.meta.key.ns});
  if (!cached || cached->meta.uid != saved.namespace_uid || cached->meta.created > key.meta.created) return false;
  const auto ns = kube::ListOne(deps_.api, api::kNamespaces, {"", key.meta.key.ns}, stop);
  if (!ns && ns.error().kind != ErrorKind::kNotFound) return Fail(ns.error());
  return ns && ValueAt(*ns, {"metadata", "uid"}) == saved.namespace_uid;
}

// In the spec, every replica obeys it, and `key enable` undoes it.
Status KeyReconciler::RestoreSpec(const api::TenantKey& stricter, kube::ReconcileContext& context) {
  const kube::Meta& meta = stricter.meta;
  Json patch;
  patch["metadata"]["resourceVersion"] = std::to_string(meta.resource_version);
  if (stricter.min_version > 1) patch["spec"]["minVersion"] = stricter.min_version;
  if (!stricter.disabled_versions.empty()) patch["spec"]["disabledVersions"] = stricter.disabled_versions;
  // A shutdown must not cancel it: it could still be applied, and would then lack its record.
  const auto reply =
      deps_.api.Patch(api::kTenantKeys, meta.key, kube::PatchType::kMerge, CompactJson(patch), false, {});
  if (!reply)
    return Fail(Error(reply.error()).While("retire and disable the versions of " + meta.key.ToString() + " again"));
  const std::string restored = CompactJson(patch["spec"]);
  deps_.record({.event = "restrictions-restored",
                .ns = meta.key.ns,
                .key = meta.key.name,
                .region = deps_.rules.region,
                .reason = restored});
  deps_.events.Record(
      {{api::kTenantKeys.ApiVersion(), std::string(api::kTenantKeys.kind), meta.key.ns, meta.key.name, meta.uid},
       kube::Event::Type::kWarning,
       "RestrictionsRestored",
       "MakeKey",
       "a restore or a new TenantKey had enabled versions again, so the key service has set " + restored +
           ". To use them, edit these fields",
       std::nullopt});
  const auto written = kube::ParseOnThread(reply->body);
  if (const auto next = written ? kube::DecodeMeta(*written) : Fail(written.error()))
    context.Wrote(deps_.facts.keys, next->resource_version);
  return {};
}

void KeyReconciler::SaveState(const KeyInCluster& now) {
  const kube::Meta& meta = now.key.meta;
  const auto ns = deps_.facts.namespaces.Get({"", meta.key.ns});
  const std::string namespace_uid = ns && ns->meta.created <= meta.created ? ns->meta.uid.ToString() : "";
  // The status confirms a restriction, so it must be on disk first. A full disk must not delay it.
  if (!deps_.states.Set(meta.key, NextKeyState(now, namespace_uid))) return;
  if (const Status saved = deps_.states.Save(); !saved)
    log::Warn("cannot save the states of TenantKeys yet", {{"error", saved.error()}});
}

}  // namespace rempart::keys
