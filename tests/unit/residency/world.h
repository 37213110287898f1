// Machines, tenants and admins, and a record of where each tenant's data really was. It writes Kubernetes objects as
// its controllers would, and shares no code with the checks. One thread.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/residency/simulated_server.h"

namespace rempart::residency {

inline constexpr char kRegionLabel[] = "rempart.node-restriction.kubernetes.io/region";
inline constexpr char kVirginia[] = "us-east-1a";

struct Excursion {
  std::string tenant, object, zone;
  auto operator<=>(const Excursion&) const = default;
};

class World {
 public:
  // `tick`: how long one call of Step lasts.
  World(SimulatedServer& server, unsigned seed, Duration tick) : server_(server), random_(seed), tick_(tick) {
    server.evict = [this](const std::string& pod) { DeletePod(pod); };
    Json region = Json::parse(R"({"metadata": {"name": "france", "generation": 1, "finalizers": ["rempart.dev/in-use"]},
      "spec": {"country": "FR", "enforcement": "Enforce", "podSecurity": "Unmanaged", "storage": {"classes": ["block", "local"]}}})");
    region["spec"]["hosting"] = {{"locations", Locations()},
                                 {"onLoss", {{"gracePeriod", FormatDuration(3 * tick)}, {"deadline", "2h"}}}};
    server.Store("sovereignregions", std::move(region));
    for (int zone = 1; zone <= 3; ++zone) {
      AddMachine(fmt::format("paris-{}", zone), fmt::format("fr-par-{}", zone));
      AddMachine(NewName("pool"), fmt::format("fr-par-{}", zone));
    }
    AddMachine("virginia", kVirginia);
    for (const char* tenant : {"quiet", "acme", "globex"}) AddTenant(tenant);
    AddVolume("quiet", {.zone = "fr-par-1"});
  }

  // Lets one tick pass. On average, one tick in `calm` has a random step.
  void Step(int calm) {
    ++ticks_;
    while (!later_.empty() && later_.begin()->first <= ticks_) std::move(later_.extract(later_.begin()).mapped())();
    if (OneIn(calm / 4 + 1)) AddPreview();
    if (OneIn(calm) && !has_typo_) TakeRandomStep();
    Schedule(calm);
  }

  // What is outside France now, and in no place that an admin has declared.
  std::vector<Excursion> Outside() const {
    std::vector<Excursion> all;
    for (const auto* objects : {&pods_, &volumes_})
      for (const auto& [name, object] : *objects)
        if (const std::string zone = object.machine.empty() ? object.zone : machines_.at(object.machine);
            zone == kVirginia && !is_widened_)
          all.push_back({object.tenant, name, zone});
    return all;
  }
  bool is_widened() const { return is_widened_; }
  const std::set<std::string>& tenants() const { return tenants_; }
  bool OneIn(int count) { return random_() % static_cast<unsigned>(count) == 0; }
  int Between(int least, int most) {
    return least + static_cast<int>(random_() % static_cast<unsigned>(most - least + 1));
  }

  void Relocate(const std::string& machine, const std::string& zone) {
    machines_[machine] = zone;
    server_.Update("nodes", machine, {{"metadata", {{"labels", PlaceLabels(zone)}}}});
  }
  void AddLocalVolume(const std::string& tenant, const std::string& machine) {
    AddVolume(tenant, {.machine = machine});
  }

 private:
  struct Placed {
    std::string tenant{}, machine{}, zone{};  // on a machine, or else in a zone, or else wherever its class is
  };

  void TakeRandomStep() {
    const std::string machine = Pick(pool_), tenant = Pick(busy_);
    const int step = Between(0, 39);
    if (step < 6 && pool_.size() < 6)
      AddMachine(NewName("pool"), ParisZone());
    else if (step < 9)
      Move(machine);
    else if (step < 13)
      Vanish(machine);
    else if (step < 19)
      Bind(tenant, {.machine = machine});
    else if (step < 23)
      Bind(tenant, {.zone = OneIn(3) ? "" : ParisZone()});
    else if (step < 25)
      BindAbroad(tenant);
    else if (step < 27)
      Pause(tenant);
    else if (step < 28)
      Widen();
    else if (step < 29 && !is_widened_ && Outside().empty())
      MakeTypo();
    else if (step < 32)
      ReplaceTenant(tenant);
    else
      DeletePod(Pick(pods_));
  }

