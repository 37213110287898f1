// Decides which key stores a replica opens, from its flags and from what is on its volume. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rempart::keys {

enum class StoreKind : std::uint8_t { kSoftHsm, kVendorHsm, kWrapped };

struct StoreFlags {
  std::string region;
  bool module_is_softhsm = false;
  std::string root{};                       // as Root::id; "" for none
  std::vector<std::string> former_roots{};  // likewise
  bool names_softhsm = false;               // a former HSM or a root key is a SoftHSM token
};

struct VolumeContent {
  std::vector<std::string> copies{};  // the folders with copies of WrappedKeys, one for each root key
  bool softhsm_has_keys = false;
  bool softhsm_in_use = false;  // an earlier start has noted that
};

struct StorePlan {
  struct Root {
    std::string id;
    std::string name;    // as a former store; "" for the current one
    std::string copies;  // its folder
    bool operator==(const Root&) const = default;
  };
  // Whether the SoftHSM token on the volume is a former store.
  enum class FormerSoftHsm : std::uint8_t {
    kNo,
    kYes,
    // A token that an earlier version left behind at a move may not open. It would make the other replicas unready
    // after a mere upgrade.
    kUnlessMovedEarlier,
  };

  StoreKind current = StoreKind::kSoftHsm;
  std::vector<Root> roots{};  // the current one first
  FormerSoftHsm softhsm = FormerSoftHsm::kNo;
  std::vector<std::string> unlisted_copies{};  // folders of root keys that the flags do not name
};

StorePlan PlanStores(const StoreFlags& flags, const VolumeContent& volume);

}  // namespace rempart::keys
