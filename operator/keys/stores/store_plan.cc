#include "operator/keys/stores/store_plan.h"

#include <algorithm>
#include <utility>

#include "src/base/json.h"

namespace rempart::keys {

StorePlan PlanStores(const StoreFlags& flags, const VolumeContent& volume) {
  using enum StorePlan::FormerSoftHsm;
  StorePlan plan{.unlisted_copies = volume.copies};
  if (!flags.root.empty())
    plan.current = StoreKind::kWrapped;
  else if (!flags.module_is_softhsm)
    plan.current = StoreKind::kVendorHsm;

  const auto add_root = [&](const std::string& id, std::string name) {
    plan.roots.push_back({id, std::move(name), DigestOf(flags.region + id)});
    std::erase(plan.unlisted_copies, plan.roots.back().copies);
  };
  if (!flags.root.empty()) add_root(flags.root, "");
  int number = 0;
  for (const std::string& id : flags.former_roots)
    if (std::ranges::count(plan.roots, id, &StorePlan::Root::id) == 0) add_root(id, "root-" + std::to_string(++number));

  if (plan.current != StoreKind::kSoftHsm && !flags.names_softhsm && volume.softhsm_has_keys)
    plan.softhsm = volume.softhsm_in_use ? kYes : kUnlessMovedEarlier;
  return plan;
}

}  // namespace rempart::keys