  void Move(const std::string& machine) {
    if (!IsRegistered(machine) || machines_[machine] == kVirginia) return;
    const std::string home = machines_[machine];
    Relocate(machine, kVirginia);
    Later(Between(2, 120), [=, this] { Relocate(machine, home); });
  }

  // Its pods go with it. Its disks stay where they are.
  void Vanish(const std::string& machine) {
    if (!IsRegistered(machine) || machines_[machine] == kVirginia) return;
    for (const auto& [name, pod] : std::map(pods_))
      if (pod.machine == machine) DeletePod(name);
    server_.Erase("nodes", machine);
    Later(Between(1, 6), [=, this] { AddMachine(machine, machines_[machine]); });
  }

  void Bind(const std::string& tenant, const Placed& where) {
    if (!where.machine.empty() && !IsRegistered(where.machine)) return;
    Later(Between(100, 1500), [this, name = AddVolume(tenant, where)] { DeleteVolume(name); });
  }

  // Restored from a backup, with or without an exception.
  void BindAbroad(const std::string& tenant) {
    const int lasts = Between(2, 60);
    if (!OneIn(3))
      Edit({{"exceptions", Json::array({{{"name", "restore"},
                                         {"rule", "RP-401"},
                                         {"namespace", tenant},
                                         {"reason", "a restore"},
                                         {"until", FormatTime(server_.now + 100 * tick_)}}})}});
    Later(lasts, [this, name = AddVolume(tenant, {.zone = kVirginia})] { DeleteVolume(name); });
  }

  // A pause admits a pod anywhere.
  void Pause(const std::string& tenant) {
    Edit({{"pause",
           {{"since", FormatTime(server_.now)},
            {"until", FormatTime(server_.now + Between(4, 40) * tick_)},
            {"reason", "a drill"}}}});
    if (OneIn(2)) AddPod(tenant, "virginia", false);
  }

  void Widen() {
    if (std::exchange(is_widened_, true)) return;
    EditLocations();
    Later(Between(10, 200), [this] {
      is_widened_ = false;
      EditLocations();
    });
  }

  void MakeTypo() {
    has_typo_ = true;
    EditLocations();
    Later(Between(2, 6), [this] {
      has_typo_ = false;
      EditLocations();
    });
  }

  void ReplaceTenant(const std::string& tenant) {
    if (tenant == "acme") return;
    DeleteTenant(tenant);
    AddTenant(NewName("shop"));
  }

  void AddPreview() {
    const std::string name = NewName("preview");
    AddTenant(name);
    busy_.erase(name);
    Later(Between(2, 60), [=, this] { DeleteTenant(name); });
  }

  // As the scheduler: each tenant has two pods, on nodes that have the region's label. As an admin: a held loss that is
  // no typo is confirmed.
  void Schedule(int calm) {
    std::set<std::string> usable;
    bool is_held = false;
    for (const auto& [name, node] : server_.objects["nodes"]) {
      const Json& labels = node.at("metadata").at("labels");
      is_held = is_held || labels.value("rempart.node-restriction.kubernetes.io/loss", "") == "held";
      if (labels.contains(kRegionLabel) && !labels.contains("rempart.node-restriction.kubernetes.io/lost-region"))
        usable.insert(name);
    }
    if (is_held && !has_typo_ && OneIn(10))
      Edit({{"hosting", {{"onLoss", {{"confirmedUntil", FormatTime(server_.now)}}}}}});
    for (const std::string& tenant : tenants_) {
      if (std::ranges::count(pods_, tenant, [](const auto& pod) { return pod.second.tenant; }) >= 2) continue;
      const std::string machine = busy_.contains(tenant) ? Pick(usable) : fmt::format("paris-{}", Between(1, 3));
      if (usable.contains(machine)) AddPod(tenant, machine, !OneIn(calm / 3 + 1) || !busy_.contains(tenant));
    }
  }

  Json Locations() const {
    Json all = Json::array({{{"region", has_typo_ ? "fr-pra" : "fr-par"},
                             {"zones", {"fr-par-1", "fr-par-2", "fr-par-3"}},
                             {"country", "FR"}}});
    if (is_widened_) all.push_back({{"region", "us-east-1"}, {"zones", Json::array({kVirginia})}, {"country", "FR"}});
    return all;
  }
  void Edit(const Json& spec) { server_.Update("sovereignregions", "france", {{"spec", spec}}); }
  void EditLocations() { Edit({{"hosting", {{"locations", Locations()}}}}); }

