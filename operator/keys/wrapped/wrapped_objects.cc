#include "operator/keys/wrapped/wrapped_objects.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include "src/base/json_members.h"
#include "src/kube/decode.h"
#include "src/kube/list.h"

namespace rempart::keys {
namespace {

constexpr kube::Resource kWrappedKeys{"rempart.dev", "v1alpha1", "wrappedkeys", "WrappedKey", false};
constexpr char kPurposeLabel[] = "rempart.dev/key-purpose", kDigestLabel[] = "rempart.dev/key-digest",
               kStoreLabel[] = "rempart.dev/key-store";
constexpr std::chrono::seconds kObjectTimeout{4};

Json SpecOf(const WrappedKey& key) {
  return {{"label", key.label},
          {"algorithm", key.algorithm},
          {"wrappingKey", key.wrapping_key},
          {"ciphertext", key.ciphertext}};
}

WrappedKey FromSpec(kube::View spec) {
  const auto text = [&](const char* name) { return std::string(spec[name].Str()); };
  return {text("label"), text("algorithm"), text("wrappingKey"), text("ciphertext")};
}

std::string PurposeOfLabel(const std::string& label) { return label.substr(0, label.find('/')); }

class ObjectsInCluster final : public WrappedObjects {
 public:
  ObjectsInCluster(kube::Api& api, std::string region, std::string root)
      : api_(api),
        region_(std::move(region)),
        root_(std::move(root)),
        store_(DigestOf(region_ + "/" + root_).substr(0, 12)) {}

  Result<std::vector<WrappedKey>> List(const std::string& prefix) override {
    std::string selector = fmt::format("{}={}", kStoreLabel, store_);
    if (!prefix.empty()) selector += fmt::format(",{}={}", kPurposeLabel, PurposeOfLabel(prefix));
    std::vector<WrappedKey> keys;
    const Status listed = Select(selector, [&](kube::View object) {
      WrappedKey key = FromSpec(object["spec"]);
      if (key.label.starts_with(prefix) && object["metadata"]["name"].Str() == NameOf(key.label))
        keys.push_back(std::move(key));
    });
    if (!listed) return Fail(listed.error());
    return keys;
  }

  Result<WrappedKey> Get(const std::string& label) override {
    const auto reply = Call("GET", "/" + NameOf(label));
    const auto object = reply ? kube::ParseOnThread(reply->body) : Fail(reply.error());
    if (!object) return Fail(object.error());
    WrappedKey key = FromSpec((*object)["spec"]);
    key.label = label;  // another key's ciphertext then fails to decrypt
    return key;
  }

  Status Create(const WrappedKey& key) override {
    Json object = {{"apiVersion", kWrappedKeys.ApiVersion()}, {"kind", kWrappedKeys.kind}, {"spec", SpecOf(key)}};
    object["spec"].update({{"region", region_}, {"root", root_}});
    object["metadata"] = {
        {"name", NameOf(key.label)},
        {"labels",
         {{kStoreLabel, store_}, {kPurposeLabel, PurposeOfLabel(key.label)}, {kDigestLabel, DigestOf(key.label)}}}};
    const auto reply = Call("POST", fmt::format("?fieldManager={}", kube::kFieldManager), CompactJson(object));
    return reply ? Status() : Fail(reply.error());
  }

  Status Delete(const std::string& label) override { return DeleteNamed(NameOf(label)); }

  Status Destroy(const std::string& label) override {
    for (const bool first : {true, false}) {
      std::vector<std::string> names;
      Status done = Select(fmt::format("{}={}", kDigestLabel, DigestOf(label)), [&](kube::View object) {
        if (object["spec"]["label"].Str() == label) names.emplace_back(object["metadata"]["name"].Str());
      });
      for (const std::string& name : names)
        if (done) done = DeleteNamed(name);
      if (!done) return done;
      if (names.empty()) return first ? Fail(Error::NotFound("there is no such WrappedKey")) : Status();
    }
    return Fail(Error::Transient("the WrappedKey of " + label + " still exists: remove its finalizers"));
  }

