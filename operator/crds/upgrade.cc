#include "operator/crds/upgrade.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "operator/crds/embedded_crds.h"
#include "operator/crds/upgrade_plan.h"
#include "src/base/log.h"
#include "src/manifest/yaml.h"

namespace rempart::crds {
namespace {

constexpr kube::Resource kCrds{"apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition",
                               false};
constexpr auto kPollInterval = std::chrono::milliseconds(200);

struct Step {
  std::string name;
  Json ours;
  UpgradePlan plan;
};

// Null where it is not installed.
Result<Json> ReadInstalled(kube::Api& api, const std::string& name, const std::stop_token& stop) {
  auto reply = api.Get(kCrds, {"", name}, stop);
  if (reply) return ParseJson(reply->body);
  if (reply.error().kind == ErrorKind::kNotFound) return Json();
  return Fail(std::move(reply.error()));
}

Status Apply(kube::Api& api, const Step& step, std::string_view query, const std::stop_token& stop) {
  if (step.plan.keep_for) return {};
  auto reply = api.Patch(kCrds, {"", step.name}, kube::PatchType::kApply, step.ours.dump(), true, stop, {}, query);
  if (!reply) return Fail(std::move(reply.error()));
  return {};
}

Result<Step> Prepare(kube::Api& api, std::string_view manifest, const std::stop_token& stop) {
  auto ours = manifest::ParseYaml(manifest, manifest::YamlScalars::kKubernetes, kCrdLimits);
  if (!ours) return Fail(std::move(ours.error()));
  const std::string name = ours->value("/metadata/name"_json_pointer, "");
  auto installed = ReadInstalled(api, name, stop);
  if (!installed) return Fail(std::move(installed.error()));
  auto plan = PlanUpgrade(*ours, *installed);
  if (!plan) return Fail(std::move(plan.error()).While("upgrade CRD " + name));
  Step step{name, *std::move(ours), *std::move(plan)};
  if (auto tried = Apply(api, step, "dryRun=All", stop); !tried) return Fail(std::move(tried.error()));
  return step;
}

bool IsEstablished(const Json& crd) {
  constexpr char kConditions[] = "/status/conditions";
  if (!crd.contains(Json::json_pointer(kConditions))) return false;
  return std::ranges::any_of(crd.at(Json::json_pointer(kConditions)), [](const Json& condition) {
    return condition.value("type", "") == "Established" && condition.value("status", "") == "True";
  });
}

Status AwaitEstablished(kube::Api& api, const std::string& name, MonoTime deadline, Clock& clock,
                        const std::stop_token& stop) {
  for (;;) {
    auto crd = ReadInstalled(api, name, stop);
    if (crd && IsEstablished(*crd)) return {};
    if (!crd && crd.error().kind != ErrorKind::kTransient) return Fail(std::move(crd.error()));
    if (clock.Mono() >= deadline)
      return Fail(Error::Transient(fmt::format("CRD {0} is not Established; see kubectl describe crd {0}", name)));
    if (!clock.SleepFor(kPollInterval, stop)) return Fail(Error::Cancelled("stopped while waiting for CRD " + name));
  }
}

}  // namespace

Status UpgradeCrds(kube::Api& api, std::span<const std::string_view> manifests, Duration timeout, Clock& clock,
                   const std::stop_token& stop) {
  std::vector<Step> steps;
  for (const std::string_view manifest : manifests) {
    auto step = Prepare(api, manifest, stop);
    if (!step) return Fail(std::move(step.error()));
    steps.push_back(*std::move(step));
  }
  for (const Step& step : steps) {
    if (auto applied = Apply(api, step, {}, stop); !applied) return applied;
    if (step.plan.keep_for) {
      log::Warn("keeping the installed CRD, which is newer", {{"crd", step.name}, {"newField", *step.plan.keep_for}});
    } else {
      log::Info("applied CRD", {{"crd", step.name}});
    }
  }
  const MonoTime deadline = clock.Mono() + timeout;
  for (const Step& step : steps)
    if (auto established = AwaitEstablished(api, step.name, deadline, clock, stop); !established) return established;
  return {};
}

}  // namespace rempart::crds
