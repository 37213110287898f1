// Stores admission policies, bindings and parameters as an API server would, and shows them to the operator's caches.
// For one thread.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "operator/cache/caches.h"
#include "src/base/json.h"
#include "tests/support/kube/reconcile_fakes.h"

namespace rempart::perimeter::test {

struct FakeServer : kube::test::ApiWithoutWatches {
  explicit FakeServer(cache::Caches& into) : caches(into) {}

  Result<kube::Reply> Do(const Call& call, std::stop_token) override {
    if (failing) return Fail(Error::Transient("the server is away"));
    const std::string path = call.target.substr(0, call.target.find('?'));
    const auto kind = KindOf(path);
    if (call.method == "DELETE") {
      const std::string name = path.substr(path.rfind('/') + 1);
      calls.push_back(fmt::format("delete {} {}", api::ResourceOf(kind).plural, name));
      Forget(kind, name);
      return kube::Reply{200, "{}"};
    }
    Json object = Json::parse(call.body);
    const std::string name = object["metadata"]["name"];
    calls.push_back(
        fmt::format("{} {} {}", call.method == "POST" ? "create" : "replace", api::ResourceOf(kind).plural, name));
    if (const auto no = refused.find({kind, name}); no != refused.end()) return Fail(Error(no->second));
    Json& stored = objects[{kind, name}];
    if (call.method == "PUT" && object["metadata"]["resourceVersion"] != stored["metadata"]["resourceVersion"])
      return Fail(Error::Conflict("somebody else wrote"));
    object["metadata"]["uid"] =
        call.method == "POST" ? fmt::format("uid-{}", ++version) : stored["metadata"]["uid"].get<std::string>();
    object["spec"]["defaulted"] = "by the server";
    const bool same = call.method == "PUT" && object["spec"] == stored["spec"];
    object["metadata"]["generation"] =
        call.method == "POST" ? 1 : stored["metadata"].value("generation", 0) + (same ? 0 : 1);
    stored = object;
    Store(kind, name);
    return kube::Reply{200, stored.dump()};
  }

  // With a new version, seen by the caches.
  void Store(api::GateKind kind, const std::string& name) {
    Json& stored = objects[{kind, name}];
    stored["metadata"]["resourceVersion"] = std::to_string(++version);
    kube::Document document;
    const auto view = document.Parse(stored.dump());
    ASSERT_TRUE(view);
    auto object = api::DecodeGateObject(kind, *view);
    ASSERT_TRUE(object) << object.error().message;
    caches.Gate(kind).Put(std::move(*object));
    if (after_change) after_change();
  }
  void Edit(api::GateKind kind, const std::string& name, const Json& patch) {
    objects[{kind, name}].merge_patch(patch);
    Store(kind, name);
  }
  void Forget(api::GateKind kind, const std::string& name) {
    objects.erase({kind, name});
    caches.Gate(kind).Remove({"", name}, 0);
    if (after_change) after_change();
  }
  static api::GateKind KindOf(const std::string& path) {
    if (path.find("perimeterparameters") != std::string::npos) return api::GateKind::kParameters;
    const bool binding = path.find("policybindings") != std::string::npos;
    if (path.find("/mutating") != std::string::npos)
      return binding ? api::GateKind::kMutationBinding : api::GateKind::kMutation;
    return binding ? api::GateKind::kBinding : api::GateKind::kPolicy;
  }

  cache::Caches& caches;
  std::map<std::pair<api::GateKind, std::string>, Json> objects;
  std::uint64_t version = 100;
  bool failing = false;
  std::map<std::pair<api::GateKind, std::string>, Error> refused;
  std::vector<std::string> calls;
  std::function<void()> after_change;
};

}  // namespace rempart::perimeter::test