  Result<std::vector<WrappedKey>> ListOfOtherRoots() override {
    std::vector<WrappedKey> keys;
    const Status listed = Select(fmt::format("{}!={}", kStoreLabel, store_), [&](kube::View object) {
      if (object["spec"]["region"].Str() == region_) keys.push_back(FromSpec(object["spec"]));
    });
    if (!listed) return Fail(listed.error());
    return keys;
  }

  Result<bool> WasDestroyed(const std::string& label) override {
    const std::string marker = DestroyedMarker(label);
    bool found = false;
    const Status listed = Select(fmt::format("{}={}", kDigestLabel, DigestOf(marker)),
                                 [&](kube::View object) { found = found || object["spec"]["label"].Str() == marker; });
    if (!listed) return Fail(listed.error());
    return found;
  }

 private:
  std::string NameOf(const std::string& label) const { return store_ + "-" + DigestOf(label); }

  // Neither a missing CRD nor missing RBAC must look like a missing key, or like the client's fault.
  static std::unexpected<Error> Unavailable(const Error& error) {
    return Fail(Error::Transient(
        error.http_status == 404 ? "the WrappedKey CRD is not installed: apply the current CRDs" : error.message));
  }

  Result<kube::Reply> Call(const char* method, const std::string& rest, std::string body = "") {
    auto reply = api_.Do({.method = method,
                          .target = kWrappedKeys.Path() + rest,
                          .body = std::move(body),
                          .doing = fmt::format("{} wrappedkeys", method),
                          .obey_retry_after = false,
                          .timeout = kObjectTimeout},
                         {});
    if (reply || reply.error().reason == "AlreadyExists" ||
        (reply.error().reason == "NotFound" && rest.starts_with('/')))
      return reply;
    return Unavailable(reply.error());
  }

  Status DeleteNamed(const std::string& name) {
    const auto reply = Call("DELETE", "/" + name);
    return reply || reply.error().kind == ErrorKind::kNotFound ? Status() : Fail(reply.error());
  }

  Status Select(const std::string& selector, const std::function<void(kube::View)>& each) {
    const Status listed = kube::ForEachListed(
        api_, kWrappedKeys, {.query = "labelSelector=" + kube::Escape(selector), .page_size = 1000}, each, {});
    return listed ? listed : Unavailable(listed.error());
  }

  kube::Api& api_;
  const std::string region_, root_, store_;
};

class ObjectsInBackup final : public WrappedObjects {
 public:
  explicit ObjectsInBackup(const std::map<std::string, std::string>& files) {
    for (const auto& [name, content] : files) {
      const WrappedKey key = FromSpec(kube::ParseOnThread(content).value_or(kube::View()));
      keys_.emplace(key.label, key);
    }
  }

  Result<std::vector<WrappedKey>> List(const std::string& prefix) override {
    std::vector<WrappedKey> keys;
    for (const auto& [label, key] : keys_)
      if (label.starts_with(prefix)) keys.push_back(key);
    return keys;
  }
  Result<WrappedKey> Get(const std::string& label) override {
    if (!keys_.contains(label)) return Fail(Error::NotFound("the backup has no such key"));
    return keys_.at(label);
  }
  Status Create(const WrappedKey& key) override { return Delete(key.label); }
  Status Destroy(const std::string& label) override { return Delete(label); }
  Status Delete(const std::string& /*label*/) override { return Fail(Error::Internal("a backup is read-only")); }

 private:
  std::map<std::string, WrappedKey> keys_;
};

}  // namespace

std::string DestroyedMarker(const std::string& label) { return "rempart-destroyed/" + DigestOf(label); }

std::unique_ptr<WrappedObjects> ClusterObjects(kube::Api& api, std::string region, std::string root) {
  return std::make_unique<ObjectsInCluster>(api, std::move(region), std::move(root));
}

std::map<std::string, std::string> AsBackupFiles(const std::vector<WrappedKey>& keys) {
  std::map<std::string, std::string> files;
  for (const WrappedKey& key : keys) files[DigestOf(key.label) + ".object"] = CompactJson(SpecOf(key));
  return files;
}

std::unique_ptr<WrappedObjects> BackupObjects(const std::map<std::string, std::string>& files) {
  return std::make_unique<ObjectsInBackup>(files);
}

}  // namespace rempart::keys