  static Json PlaceLabels(const std::string& zone) {
    return {{"topology.kubernetes.io/region", zone == kVirginia ? "us-east-1" : "fr-par"},
            {"topology.kubernetes.io/zone", zone}};
  }
  bool IsRegistered(const std::string& machine) { return server_.objects["nodes"].contains(machine); }
  void AddMachine(const std::string& name, const std::string& zone) {
    if (has_typo_) return Later(1, [=, this] { AddMachine(name, zone); });
    machines_[name] = zone;
    if (name.starts_with("pool")) pool_.insert(name);
    server_.Store("nodes", {{"metadata", {{"name", name}, {"labels", PlaceLabels(zone)}}}});
  }

  void AddTenant(const std::string& name) {
    tenants_.insert(name);
    if (name != "quiet") busy_.insert(name);
    server_.Store("namespaces", {{"metadata", {{"name", name}, {"labels", {{"rempart.dev/region", "france"}}}}}});
  }
  void DeleteTenant(const std::string& name) {
    for (const auto& [pod, placed] : std::map(pods_))
      if (placed.tenant == name) DeletePod(pod);
    for (const auto& [volume, placed] : std::map(volumes_))
      if (placed.tenant == name) DeleteVolume(volume);
    tenants_.erase(name);
    busy_.erase(name);
    server_.Erase("namespaces", name);
  }

  void AddPod(const std::string& tenant, const std::string& machine, bool has_selector) {
    const std::string name = NewName("web");
    pods_[name] = {tenant, machine};
    Json spec = {{"nodeName", machine}, {"containers", Json::array({{{"name", "web"}, {"image", "web:1"}}})}};
    if (has_selector) spec["nodeSelector"][kRegionLabel] = "france";
    server_.Store(
        "pods",
        {{"metadata", {{"name", name}, {"namespace", tenant}}}, {"spec", spec}, {"status", {{"phase", "Running"}}}});
  }
  void DeletePod(const std::string& name) {
    pods_.erase(name);
    server_.Erase("pods", name);
  }

  std::string AddVolume(const std::string& tenant, Placed where) {
    std::string name = NewName("disk");
    const bool is_local = !where.machine.empty();
    Json spec = {{"storageClassName", is_local                  ? "local"
                                      : where.zone == kVirginia ? "us"
                                                                : "block"},
                 {"claimRef", {{"namespace", tenant}, {"name", name}}}};
    if (is_local || !where.zone.empty()) {
      const Json requirement = {{"key", is_local ? "kubernetes.io/hostname" : "topology.kubernetes.io/zone"},
                                {"operator", "In"},
                                {"values", Json::array({is_local ? where.machine : where.zone})}};
      spec["nodeAffinity"]["required"]["nodeSelectorTerms"] =
          Json::array({{{"matchExpressions", Json::array({requirement})}}});
    }
    where.tenant = tenant;
    volumes_[name] = std::move(where);
    server_.Store("persistentvolumes",
                  {{"metadata", {{"name", name}}}, {"spec", spec}, {"status", {{"phase", "Bound"}}}});
    return name;
  }
  void DeleteVolume(const std::string& name) {
    volumes_.erase(name);
    server_.Erase("persistentvolumes", name);
  }

  std::string NewName(const char* prefix) { return fmt::format("{}-{}", prefix, ++names_); }
  std::string ParisZone() { return fmt::format("fr-par-{}", Between(1, 3)); }
  void Later(int ticks, std::function<void()> action) { later_.emplace(ticks_ + ticks, std::move(action)); }
  std::string Pick(const std::set<std::string>& names) {
    return names.empty() ? "" : *std::next(names.begin(), Between(0, static_cast<int>(names.size()) - 1));
  }
  std::string Pick(const std::map<std::string, Placed>& objects) {
    return objects.empty() ? "" : std::next(objects.begin(), Between(0, static_cast<int>(objects.size()) - 1))->first;
  }

  SimulatedServer& server_;
  std::mt19937 random_;
  const Duration tick_;
  std::int64_t ticks_ = 0, names_ = 0;
  std::map<std::string, std::string> machines_;  // their zones, also while they are no Node
  std::set<std::string> pool_;                   // the machines that move and vanish
  std::set<std::string> tenants_, busy_;         // nothing happens to the others
  std::map<std::string, Placed> pods_, volumes_;
  std::multimap<std::int64_t, std::function<void()>> later_;
  bool is_widened_ = false, has_typo_ = false;
};

}  // namespace rempart::residency
