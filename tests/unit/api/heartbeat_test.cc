#include "operator/api/heartbeat.h"

#include <gtest/gtest.h>

#include "tests/support/api/decoding.h"

namespace rempart::api::heartbeat_test {

using namespace std::chrono_literals;

constexpr WallTime kRenewed{500'000h};

Json StoredLease() {
  const Heartbeat written{.component = "keys",
                          .region = "france",
                          .renewed = kRenewed,
                          .expires = kRenewed + 1min,
                          .problem = "no HSM",
                          .warning = "the archive fails",
                          .certificate_expires = kRenewed + 2h};
  Json lease = Json::parse(EncodeHeartbeat(written, "host_1"));
  lease["metadata"].update(MetaJson("rempart-keys-france-0", "rempart-system"));
  return lease;
}

Result<Heartbeat> ReadWith(const std::string& pointer, const Json& value) {
  return Decoded(With(StoredLease(), pointer, value), DecodeHeartbeat);
}

TEST(Heartbeat, IsReadAsWrittenAndFreshOnlyAroundItsRenewal) {
  const Heartbeat read = Decoded(StoredLease(), DecodeHeartbeat).value();
  EXPECT_EQ(read.component + " " + read.region + " " + read.problem, "keys france no HSM");
  EXPECT_EQ(read.warning, "the archive fails");
  EXPECT_TRUE(read.certificate_expires == kRenewed + 2h);
  EXPECT_FALSE(read.certificate_warning);
  EXPECT_TRUE(read.IsFresh(kRenewed + 59s));
  EXPECT_FALSE(read.IsFresh(kRenewed + 60s));
  EXPECT_FALSE(read.IsFresh(kRenewed - 1h));
}

TEST(Heartbeat, BoundsTextAndDuration) {
  EXPECT_FALSE(ReadWith("/spec/leaseDurationSeconds", INT64_MAX).value().IsFresh(kRenewed + 10min));
  const std::string problem =
      ReadWith("/metadata/annotations/rempart.dev~1problem", "a\n\x1b" + std::string(9000, 'x')).value().problem;
  EXPECT_TRUE(problem.starts_with("a x"));
  EXPECT_LE(problem.size(), 512U);
}

TEST(Heartbeat, RejectsUnreadableTimesAndAnotherProgramsLabel) {
  EXPECT_FALSE(ReadWith("/spec/renewTime", nullptr));
  EXPECT_FALSE(ReadWith("/spec/leaseDurationSeconds", -1));
  EXPECT_FALSE(ReadWith("/metadata/annotations/rempart.dev~1certificate-expires", "soon"));
  EXPECT_FALSE(ReadWith("/metadata/labels", nullptr));
  EXPECT_FALSE(ReadWith("/metadata/name", "rempart-receiver"));
}

}  // namespace rempart::api::heartbeat_test
