#include "operator/keys/model/key_quota.h"

#include <gmock/gmock.h>

namespace rempart::keys::quota_test {

using testing::HasSubstr;

const KeyLabel kNewKey{.region = "france", .ns = "acme", .version = 1};
const KeyLabel kRotation{.region = "france", .ns = "acme", .version = 2};

TEST(KeyQuota, ByDefaultANamespaceGetsNoNewKeyAtEitherQuota) {
  EXPECT_TRUE(CheckQuota(nullptr, kNewKey, {99, 499}, 0));
  EXPECT_THAT(CheckQuota(nullptr, kNewKey, {100, 100}, 0).error().message, HasSubstr("quota of 100 keys"));
  EXPECT_THAT(CheckQuota(nullptr, kNewKey, {1, 500}, 0).error().message, HasSubstr("quota of 500 key versions"));
}

TEST(KeyQuota, KeysAboveTheQuotaStillRotateButNotInALoop) {
  EXPECT_TRUE(CheckQuota(nullptr, kRotation, {300, 499}, 100));
  EXPECT_TRUE(CheckQuota(nullptr, kRotation, {300, 9000}, 2));
  EXPECT_EQ(CheckQuota(nullptr, kRotation, {1, 500}, 3).error().reason, kQuotaExceeded);
}

TEST(KeyQuota, EachFieldComesFromTheNamespaceThenTheGeneralEntry) {
  const Region region{.quotas = {{"", 2, 10}, {"other", 50, 50}, {"acme", 5, 0}}};
  EXPECT_TRUE(CheckQuota(&region, kNewKey, {4, 9}, 0));
  EXPECT_FALSE(CheckQuota(&region, kNewKey, {5, 9}, 0));
  EXPECT_FALSE(CheckQuota(&region, kNewKey, {4, 10}, 0));
}

}  // namespace rempart::keys::quota_test
