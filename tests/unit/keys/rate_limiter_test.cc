#include "operator/keys/model/rate_limiter.h"

#include <gtest/gtest.h>

#include <vector>

namespace rempart::keys::rate_limiter_test {
namespace {

using std::chrono::milliseconds;

class RateLimiterTest : public ::testing::Test {
 protected:
  // Milliseconds to wait; 0 if it was allowed.
  std::int64_t Take(const std::vector<RateLimiter::Charge>& charges) {
    const auto exceeded = limiter_.Take(charges, now_);
    return exceeded ? std::chrono::round<milliseconds>(exceeded->retry_after).count() : 0;
  }
  RateLimiter limiter_;
  MonoTime now_{};
};

TEST_F(RateLimiterTest, AllowsTheBurstAndThenTheRate) {
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Take({{"a", 10, 3}}), 0);
  EXPECT_EQ(Take({{"a", 10, 3}}), 100);
  EXPECT_EQ(Take({{"b", 10, 3}}), 0);
  now_ += milliseconds(101);
  limiter_.Sweep(now_);
  EXPECT_EQ(Take({{"a", 10, 3}}), 0);
  EXPECT_EQ(Take({{"a", 10, 3}}), 99);
}

TEST_F(RateLimiterTest, ARefusedRequestCostsNothing) {
  EXPECT_EQ(Take({{"key", 1}}), 0);
  EXPECT_EQ(Take({{"namespace", 1}, {"key", 1}}), 1000);
  EXPECT_EQ(Take({{"namespace", 1}}), 0);
}

TEST_F(RateLimiterTest, ABatchAboveTheBurstPassesAndIsPaidOff) {
  EXPECT_EQ(Take({{"a", 10, 10, 50}}), 0);
  EXPECT_EQ(Take({{"a", 10, 10}}), 4100);
}

}  // namespace
}  // namespace rempart::keys::rate_limiter_test
