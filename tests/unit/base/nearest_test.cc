#include "src/base/nearest.h"

#include <gtest/gtest.h>

namespace rempart::nearest_test {
namespace {

TEST(Nearest, FindsWhatWasMeant) {
  EXPECT_EQ(Nearest("--wokers", {"--workers", "--context"}), "--workers");
  EXPECT_EQ(Nearest("--x", {"--workers"}), std::nullopt);
  EXPECT_EQ(Nearest("", {"--workers"}), std::nullopt);
}

}  // namespace
}  // namespace rempart::nearest_test
