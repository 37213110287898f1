#include "operator/keys/stores/store_plan.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "src/base/json.h"

namespace rempart::keys::store_plan_test {
namespace {

std::string CopiesOf(const std::string& root) { return DigestOf("france" + root); }

// "wrapped a; root-1 b; softhsm; unlisted c"
std::string Describe(const StorePlan& plan) {
  constexpr std::array kKinds{"softhsm", "vendor", "wrapped"};
  constexpr std::array kFormer{"", "; softhsm", "; softhsm unless moved"};
  std::string text = kKinds.at(static_cast<std::size_t>(plan.current));
  for (const StorePlan::Root& root : plan.roots) {
    EXPECT_EQ(root.copies, CopiesOf(root.id)) << "earlier releases named the folder so";
    text += root.name.empty() ? " " + root.id : fmt::format("; {} {}", root.name, root.id);
  }
  text += kFormer.at(static_cast<std::size_t>(plan.softhsm));
  for (const std::string& folder : plan.unlisted_copies)
    text += folder == CopiesOf("a") ? "; unlisted a" : "; unlisted b";
  return text;
}

TEST(StorePlan, OpensTheRightStoresAfterEachMove) {
  struct Move {
    const char* name;
    StoreFlags flags;
    VolumeContent volume;
    const char* plan;
  };
  const VolumeContent softhsm{{}, true, true}, a{{CopiesOf("a")}}, both{{CopiesOf("a"), CopiesOf("b")}};
  const std::vector<Move> moves{
      {"a first start", {"france", true}, {}, "softhsm"},
      {"a restart", {"france", true}, softhsm, "softhsm"},
      {"SoftHSM to an HSM", {"france", false}, softhsm, "vendor; softhsm"},
      {"the same, by an earlier version", {"france", false}, {{}, true, false}, "vendor; softhsm unless moved"},
      {"after remove-store", {"france", false}, {{}, false, true}, "vendor"},
      {"SoftHSM is named as a former HSM", {"france", false, "", {}, true}, softhsm, "vendor"},
      {"SoftHSM to a root key", {"france", true, "a"}, softhsm, "wrapped a; softhsm"},
      {"a restore undoes that", {"france", true}, {a.copies, true, true}, "softhsm; unlisted a"},
      {"another root key", {"france", true, "b", {"a"}}, a, "wrapped b; root-1 a"},
      {"a restore undoes that", {"france", true, "a"}, both, "wrapped a; unlisted b"},
      {"its former entry is removed", {"france", true, "b"}, both, "wrapped b; unlisted a"},
      {"root keys are listed twice", {"france", true, "b", {"b", "a", "a"}}, both, "wrapped b; root-1 a"},
      {"a root key to an HSM", {"france", false, "", {"a", "b"}}, both, "vendor; root-1 a; root-2 b"},
      {"a root key to SoftHSM", {"france", true, "", {"a"}}, a, "softhsm; root-1 a"},
  };
  for (const Move& move : moves) EXPECT_EQ(Describe(PlanStores(move.flags, move.volume)), move.plan) << move.name;
}

}  // namespace
}  // namespace rempart::keys::store_plan_test
